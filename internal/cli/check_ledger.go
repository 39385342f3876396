package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"cartd/cart/checkout"
	pgledger "cartd/cart/checkout/postgres"
	fileledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/hold"
	"cartd/cart/rules"
	"cartd/internal/node/reload"
)

// checkedSales is the number of latest sales in which the check looks for limited products.
const checkedSales = 1000

// mistakenCustomers are the ids that a back end prints for a missing user, and that the API rejects under /v1/me.
var mistakenCustomers = []string{"undefined", "null", "None", "<nil>", "AnonymousUser"}

// noteLedger prints notes about the checkouts in the ledger at url or, if url is empty, in dir. products may be nil.
func noteLedger(ctx context.Context, w io.Writer, url, dir string, products *rules.Catalogue) error {
	ctx, cancel := context.WithTimeout(ctx, checkReadTimeout)
	defer cancel()

	l, err := readLedger(ctx, url, dir)
	if errors.Is(err, sqlledger.ErrNone) {
		return nil
	}
	if err != nil {
		return err
	}
	defer l.Close() //nolint:errcheck // read-only

	if err := noteMistakenCustomers(ctx, w, l); err != nil {
		return err
	}
	return noteUncountedSales(ctx, w, l, products)
}

// readLedger opens a ledger read-only. A file that no node has open counts as none, because SQLite would create its -wal and
// -shm files, and leave them behind.
func readLedger(ctx context.Context, url, dir string) (*sqlledger.Ledger, error) {
	if url != "" {
		return pgledger.OpenCommon(ctx, url, pgledger.Options{ReadOnly: true, Timeout: checkReadTimeout})
	}

	file := filepath.Join(dir, fileledger.FileName)
	for _, suffix := range []string{"-wal", "-shm"} {
		if _, err := os.Stat(file + suffix); err != nil {
			return nil, sqlledger.ErrNone
		}
	}
	return fileledger.OpenBackup(ctx, file)
}

func noteMistakenCustomers(ctx context.Context, w io.Writer, l *sqlledger.Ledger) error {
	for _, customer := range mistakenCustomers {
		rows, _, err := l.List(ctx, checkout.Query{Customer: customer, Limit: 1})
		if err != nil {
			return err
		}
		if len(rows) > 0 {
			fmt.Fprintf(w, "note: the ledger has checkouts of the customer %q, an id that gets 400 because guests would share its cart; "+
				"make your back end omit Cart-Customer for guests, and then erase that customer; "+
				"if the customer is real, first merge it into a new id\n", customer)
		}
	}
	return nil
}

// noteUncountedSales names the limited products that have been sold, but that the ledger has never counted. Their limits apply
// for the first time.
func noteUncountedSales(ctx context.Context, w io.Writer, l *sqlledger.Ledger, products *rules.Catalogue) error {
	if products == nil || len(products.LimitedSKUs("", 1)) == 0 {
		return nil
	}
	latest := checkout.Query{CompletedFrom: time.UnixMilli(1), NewestFirst: true, Limit: checkedSales}
	sales, _, err := l.List(ctx, latest)
	if err != nil {
		return err
	}

	sold := make(map[hold.Hash]string)
	for _, row := range sales {
		sale, err := row.Checkout()
		if err != nil {
			return err
		}
		for _, line := range sale.Lines {
			key := hold.HashOf(hold.SKUKey(line.SKU))
			_, limited := products.SalesLimit(line.SKU)
			held := slices.ContainsFunc(sale.Holds, func(h hold.Hold) bool { return h.Hash == key })
			if limited && !held {
				sold[key] = line.SKU
			}
		}
	}
	if len(sold) == 0 {
		return nil
	}

	counted, err := l.HoldUsages(ctx, slices.Collect(maps.Keys(sold)))
	if err != nil {
		return err
	}
	for key := range counted {
		delete(sold, key)
	}
	if len(sold) > 0 {
		fmt.Fprintf(w, "note: the sales_limit of %s does not count the units that are already sold, because no limit applied to those sales; "+
			"lower each limit by those units, unless you have done so\n", reload.NameSKUs(slices.Collect(maps.Values(sold))))
	}
	return nil
}
