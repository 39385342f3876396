package stored

import (
	"fmt"
	"log/slog"
	"sync"

	"cartd/cart"
)

// Decode decodes a snapshot or a fragment, as what says. Errors wrap [cart.ErrDamaged] where it fails its checksum. Else it is
// as it was written, and they wrap [cart.ErrNewer].
func Decode[T any](id cart.ID, kind string, encoded []byte, checksum int64, decode func([]byte) (*T, error)) (*T, error) {
	if sum := Checksum(id, encoded); sum != uint64(checksum) {
		return nil, fmt.Errorf("%w: %v: %s checksum is %016x, want %016x", cart.ErrDamaged, id, kind, sum, uint64(checksum))
	}
	decoded, err := decode(encoded)
	if err != nil {
		return nil, fmt.Errorf("%w: %v: cannot decode its %s: %w", cart.ErrNewer, id, kind, err)
	}
	return decoded, nil
}

// NewerCarts are those that a store has found to be newer. The zero value is empty; any goroutine may use it.
type NewerCarts struct {
	ids sync.Map // every request reads it
}

// Add adds a cart, and logs it unless it was there.
func (n *NewerCarts) Add(log *slog.Logger, id cart.ID, cause error) {
	if _, was := n.ids.LoadOrStore(id, nil); !was {
		log.Warn("a stored cart was written by a later release; upgrade this node to read it", "cart", id.String(), "error", cause)
	}
}

// Remove removes a cart, if it is there.
func (n *NewerCarts) Remove(id cart.ID) { n.ids.Delete(id) }

// Has reports whether a cart is there.
func (n *NewerCarts) Has(id cart.ID) bool {
	_, ok := n.ids.Load(id)
	return ok
}

// All returns the carts.
func (n *NewerCarts) All() (ids []cart.ID) {
	for key := range n.ids.Range {
		if id, ok := key.(cart.ID); ok {
			ids = append(ids, id)
		}
	}
	return ids
}
