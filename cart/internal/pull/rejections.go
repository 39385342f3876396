package pull

import (
	"maps"
	"slices"
	"sync"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// maxRejected limits the rejected carts that are retried. Further ones are left to the audit, as are all of them after
// a change of coordinator.
const maxRejected = 1024

// rejections holds the carts that the local store has rejected. The bookmark passes them, but the cause may be as brief
// as a row lock, so they are retried. The zero value is empty. It is safe for concurrent use.
type rejections struct {
	mu    sync.Mutex
	carts map[rules.ID]rejection
}

type rejection struct {
	version  uint64
	retrying bool // the cart has not been rejected since the current retry began
}

// add records a rejected change, and reports whether its cart is new to r.
func (r *rejections) add(c store.Change) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, known := r.carts[c.ID]
	if !known && len(r.carts) >= maxRejected {
		return false
	}
	if r.carts == nil {
		r.carts = make(map[rules.ID]rejection)
	}
	r.carts[c.ID] = rejection{version: store.VersionHash(c.ID, c.State)}
	return !known
}

func (r *rejections) count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.carts)
}

// retry calls attempt with the rejected carts in id order. If it succeeds, r drops those that were not rejected again.
func (r *rejections) retry(attempt func([]store.StoredVersion) error) error {
	r.mu.Lock()
	var all []store.StoredVersion
	for _, id := range slices.SortedFunc(maps.Keys(r.carts), compareIDs) {
		all = append(all, store.StoredVersion{ID: id, Version: r.carts[id].version})
		r.carts[id] = rejection{r.carts[id].version, true}
	}
	r.mu.Unlock()
	if err := attempt(all); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.carts, func(_ rules.ID, c rejection) bool { return c.retrying })
	return nil
}
