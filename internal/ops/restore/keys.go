package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"cartd/cart/postgres"
	"cartd/cart/rules"
	"cartd/cart/sqlite"
	"cartd/cart/store"
	"cartd/internal/keyfile"
)

// customerKeys holds the customer keys of the backup and of the target. Either is nil if it is unknown.
type customerKeys struct {
	backup, store *rules.CustomerKey
	file          string // where the target's key is or will be stored; empty for --customer-key, or a database without a key
	storedText    []byte // the backup's key as a source database stores it
	given         bool   // the operator gave the key or its file; a file is created if missing, but never replaced
	unknownUsed   bool   // the backup has a cart that is derived from neither key
	backupUsed    bool   // the backup has a cart that is derived from its own key
}

// customerKeys finds the keys of the backup and of the target. source is nil unless the backup is a database.
func (t Target) customerKeys(ctx context.Context, from string, source *postgres.Store) (k customerKeys, err error) {
	if source != nil {
		k.backup, k.storedText, err = usedKeyIn(ctx, source)
		if err != nil {
			return k, err
		}
	} else {
		switch secret, err := sqlite.BackedUpCustomerKey(ctx, from); {
		case err != nil:
			return k, err
		case len(secret) == len(rules.CustomerKey{}):
			k.backup = (*rules.CustomerKey)(secret)
		case secret != nil:
			return k, fmt.Errorf("the customer key in %s is damaged", from)
		}
	}
	if t.CustomerKey != nil {
		k.store, k.given = t.CustomerKey, true
		return k, nil
	}
	k.file = t.CustomerKeyFile
	k.given = k.file != ""
	if !k.given {
		if t.DatabaseURL != "" {
			return k, nil
		}
		k.file = keyfile.OwnCustomerKey(t.DataDir)
	}
	k.store, err = keyfile.ReadCustomerKey(k.file) // a damaged key in the data directory is treated as lost
	restorable := k.backup != nil && errors.Is(err, fs.ErrNotExist)
	if err != nil && k.given && !restorable {
		return k, fmt.Errorf("--customer-key-file: %w", err)
	}
	return k, nil
}

// record notes which key the id of a backed-up customer cart is derived from.
func (k *customerKeys) record(c store.Listed) {
	if derivedFrom(k.backup, c.ID, c.State) {
		k.backupUsed = true
	} else {
		k.unknownUsed = k.unknownUsed || !derivedFrom(k.store, c.ID, c.State)
	}
}

// derivedFrom reports whether a customer cart's id is derived from key. It is false if key is nil.
func derivedFrom(key *rules.CustomerKey, id rules.ID, s *rules.State) (ok bool) {
	if key != nil {
		_, ok = key.Number(id, s)
	}
	return ok
}

func sameKey(a, b *rules.CustomerKey) bool { return a != nil && b != nil && *a == *b }

// chooseKey returns the customer key that the nodes will use after the restore, or nil if there is none. inUse is false if the
// key was not given and has created no cart. The nodes then probably have another key, so no cart may move to this one.
func (r *restoration) chooseKey(ctx context.Context) (key *rules.CustomerKey, inUse bool, err error) {
	k := r.keys
	switch {
	case k.given && k.store != nil:
		return k.store, true, nil
	case k.backupUsed:
		return k.backup, true, nil
	case k.backup == nil && k.store == nil:
		return nil, false, nil
	}
	var storeUsed, backupUsed bool
	err = r.eachCartOfKind(ctx, rules.CustomerCart, func(c store.Listed) error {
		storeUsed = storeUsed || derivedFrom(k.store, c.ID, c.State)
		backupUsed = backupUsed || derivedFrom(k.backup, c.ID, c.State)
		return nil
	})
	if storeUsed {
		return k.store, true, err
	}
	return cmp.Or(k.backup, k.store), backupUsed, err
}

// settleKey chooses one customer key, and moves all customer carts to the ids that it derives. It writes the key file
// last, because repeating an interrupted restore needs the old key.
func (r *restoration) settleKey(ctx context.Context, out io.Writer) error {
	fileIsMissing := r.keys.given && r.keys.store == nil
	lacksKey := r.keys.unknownUsed && (!r.keys.given || fileIsMissing)
	if lacksKey {
		r.log.Warn("the backup contains customer carts but not their key; pass the original --customer-key-file to both restore and the nodes")
	}
	if r.keys.file == "" && !r.keys.given {
		if !r.keys.backupUsed {
			return nil
		}
		copied, err := r.copyStoredKey(ctx, out)
		if !copied && err == nil {
			fmt.Fprintf(out, "the nodes need the backup's customer key %s; restore with --customer-key-file to write it to a file\n",
				keyfile.CustomerFingerprint(r.keys.backup))
		}
		return err
	}
	key, inUse, err := r.chooseKey(ctx)
	if key == nil || err != nil {
		return err
	}
	if lacksKey && fileIsMissing && !inUse {
		return nil // the nodes, or a repeated restore, would take the new file for the original
	}
	moved := 0
	if inUse {
		moved, err = r.rekey(ctx, key)
		if err != nil {
			return err
		}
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
	db := r.database
	if db == nil || r.keys.given || r.keys.backup == nil {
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
	db := r.database
	if db == nil || r.keys.storedText == nil {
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
