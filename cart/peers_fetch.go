package cart

import (
	"context"
	"errors"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/crdt"
)

// recallWait limits how long a peer's fetch waits for the local store.
const recallWait = 100 * time.Millisecond

// Recall answers a peer's fetch from memory. It returns the cart's durable state as a payload, and whether this node
// knows anything about the cart.
//
// An empty state means that the cart may exist but cannot be provided: this node has only pending changes or a part of
// it, or knows that the database was emptied.
func (s *Service) Recall(id [16]byte) (payload []byte, known bool) {
	sh := s.shard(id)
	r := sh.peek(id)
	switch {
	case r != nil:
	case !s.mode.sharesStore():
		return nil, false // fragments may depend on the local store; see Reload
	default:
		whole, safe := sh.assemble(id)
		if !safe {
			whole = new(crdt.State)
		}
		return statePayload(whole), safe || sh.hasFragments(id) || sh.retains(id) || s.storeCaps.Emptied()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return statePayload(r.durable), true
}

// Reload returns a function that is like [Service.Recall], but loads the cart from the local store and may therefore
// block. It returns nil if the store is shared, or is known not to have the cart.
func (s *Service) Reload(id [16]byte) (load func(context.Context) (payload []byte, known bool)) {
	if s.mode.sharesStore() || s.shard(id).certainlyLacks(id) {
		return nil
	}
	return func(ctx context.Context) (payload []byte, known bool) {
		ctx, cancel := s.scheduler.WithTimeout(ctx, recallWait)
		defer cancel()
		r, err := s.loader.acquire(ctx, id, false)
		if err != nil {
			return statePayload(nil), !errors.Is(err, rules.ErrNotFound)
		}
		defer r.mu.Unlock()
		return statePayload(r.durable), true
	}
}

// certainlyLacks reports whether a cart is neither in memory nor, according to a complete index, in the store.
func (sh *shard) certainlyLacks(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	_, indexed := sh.slot(id).versions.Get(id)
	return sh.indexed.has(id) && !indexed && !sh.inMemoryLocked(id)
}

// statePayload encodes a state as a payload. A nil state is encoded as the empty one.
func statePayload(s *crdt.State) []byte {
	if s == nil {
		s = new(crdt.State)
	}
	return crdt.AppendDelta(nil, &crdt.Delta{State: *s})
}

// fetchFromPeers returns the peers' durable states of a cart, and whether every peer gave a definite response. If
// remote is set, it asks remote regions too.
func (l *loader) fetchFromPeers(id rules.ID, remote bool) (states []*crdt.State, complete bool) {
	s := l.service
	var reply struct {
		payloads [][]byte
		complete bool
	}
	done := make(chan struct{})
	s.replicator.Fetch(id, remote, func(payloads [][]byte, complete bool) {
		reply.payloads, reply.complete = payloads, complete
		close(done)
	})
	s.scheduler.Wait(done, s.tasks.Context().Done(), nil)
	if !sched.Closed(done) {
		return nil, false
	}
	for _, p := range reply.payloads {
		d, err := crdt.DecodeDelta(p)
		switch {
		case err != nil || len(d.Base) > 0:
			s.counters.rejected.malformed.Add(1)
		case !extentOf(&d.State).nonEmpty():
			reply.complete = false
		case d.Newest() > crdt.TimestampAt(s.clock.Wall().Add(maxAhead)):
			s.counters.rejected.tooNew.Add(1)
		case s.clock.Moment().Purged(&d.State):
			s.counters.rejected.expired.Add(1)
		default:
			if state, err := new(crdt.State).Apply(d); err == nil {
				states = append(states, state)
			}
		}
	}
	return states, reply.complete
}
