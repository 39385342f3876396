package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/sqlite"
	"cartd/internal/keyfile"
)

// customerKeys are the two that meet in a restore. Either is nil where it is not known.
type customerKeys struct {
	backup, store *rules.CustomerKey
	file          string // that has the store's, or is to; empty where nobody named one for a database
	given         bool   // that file is the operator's: it is made where it is missing, and never replaced
	unknownUsed   bool   // the backup has a cart that neither made
	backupUsed    bool   // the backup has a cart that its key made
}

func (t Target) customerKeys(ctx context.Context, from string) (k customerKeys, err error) {
	if !isDatabaseURL(from) {
		switch secret, err := sqlite.BackedUpCustomerKey(ctx, from); {
		case err != nil:
			return k, err
		case len(secret) == len(rules.CustomerKey{}):
			k.backup = (*rules.CustomerKey)(secret)
		case secret != nil:
			return k, fmt.Errorf("the customer key in %s is damaged", from)
		}
	}
	if k.file, k.given = t.CustomerKeyFile, t.CustomerKeyFile != ""; !k.given {
		if t.DatabaseURL != "" {
			return k, nil
		}
		k.file = keyfile.OwnCustomerKey(t.DataDir)
	}
	k.store, err = keyfile.ReadCustomerKey(k.file) // a node's own that is damaged is as good as lost
	if err != nil && k.given && (k.backup == nil || !errors.Is(err, fs.ErrNotExist)) {
		return k, fmt.Errorf("--customer-key-file: %w", err)
	}
	return k, nil
}

// note takes in which key made a customer's cart of the backup.
func (k *customerKeys) record(c cart.Listed) {
	if derivedFrom(k.backup, c.ID, c.State) {
		k.backupUsed = true
	} else {
		k.unknownUsed = k.unknownUsed || !derivedFrom(k.store, c.ID, c.State)
	}
}

// made reports whether a key, which may be nil, made a customer's cart.
func derivedFrom(key *rules.CustomerKey, id cart.ID, s *cart.State) (ok bool) {
	if key != nil {
		_, ok = key.Number(id, s)
	}
	return ok
}

func sameKey(a, b *rules.CustomerKey) bool { return a != nil && b != nil && *a == *b }

// chooseKey returns the key that nodes will run with, or nil where there is none.
func (r *restoration) chooseKey(ctx context.Context) (*rules.CustomerKey, error) {
	k := r.keys
	switch {
	case k.given, k.backup == nil, k.store == nil:
		return cmp.Or(k.store, k.backup), nil
	case k.backupUsed:
		return k.backup, nil
	}
	key := k.backup
	err := r.eachCartOfKind(ctx, rules.CustomerCart, func(c cart.Listed) error {
		if derivedFrom(k.store, c.ID, c.State) {
			key = k.store
		}
		return nil
	})
	return key, err
}

// settleKey leaves the store with one key, and all customers' carts under its ids. The key is written last: a restore that is run
// again needs the former one.
func (r *restoration) settleKey(ctx context.Context, out io.Writer) error {
	if r.keys.unknownUsed && !r.keys.given {
		r.log.Warn("the backup contains customer carts but not their key; pass the original --customer-key-file to both restore and the nodes")
	}
	if r.keys.file == "" {
		if r.keys.backupUsed {
			fmt.Fprintf(out, "the nodes need the backup's customer key %s; restore with --customer-key-file to write it to a file\n",
				keyfile.CustomerFingerprint(r.keys.backup))
		}
		return nil
	}
	key, err := r.chooseKey(ctx)
	if key == nil || err != nil {
		return err
	}
	moved, err := r.rekey(ctx, key)
	if err != nil {
		return err
	}
	if moved > 0 {
		fmt.Fprintf(out, "%9d customer carts had a different key and were moved to key %s\n", moved, keyfile.CustomerFingerprint(key))
	}
	if sameKey(key, r.keys.store) {
		return nil
	}
	if err := keyfile.WriteCustomerKey(r.keys.file, key); err != nil {
		return err
	}
	r.log.Info("installed the backup's customer key", "file", r.keys.file, "key", keyfile.CustomerFingerprint(key))
	return nil
}
