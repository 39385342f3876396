package cart

import (
	"sync"
	"time"

	"cartd/crdt"
)

// regions is the state of cross-region replication that is not kept per cart.
//
// Each region has its own database, and normally sends the others only durable changes. It sends a pending change only
// if neither its own nodes nor its database can make it safe. Anti-entropy between the regions recovers lost messages.
type regions struct {
	outbound outboundCarts
	lags     lags
}

// outboundCarts lists the carts with durable changes that have not been sent to remote regions yet.
type outboundCarts struct {
	mu    sync.Mutex
	carts []*resident
}

// add appends a cart, and reports whether the list was empty.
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

// sendToRegionsLocked queues a local change that has just become durable for the remote regions. Changes to a cart
// within outboundDelay are merged into one delta.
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
	default: // a delta implies removals by the range that it covers, so deltas with a gap cannot be merged
		r.outbound = &crdt.Delta{State: *c.state}
	}
}

// outboundDelay is how long a durable change waits for further changes to the same cart.
const outboundDelay = 2 * time.Millisecond

// sendOutbound waits for outboundDelay, and then sends all queued changes to the remote regions.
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

// flushOutboundLocked sends r's queued changes to the remote regions.
func (r *resident) flushOutboundLocked() {
	if r.outbound != nil {
		r.service.replicator.Cross(r.id, crdt.AppendDelta(nil, r.outbound), true, nil)
		r.outbound = nil
	}
}

// askRegionsLocked asks remote regions to hold the cart's pending changes, because neither this region's nodes nor its
// database have made c safe. It asks only once per change.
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

// regionsReachable reports whether enough nodes of remote regions are reachable to form a write quorum.
func (s *Service) regionsReachable() bool {
	return s.mode.clustered() && s.replicator.Abroad() >= s.tolerate
}

// Arrive is like [Service.Deliver], for a payload from a remote region. If durable is set, the changes count as durable
// here too. Otherwise this node is asked to hold them because their own region cannot.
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
