package history

import (
	"errors"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// After a partition, regions on PostgreSQL catch up through their databases, and exchange no deltas. One node fetches a cart
// from the other region's database and commits it, and its peers then load it. Both count as arrivals.

func (r *Recorder) sharesStore(node string) bool { return r.options.Stores[node] != node }

// Loaded reports that a node has read a cart from its store.
func (r *Recorder) Loaded(node string, id rules.ID, state *crdt.State) {
	if !r.sharesStore(node) {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.carts[id]; c != nil {
		r.arrivedLocked(c, arrival{node: node, at: time.Now(), store: r.options.Stores[node]}, &crdt.Delta{State: *state})
	}
}

// Committed reports the result of a commit to a node's store, which began at the given time.
func (r *Recorder) Committed(node string, began time.Time, changes []store.Change, err error) {
	refused, partial := errors.AsType[store.RefusedError](err)
	if err != nil && !partial {
		return
	}
	saved := hop{kind: Saved, at: time.Now(), node: node, store: r.options.Stores[node]}
	inSameStore := func(h hop) bool { return h.kind == Saved && h.store == saved.store }

	r.mu.Lock()
	defer r.mu.Unlock()
	for _, change := range changes {
		c := r.carts[change.ID]
		if c == nil || refused.Carts[change.ID] != nil {
			continue
		}

		d := change.Delta
		if change.State != nil {
			d = &crdt.Delta{State: *change.State}
		}
		if r.sharesStore(node) {
			r.arrivedLocked(c, arrival{node: node, at: began}, d)
		}

		c.eachTrace(func(t *trace) {
			if t.isIn(d) && !t.has(inSameStore) {
				t.hops = append(t.hops, saved)
			}
		})
	}
}
