package cart

import (
	"context"
	"errors"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/crdt"
)

// This file asks other nodes for a cart, and answers those that look for one.

// recallWait is how long this node's own file is waited for.
const recallWait = 100 * time.Millisecond

// Recall returns the durable state of a cart, as a payload, if it is in memory. An empty state says that there is more,
// which is not durable or not the whole cart, as far as this node knows; or that there may be, since the database was emptied,
// which the other node may not know.
func (s *Service) Recall(id [16]byte) (payload []byte, known bool) {
	sh := s.shard(id)
	r := sh.peek(id)
	switch {
	case r != nil:
	case !s.mode.sharesStore():
		return nil, false // what is in memory may need what is in the file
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

// Reload returns what Recall does of a cart that is not in memory, from a file of this node's own. That may take long, so it
// is done by the function that Reload returns: nil where there is no such file, or no such cart in it.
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

// isWithout reports whether there surely is nothing of a cart: not in the file either, by the index.
func (sh *shard) certainlyLacks(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	_, indexed := sh.slot(id).versions.Get(id)
	return sh.indexed.has(id) && !indexed && !sh.inMemoryLocked(id)
}

// recalled returns a state as a payload; nil is the empty one.
func statePayload(s *crdt.State) []byte {
	if s == nil {
		s = new(crdt.State)
	}
	return crdt.AppendDelta(nil, &crdt.Delta{State: *s})
}

// ask returns what the peers have in memory of a cart, and whether that is all. Other regions are asked as well where
// this one is lacking something of it.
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
