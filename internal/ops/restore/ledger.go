package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"time"

	"cartd/cart/checkout"
	pgledger "cartd/cart/checkout/postgres"
	fileledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/pg"
)

// restoreLedger joins the backup's ledger, if there is one, into the target's. It then queues sold lines to be cleared
// from the restored carts.
func (r *restoration) restoreLedger(ctx context.Context, from string, into Target, out io.Writer) (err error) {
	source, err := openBackedUpLedger(ctx, from)
	if errors.Is(err, sqlledger.ErrNone) && !into.LedgerOnly {
		return r.joinLedger(ctx, nil, into, out)
	} else if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, source.Close()) }()
	return r.joinLedger(ctx, source, into, out)
}

// joinLedger joins source, which may be nil, into the target's ledger. It creates no ledger unless source has anything
// to restore, because the shop may not use checkout, and its role may lack the privileges.
func (r *restoration) joinLedger(ctx context.Context, source *sqlledger.Ledger, into Target, out io.Writer) (err error) {
	needed := into.LedgerOnly
	if source != nil && !needed {
		needed, err = wasUsed(ctx, source)
		if err != nil {
			return err
		}
	}
	if !needed {
		exists, err := into.hasLedger(ctx)
		if err != nil { // not fatal: the carts are restored anyway
			r.log.Warn("cannot open the ledger, so sold lines are not cleared from the restored carts; fix the cause in the error, then run the restore again",
				"error", err)
		}
		if !exists {
			return nil
		}
	}
	target, err := into.OpenLedger(ctx, r.log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, target.Close()) }()
	if source != nil {
		if err := r.joinCheckouts(ctx, source, target, needed, out); err != nil {
			return err
		}
	}
	if err := r.clearSold(ctx, target, out); err != nil {
		return err
	}
	audit, err := target.Audit(ctx, time.Now(), 0)
	if len(audit.Missing) > 0 {
		fmt.Fprintf(out, "the ledger is still missing checkouts of ledger %s: restore that one, or run cartd database accept\n",
			strings.Join(audit.Missing, ", "))
	}
	return err
}

// wasUsed reports whether a ledger has checkouts, or has lost some.
func wasUsed(ctx context.Context, l *sqlledger.Ledger) (bool, error) {
	if found, err := hasCheckouts(ctx, l, ""); found || err != nil {
		return found, err
	}
	return l.Incomplete(ctx)
}

func hasCheckouts(ctx context.Context, l *sqlledger.Ledger, state checkout.State) (bool, error) {
	first, _, err := l.List(ctx, checkout.Query{State: state, Limit: 1})
	return len(first) > 0, err
}

func (r *restoration) joinCheckouts(ctx context.Context, source, target *sqlledger.Ledger, report bool, out io.Writer) error {
	logged := time.Now()
	joined, err := target.Join(ctx, source, func(p sqlledger.JoinProgress) {
		if time.Since(logged) > progressInterval {
			logged = time.Now()
			r.log.Info("restoring the ledger", "checkouts", p.Checkouts, "other_rows", p.OtherRows)
		}
	})
	for _, id := range joined.SoldTwice { // even after an error, because a second run would not report these sales again
		r.soldTwice++
		r.log.Error("units of a restored sale were also sold by another checkout; review both orders and refund one", "checkout", id.String())
	}
	if errors.Is(err, checkout.ErrNoWatchTable) {
		return fmt.Errorf("the backup has payments of the payment endpoint that are not finished, but %w; "+
			"run cartd migrate as the owner of the ledger's tables, then run the restore again", err)
	}
	if err == nil && report {
		fmt.Fprintf(out, "%9d checkouts restored into the ledger\n", joined.Checkouts)
	}
	return err
}

// ClearSold queues the sales whose entries are still in stored carts, because the carts may be older than the ledger. The
// nodes then clear those carts.
func ClearSold(ctx context.Context, carts store.Store, ledger *sqlledger.Ledger, out io.Writer, log *slog.Logger) error {
	return (&restoration{into: carts, log: log}).clearSold(ctx, ledger, out)
}

