package store

import (
	"errors"
	"fmt"

	"cartd/cart/rules"
)

var (
	// ErrDamaged means that a stored cart fails its checksum.
	ErrDamaged = errors.New("cart: the stored cart is damaged")
	// ErrIncomplete means that the store has deltas of a cart but not their base. It wraps ErrDamaged.
	ErrIncomplete = fmt.Errorf("%w", ErrDamaged)
	// ErrNewer means that stored data passes its checksum but cannot be decoded, so a later release must have written
	// it.
	ErrNewer = errors.New("cart: the stored data was written by a newer release")
	// ErrEmptied means that the store has lost all its carts and has not been restored yet.
	ErrEmptied = errors.New("cart: the store was emptied")
	// ErrUnavailable means that the store is full or unreachable, and that the same commit may be retried.
	ErrUnavailable = errors.New("cart: store unavailable")
)

// RefusedError means that the store committed all changes except those of some carts. It rejects each of these even on
// its own, because of its contents or because another session has locked its row. They may be retried, since an
// operator can fix the cause.
type RefusedError struct {
	Carts map[rules.ID]error // the cause for each rejected cart
}

func (e RefusedError) Error() string {
	return fmt.Sprintf("cart: the store rejects %d carts: %v", len(e.Carts), e.Example())
}

// Example returns the id and cause of an arbitrary rejected cart, or nil if there is none.
func (e RefusedError) Example() error {
	for id, cause := range e.Carts {
		return fmt.Errorf("%v: %w", id, cause)
	}
	return nil
}

func (e RefusedError) Unwrap() (all []error) {
	for _, cause := range e.Carts {
		all = append(all, cause)
	}
	return all
}
