package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Lister is a [Store] that lists carts by their last write. Without one there is no list for the back office, no customer's cart is
// deleted, and a late write to a merged cart may be overlooked after a crash.
type Lister interface {
	// List returns a page of the carts that are not erased, by their positions, and where the next one begins: nil at the end.
	// Only the last page is short. All that was committed before counts, but for changes that cannot be joined yet; damaged and
	// newer carts are left out. Errors wrap [ErrUnlisted] where the store works and has no list.
	List(ctx context.Context, q Query) (carts []Listed, next *Position, err error)
}

// ErrUnlisted says that a store lacks the index for lists. What wraps it tells an operator why.
var ErrUnlisted = errors.New("carts cannot be listed")

// Query asks for a page of carts.
type Query struct {
	Kind                        rules.Kind
	UpdatedAfter, UpdatedBefore time.Time // exclusive; zero: any
	NewestFirst                 bool
	After                       *Position // nil: from the beginning
	Limit                       int
}

// Position is a place in a list of carts.
type Position struct {
	Updated int64 // in milliseconds of Unix time
	ID      rules.ID
}

// Compare orders positions by time, and then by id.
func (p Position) Compare(o Position) int {
	if p.Updated != o.Updated {
		return cmp.Compare(p.Updated, o.Updated)
	}
	return bytes.Compare(p.ID[:], o.ID[:])
}

// Listed is a cart in a list.
type Listed struct {
	ID    rules.ID
	State *crdt.State
}

// Position returns where it is.
func (c Listed) Position() Position {
	return Position{c.State.Lifetime.Updated.Time().UnixMilli(), c.ID}
}
