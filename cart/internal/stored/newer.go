package stored

import (
	"fmt"
	"log/slog"
	"sync"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// Decode verifies and decodes a snapshot or a fragment; kind names which, for error messages. The error wraps
// [store.ErrDamaged] if the checksum does not match. Data that matches its checksum but cannot be decoded must be from a
// later release, so that error wraps [store.ErrNewer].
func Decode[T any](id rules.ID, kind string, encoded []byte, checksum int64, decode func([]byte) (*T, error)) (*T, error) {
	if sum := Checksum(id, encoded); sum != uint64(checksum) {
		return nil, fmt.Errorf("%w: %v: %s checksum is %016x, want %016x", store.ErrDamaged, id, kind, sum, uint64(checksum))
	}
	decoded, err := decode(encoded)
	if err != nil {
		return nil, fmt.Errorf("%w: %v: cannot decode its %s: %w", store.ErrNewer, id, kind, err)
	}
	return decoded, nil
}

// NewerCarts is the set of carts that a store has found to be written by a later release. The zero value is an empty
// set. It is safe for concurrent use.
type NewerCarts struct {
	ids sync.Map // read on every request
}

// Add adds a cart to the set, and logs a warning if it was not already present.
func (n *NewerCarts) Add(log *slog.Logger, id rules.ID, cause error) {
	if _, was := n.ids.LoadOrStore(id, nil); !was {
		log.Warn("a stored cart was written by a later release; upgrade this node to read it", "cart", id.String(), "error", cause)
	}
}

// Remove removes a cart from the set, if it is present.
func (n *NewerCarts) Remove(id rules.ID) { n.ids.Delete(id) }

// Has reports whether a cart is in the set.
func (n *NewerCarts) Has(id rules.ID) bool {
	_, ok := n.ids.Load(id)
	return ok
}

// All returns the ids in the set, in no particular order.
func (n *NewerCarts) All() (ids []rules.ID) {
	for key := range n.ids.Range {
		if id, ok := key.(rules.ID); ok {
			ids = append(ids, id)
		}
	}
	return ids
}
