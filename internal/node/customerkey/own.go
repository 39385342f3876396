package customerkey

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/keyfile"
)

// Database is a shared store in which standalone nodes keep the key that they have created.
type Database interface {
	store.Lister
	CustomerKey(ctx context.Context) (text []byte, err error)
	SwapCustomerKey(ctx context.Context, old, next []byte) (swapped bool, err error)
}

// ErrMissing means that a node must not create a key, because the customers' carts need another one.
var ErrMissing = errors.New("the database has customer carts, but not the key that created them; " +
	"pass that key, such as an earlier node's cartd-customers.key, as --customer-key-file or CARTD_CUSTOMER_KEY")

// Generate returns a new random key.
func Generate() *rules.CustomerKey {
	key := new(rules.CustomerKey)
	rand.Read(key[:])
	return key
}

// Stored returns the key in the database, or nil if there is no valid one.
func Stored(ctx context.Context, db Database) (*rules.CustomerKey, error) {
	text, err := db.CustomerKey(ctx)
	return parse(text), err
}

func parse(text []byte) *rules.CustomerKey {
	key, err := keyfile.FromText("the stored key", string(text)).CustomerKey()
	if err != nil {
		return nil
	}
	return key
}

// Agree returns the key that all standalone nodes of a database use. own is the key that this node has had so far, or
// nil.
//
// The stored key wins, unless only own has created the newest customer carts. If none is stored, Agree stores own, or
// else a new key. It returns [ErrMissing] instead of creating a key that would lock existing customers out.
func Agree(ctx context.Context, db Database, own *rules.CustomerKey) (*rules.CustomerKey, error) {
	for {
		text, err := db.CustomerKey(ctx)
		if err != nil {
			return nil, err
		}
		stored := parse(text)
		conflicting := stored != nil && own != nil && *own != *stored
		if stored != nil && !conflicting {
			return stored, nil
		}
		next, err := choose(ctx, db, stored, own)
		if errors.Is(err, ErrMissing) { // another node may have stored its key and used it since the first read
			stored, _ = Stored(ctx, db)
			if stored != nil {
				return stored, nil
			}
		}
		if err != nil || next == stored {
			return next, err
		}
		swapped, err := db.SwapCustomerKey(ctx, text, []byte(base64.StdEncoding.EncodeToString(next[:])))
		switch {
		case err != nil:
			return nil, err
		case swapped:
			return next, nil
		}
	}
}

// choose returns the key that should be stored. stored and own differ, or are both nil.
func choose(ctx context.Context, db Database, stored, own *rules.CustomerKey) (*rules.CustomerKey, error) {
	if stored == nil && own != nil {
		return own, nil
	}
	newest, _, err := db.List(ctx, store.Query{Kind: rules.CustomerCart, NewestFirst: true, Limit: cartsPerPage})
	temporary := errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrUnlistedYet)
	if temporary || ctx.Err() != nil {
		return nil, errors.Join(err, ctx.Err())
	}
	// After any other error the database cannot list carts, perhaps for good. That must not keep customers out.
	created := func(key *rules.CustomerKey) bool {
		return slices.ContainsFunc(newest, func(c store.Listed) bool {
			_, ok := key.Number(c.ID, c.State)
			return ok
		})
	}
	switch {
	case stored == nil && len(newest) > 0:
		return nil, ErrMissing
	case stored == nil:
		return Generate(), nil
	case created(own) && !created(stored):
		return own, nil
	}
	return stored, nil
}
