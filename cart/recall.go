package cart

import (
	"context"
	"errors"
	"time"

	"cartd/crdt"
)

// What this file has answers other nodes that look for a cart.

// recallWait is how long this node's own file is waited for.
const recallWait = 100 * time.Millisecond

// Recall returns the durable state of a cart, as a payload, if it is in memory. An empty state says that there is more,
// which is not durable or not the whole cart, as far as this node knows; or that there may be, since the database was emptied,
// which the other node may not know.
func (s *Service) Recall(id [16]byte) (payload []byte, known bool) {
	sh := s.shard(id)
	r := sh.get(id)
	switch {
	case r != nil:
	case !s.shared:
		return nil, false // what is in memory may need what is in the file
	default:
		whole, safe := sh.beginning(id)
		if !safe {
			whole = new(State)
		}
		return recalled(whole), safe || sh.keeps(id) || s.emptied()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	durable := r.durable
	if r.packed != nil {
		state, err := crdt.DecodeState(r.packed)
		if err != nil {
			return nil, false
		}
		durable = state
	}
	return recalled(durable), true
}

// Reload returns what Recall does of a cart that is not in memory, from a file of this node's own. That may take long, so it
// is done by the function that Reload returns: nil where there is no such file, or no such cart in it.
func (s *Service) Reload(id [16]byte) (load func(context.Context) (payload []byte, known bool)) {
	if s.shared || s.shard(id).isWithout(id) {
		return nil
	}
	return func(ctx context.Context) (payload []byte, known bool) {
		ctx, cancel := s.scheduler.WithTimeout(ctx, recallWait)
		defer cancel()
		r, err := s.acquire(ctx, id, false)
		if err != nil {
			return recalled(nil), !errors.Is(err, ErrNotFound)
		}
		defer r.mu.Unlock()
		return recalled(r.durable), true
	}
}

// isWithout reports whether there surely is nothing of a cart: not in the file either, by the index.
func (sh *shard) isWithout(id ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	_, indexed := sh.versions[id]
	return sh.seeded.has(id) && !indexed && sh.carts[id] == nil && sh.fragments[id] == nil
}

// recalled returns a state as a payload; nil is the empty one.
func recalled(s *State) []byte {
	if s == nil {
		s = new(State)
	}
	return crdt.AppendDelta(nil, &crdt.Delta{State: *s})
}
