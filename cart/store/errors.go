package store

import (
	"errors"
	"fmt"

	"cartd/cart/rules"
)

var (
	// ErrDamaged says that what is stored of a cart fails its checksum.
	ErrDamaged = errors.New("cart: the stored cart is damaged")
	// ErrIncomplete is the ErrDamaged of a cart of which changes are stored, and not what they build on.
	ErrIncomplete = fmt.Errorf("%w", ErrDamaged)
	// ErrNewer says that what is stored passes its checksum and cannot be decoded: a later release wrote it.
	ErrNewer = errors.New("cart: what is stored is newer than this program")
	// ErrEmptied says that a store has lost all carts, and has not been restored.
	ErrEmptied = errors.New("cart: the store was emptied")
	// ErrUnavailable says that a store takes no commit at present, for want of room or because it cannot be
	// reached, and that the same commit may be tried again.
	ErrUnavailable = errors.New("cart: the store has no room")
)

// RefusedError says that a store took a commit but for some carts: it refuses them for what is in them, or because somebody
// keeps them locked there, each also when it comes alone. They may be tried again, for that can be mended in the store.
type RefusedError struct {
	Carts map[rules.ID]error // why, of each
}

func (e RefusedError) Error() string {
	return fmt.Sprintf("cart: the store refuses what is in %d carts: %v", len(e.Carts), e.Example())
}

// example tells of one of the carts which it is, and why.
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
