package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"

	fileledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/sqlite"
	"cartd/internal/keyfile"
)

// Backup copies the carts of a data directory, its ledger and the customer key into one file. keyFile is empty for the node's own key.
func Backup(ctx context.Context, dir, keyFile, file string) (sqlite.Saved, error) {
	extras := sqlite.Extras{Add: func(into string) error {
		if err := fileledger.Backup(ctx, dir, into); !errors.Is(err, sqlledger.ErrNone) {
			return err
		}
		return nil
	}}
	switch key, err := keyfile.ReadCustomerKey(cmp.Or(keyFile, keyfile.OwnCustomerKey(dir))); {
	case err == nil:
		extras.CustomerKey = key[:]
	case keyFile != "" || !errors.Is(err, fs.ErrNotExist):
		return sqlite.Saved{}, fmt.Errorf("the customer key: %w", err)
	}
	return sqlite.BackupWith(ctx, dir, file, extras)
}
