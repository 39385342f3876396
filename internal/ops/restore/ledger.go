package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"

	"cartd/cart/checkout"
	pgledger "cartd/cart/checkout/postgres"
	fileledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
)

// joinLedger joins the checkouts of a backup into the ledger of the store. Where there are none, that is not touched.
func (r *restoration) joinLedger(ctx context.Context, from string, into Target, out io.Writer) (err error) {
	source, err := openBackedUpLedger(ctx, from)
	if errors.Is(err, sqlledger.ErrNone) {
		return nil
	} else if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, source.Close()) }()
	if first, err := source.List(ctx, checkout.Query{Limit: 1}); len(first) == 0 {
		return err
	}
	target, err := into.openLedger(ctx, r.log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, target.Close()) }()
	joined, err := target.Join(ctx, source)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "%9d checkouts are joined into the ledger\n", joined.Checkouts)
	for _, id := range joined.SoldTwice {
		r.soldTwice++
		r.log.Error("a sale of the backup has units that the ledger has sold again", "checkout", id.String())
	}
	return nil
}

// eraseInLedger takes out of it whose the forgotten carts were.
func (r *restoration) eraseInLedger(ctx context.Context, into Target) (err error) {
	if len(r.forgotten) == 0 {
		return nil
	}
	target, err := into.openLedger(ctx, r.log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, target.Close()) }()
	for carts := range slices.Chunk(r.forgotten, cartsPerCommit) {
		if err := target.Erase(ctx, "", carts, r.now); err != nil {
			return err
		}
	}
	return nil
}

func openBackedUpLedger(ctx context.Context, from string) (*sqlledger.Ledger, error) {
	if isDatabaseURL(from) {
		return pgledger.Open(ctx, from, pgledger.Options{ReadOnly: true})
	}
	return fileledger.OpenBackup(ctx, from)
}

func (t Target) openLedger(ctx context.Context, log *slog.Logger) (*sqlledger.Ledger, error) {
	o := sqlledger.Options{Logger: log}
	if url := cmp.Or(t.LedgerURL, t.DatabaseURL); url != "" {
		return pgledger.Open(ctx, url, pgledger.Options{Options: o, FsyncElsewhere: t.FsyncElsewhere})
	}
	return fileledger.Open(ctx, t.DataDir, o)
}