func (r *restoration) clearSold(ctx context.Context, ledger *sqlledger.Ledger, out io.Writer) error {
	if r.into == nil {
		return nil
	}
	if sold, err := hasCheckouts(ctx, ledger, checkout.Completed); !sold {
		return err
	}
	const keysPerQuery = 2000
	var keys []checkout.Key
	carts := 0
	sales := 0
	logged := time.Now()
	flush := func() error {
		n, err := ledger.ClearAgain(ctx, keys)
		keys, sales = nil, sales+n
		if time.Since(logged) > progressInterval {
			logged = time.Now()
			r.log.Info("looking for sold lines", "carts", carts, "sales", sales)
		}
		return err
	}
	for _, kind := range []rules.Kind{rules.GuestCart, rules.CustomerCart} {
		err := r.eachCartOfKind(ctx, kind, func(c store.Listed) error {
			carts++
			keys = append(keys, rules.SaleKeys(c.State)...)
			if len(keys) < keysPerQuery {
				return nil
			}
			return flush()
		})
		if err != nil {
			return err
		}
	}
	err := flush()
	if sales > 0 {
		fmt.Fprintf(out, "%9d sales are newer than their carts: the nodes will clear the sold lines\n", sales)
	}
	return err
}

// eraseInLedger removes the customer data of the carts in r.erasedCarts from the ledger.
func (r *restoration) eraseInLedger(ctx context.Context, into Target) (err error) {
	if len(r.erasedCarts) == 0 {
		return nil
	}
	target, err := into.OpenLedger(ctx, r.log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, target.Close()) }()
	for carts := range slices.Chunk(r.erasedCarts, cartsPerCommit) {
		if err := target.EraseGuests(ctx, carts, r.now); err != nil {
			return err
		}
	}
	return nil
}

// ledgerTimeout bounds a ledger transaction during a restore, which is larger than a sale's transaction.
const ledgerTimeout = 30 * time.Second

func openBackedUpLedger(ctx context.Context, from string) (*sqlledger.Ledger, error) {
	if isDatabaseURL(from) {
		return pgledger.OpenCommon(ctx, from, pgledger.Options{ReadOnly: true, Timeout: ledgerTimeout})
	}
	return fileledger.OpenBackup(ctx, from)
}

// ledgerURL returns the URL of the ledger's database, or "" if the ledger is in the data directory.
func (t Target) ledgerURL() string { return cmp.Or(t.LedgerURL, t.DatabaseURL) }

func (t Target) ledgerURLFile() string {
	if t.LedgerURL == "" {
		return t.DatabaseURLFile
	}
	return t.LedgerURLFile
}

// HasSeparateLedger reports whether the ledger is in a database or schema other than that of the carts.
func (t Target) HasSeparateLedger() bool {
	return t.LedgerURL != "" && !pg.SameLocation(t.LedgerURL, t.DatabaseURL)
}

// OpenLedger opens the target's ledger, and creates it if it is missing.
func (t Target) OpenLedger(ctx context.Context, log *slog.Logger) (*sqlledger.Ledger, error) {
	o := sqlledger.Options{Logger: log}
	if url := t.ledgerURL(); url != "" {
		return pgledger.OpenCommon(ctx, url, pgledger.Options{
			Options:        o,
			URLFile:        t.ledgerURLFile(),
			FsyncElsewhere: t.FsyncElsewhere,
			Timeout:        ledgerTimeout,
		})
	}
	return fileledger.Open(ctx, t.DataDir, o)
}

// hasLedger reports whether the target has a ledger that this role may use.
func (t Target) hasLedger(ctx context.Context) (bool, error) {
	var l *sqlledger.Ledger
	var err error
	if url := t.ledgerURL(); url != "" {
		l, err = pgledger.OpenCommon(ctx, url, pgledger.Options{URLFile: t.ledgerURLFile(), ReadOnly: true})
	} else {
		l, err = fileledger.OpenExisting(ctx, t.DataDir)
	}
	if errors.Is(err, sqlledger.ErrNone) || errors.Is(err, pgledger.ErrNotMigrated) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	return true, l.Close()
}
