package restore

import (
	"context"
	"errors"
	"fmt"
	"io"

	"cartd/cart/postgres"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/keyfile"
)

// usedKeyIn returns the customer key that standalone nodes keep in db, and its stored text. The key is nil unless one of
// the customer carts is derived from it, because the nodes may have been given another key since.
func usedKeyIn(ctx context.Context, db *postgres.Store) (key *rules.CustomerKey, text []byte, err error) {
	text, err = db.CustomerKey(ctx)
	if text == nil {
		return nil, nil, err
	}
	key, err = keyfile.FromText("the database's customer key", string(text)).CustomerKey()
	if err != nil {
		return nil, text, nil //nolint:nilerr // a damaged key is treated as lost
	}
	for q := (store.Query{Kind: rules.CustomerCart, NewestFirst: true, Limit: 256}); ; {
		page, next, err := db.List(ctx, q)
		if errors.Is(err, store.ErrUnlisted) {
			return key, text, nil
		}
		for _, c := range page {
			if derivedFrom(key, c.ID, c.State) {
				return key, text, nil
			}
		}
		q.After = next
		if next == nil || err != nil {
			return nil, text, err
		}
	}
}

// useTargetsStoredKey makes the restore move the backup's customer carts to the key in a target database, if that is
// another key and has created the newest customer cart. The nodes made such a key if they served before the restore.
func (r *restoration) useTargetsStoredKey(ctx context.Context) error {
	db, ok := r.into.(*postgres.Store)
	if !ok || r.keys.given || r.keys.backup == nil {
		return nil
	}
	key, _, err := usedKeyIn(ctx, db)
	if key == nil || sameKey(key, r.keys.backup) {
		return err
	}
	newest, _, err := db.List(ctx, store.Query{Kind: rules.CustomerCart, NewestFirst: true, Limit: 1})
	if len(newest) > 0 && derivedFrom(key, newest[0].ID, newest[0].State) {
		r.keys.store, r.keys.given = key, true
	}
	if errors.Is(err, store.ErrUnlisted) {
		return nil
	}
	return err
}

// copyStoredKey copies the customer key from a source database to a target database, unless the target's own has created
// carts. It reports whether the target has the source's key afterward.
func (r *restoration) copyStoredKey(ctx context.Context, out io.Writer) (bool, error) {
	db, ok := r.into.(*postgres.Store)
	if !ok || r.keys.storedText == nil {
		return false, nil
	}
	key, text, err := usedKeyIn(ctx, db)
	if key != nil || err != nil {
		return sameKey(key, r.keys.backup), err
	}
	swapped, err := db.SwapCustomerKey(ctx, text, r.keys.storedText)
	if swapped {
		fmt.Fprintf(out, "copied the customer key %s, which standalone nodes keep in the database\n", keyfile.CustomerFingerprint(r.keys.backup))
	}
	return swapped, err
}
