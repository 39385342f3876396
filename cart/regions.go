package cart

import (
	"sync"
	"time"

	"cartd/crdt"
)

// This file is for a cluster of several regions, each with a database of its own. A region tells the others
// what is durable, and nothing else, but where it can hold a write neither in enough of its nodes nor in its
// database: then it asks others to hold it. What gets lost on the way, repair between the regions finds.

// regions is the state of cross-region replication that is not kept per cart.
type regions struct {
	outbound outboundCarts
	lags     lags
}

// outboundCarts are the carts with durable changes that the other regions have not been sent yet.
type outboundCarts struct {
	mu    sync.Mutex
	carts []*resident
}

// add adds a cart, and reports whether it is the first one.
func (x *outboundCarts) add(r *resident) (first bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.carts = append(x.carts, r)
	return len(x.carts) == 1
}

func (x *outboundCarts) take() []*resident {
	x.mu.Lock()
	defer x.mu.Unlock()
	taken := x.carts
	x.carts = nil
	return taken
}

// sendToRegions has a change that this node made, and that has just become durable, sent to the other regions, together with
// those that do so within outboundDelay. r.mu is locked.
func (r *resident) sendToRegionsLocked(c *change) {
	s := r.service
	if !c.author || !s.mode.clustered() || s.replicator.Abroad() == 0 {
		return
	}
	switch {
	case r.outbound == nil:
		r.outbound = c.delta
		if s.regions.outbound.add(r) {
			s.tasks.Go(s.sendOutbound)
		}
	case r.outbound.Adjoins(c.delta):
		r.outbound = crdt.Merge(r.outbound, c.delta)
	default: // a state tells of what is gone by what it covers: a merge would not any more
		r.outbound = &crdt.Delta{State: *c.state}
	}
}

// outboundDelay is how long a durable change waits for others of its cart.
const outboundDelay = 2 * time.Millisecond

// sendOutbound sends what has become durable, and does so in the next moment, to the other regions.
func (s *Service) sendOutbound() {
	if !s.tasks.Sleep(outboundDelay) {
		return
	}
	for _, r := range s.regions.outbound.take() {
		r.mu.Lock()
		r.flushOutboundLocked()
		r.mu.Unlock()
	}
}

// flushOutbound sends the other regions what waits for them. r.mu is locked.
func (r *resident) flushOutboundLocked() {
	if r.outbound != nil {
		r.service.replicator.Cross(r.id, crdt.AppendDelta(nil, r.outbound), true, nil)
		r.outbound = nil
	}
}

// askRegions asks the other regions to hold what is not safe of a cart, for the sake of a change that this one holds
// neither in enough nodes nor in its database. r.mu is locked.
func (c *change) askRegionsLocked() {
	r := c.resident
	s := r.service
	if c.asked || !s.regionsReachable() {
		return
	}
	payload, held := r.wholeLocked()
	for _, other := range r.pending {
		other.asked = true
	}
	s.counters.remoteHolds.Add(1)
	s.replicator.Cross(r.id, payload, false, held)
}

// regionsReachable reports whether processes of other regions are there to hold a write.
func (s *Service) regionsReachable() bool {
	return s.mode.clustered() && s.replicator.Abroad() >= s.tolerate
}

// Arrive takes a payload that came from another region, as Deliver does. One that is durable there is so here, too; any
// other is to be held because its author's region cannot.
func (s *Service) Arrive(region string, durable bool, id [16]byte, payload []byte) (held, lacks bool) {
	d := s.decodePeerDelta(payload)
	if d == nil {
		return false, false
	}
	// An event that sets no expiry, such as a repricing, is backdated and says nothing about the lag.
	if updated := d.Lifetime.Updated; updated != 0 && d.Lifetime.Expires != 0 {
		s.regions.lags.of(region).observe(max(0, s.clock.Wall().Sub(updated.Time())), s.clock.Elapsed())
	}
	return s.receive(0, id, d, payload, durable)
}
