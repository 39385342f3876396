package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Lister is the part of a [Store] that lists carts by the time of their last write.
type Lister interface {
	// List returns a page of the carts that are not erased, ordered by [Position], and the position to continue after,
	// which is nil if no cart follows. A page ends early with the cart that reaches [PageBytes], so a short page need
	// not be the last. The result reflects all earlier commits, except for deltas that cannot be joined yet, and omits
	// damaged and newer carts. If the store works but has no index for lists, the error wraps [ErrUnlisted].
	List(ctx context.Context, q Query) (carts []Listed, next *Position, err error)
}

// PageBytes limits the memory of a page of large carts, as measured by [Listed.Size].
const PageBytes = 4 << 20

// ErrUnlisted means that the store lacks the index for listing carts. The error that wraps it explains why.
var ErrUnlisted = errors.New("carts cannot be listed")

// ErrUnlistedYet is an [ErrUnlisted] that is expected to end by itself.
var ErrUnlistedYet = fmt.Errorf("%w yet", ErrUnlisted)

// Query selects a page of carts.
type Query struct {
	Kind                        rules.Kind
	UpdatedAfter, UpdatedBefore time.Time // exclusive bounds; zero means unbounded
	NewestFirst                 bool
	After                       *Position // nil for the first page
	Limit                       int
	// Email, if not empty, lets the store omit the carts without this address. Letter case does not count.
	Email string
}

// Position is the sort key of a cart in a list.
type Position struct {
	Updated int64 // the time of the last write, in Unix milliseconds
	ID      rules.ID
}

// Compare orders positions by time, and then by id.
func (p Position) Compare(o Position) int {
	if p.Updated != o.Updated {
		return cmp.Compare(p.Updated, o.Updated)
	}
	return bytes.Compare(p.ID[:], o.ID[:])
}

// Listed is a cart with its stored state.
type Listed struct {
	ID    rules.ID
	State *crdt.State
}

// Position returns the cart's sort key.
func (c Listed) Position() Position {
	return Position{c.State.Lifetime.Updated.Time().UnixMilli(), c.ID}
}

// Size estimates the memory of the cart, in bytes.
func (c Listed) Size() int {
	const perCart, perLine, perItem = 512, 128, 64

	s := c.State
	w := s.Weight()
	items := w.Entries + w.Registers + len(s.Registers) + len(s.Operations)
	return perCart + perLine*len(s.Lines) + perItem*items + w.Text + s.Registers.Text()
}

// IDsOf returns the ids of carts.
func IDsOf(carts []Listed) (ids []rules.ID) {
	for _, c := range carts {
		ids = append(ids, c.ID)
	}
	return ids
}
