package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"

	fileledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
	"cartd/cart/sqlite"
	"cartd/internal/keyfile"
)

// Saved describes a backup that has been written.
type Saved struct {
	sqlite.Saved
	LacksKey bool // it has customer carts, but not their key
}

// Complete reports whether a restore of the backup alone would bring back every cart.
func (s Saved) Complete() bool { return len(s.Damaged) == 0 && !s.LacksKey }

// Backup copies the carts and the ledger of from's data directory, and the customer key, into one file. If from names no
// key, it uses the one in the data directory.
func Backup(ctx context.Context, from Target, file string, log *slog.Logger) (saved Saved, err error) {
	dir, keyFile, key := from.DataDir, from.CustomerKeyFile, from.CustomerKey
	extras := sqlite.Extras{Add: func(into string) error {
		if err := fileledger.Backup(ctx, dir, into); !errors.Is(err, sqlledger.ErrNone) {
			return err
		}
		return nil
	}}
	if key == nil {
		key, err = keyfile.ReadCustomerKey(cmp.Or(keyFile, keyfile.OwnCustomerKey(dir)))
	}
	switch {
	case err == nil:
		extras.CustomerKey = key[:]
	case keyFile != "" || !errors.Is(err, fs.ErrNotExist):
		return Saved{}, fmt.Errorf("read the customer key: %w", err)
	}
	extras.See = func(id rules.ID, s *rules.State) {
		if !saved.LacksKey && rules.KindOf(s) == rules.CustomerCart && !derivedFrom(key, id, s) {
			saved.LacksKey = true
			log.Warn("the backup contains customer carts but not their key; pass the node's --customer-key-file, or back up that file separately")
		}
	}
	saved.Saved, err = sqlite.Backup(ctx, dir, file, extras)
	return saved, err
}
