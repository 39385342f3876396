package cart

import (
	"context"
	"time"

	"cartd/cart/rules"
)

// Lister is a [Store] that lists carts by their last write. Without one there is no list for the back office, no customer's cart is
// deleted, and a late write to a merged cart may be overlooked after a crash.
type Lister interface {
	// List returns a page of the carts that are not erased, and where the next one begins: nil at the end.
	List(ctx context.Context, q Query) (carts []Listed, next *Position, err error)
}

// Query asks for a page of carts.
type Query struct {
	Kind                        rules.Kind
	UpdatedAfter, UpdatedBefore time.Time // zero: any
	NewestFirst                 bool
	After                       *Position // nil: from the beginning
	Limit                       int
}

// Position is a place in a list of carts.
type Position struct {
	Updated int64 // in milliseconds of Unix time
	ID      ID
}

// Listed is a cart in a list.
type Listed struct {
	ID    ID
	State *State
}
