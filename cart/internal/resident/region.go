package resident

import (
	"context"
	"slices"
	"sync"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Each region has its own database, and normally sends the others only durable changes. It sends a pending change only
// if neither its own nodes nor its database can make it safe. Anti-entropy between the regions recovers lost messages.

// outboundCarts lists the carts with durable changes that have not been sent to remote regions yet.
type outboundCarts struct {
	mu    sync.Mutex
	carts []*Cart
}

// add appends a cart, and reports whether the list was empty.
func (x *outboundCarts) add(r *Cart) (first bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.carts = append(x.carts, r)
	return len(x.carts) == 1
}

func (x *outboundCarts) take() []*Cart {
	x.mu.Lock()
	defer x.mu.Unlock()
	taken := x.carts
	x.carts = nil
	return taken
}

// sendToRegionsLocked queues a local change that has just become durable for the remote regions. Changes to a cart
// within OutboundDelay are merged into one delta.
func (r *Cart) sendToRegionsLocked(c *Change) {
	t := r.table
	if !c.author || t.Peers.Abroad() == 0 {
		return
	}
	switch {
	case r.outbound == nil:
		r.outbound = c.delta
		if t.outbound.add(r) {
			t.Tasks.Go(t.sendOutbound)
		}
	case r.outbound.Adjoins(c.delta):
		r.outbound = crdt.Merge(r.outbound, c.delta)
	default: // a delta implies removals by the range that it covers, so deltas with a gap cannot be merged
		r.outbound = &crdt.Delta{State: *c.state}
	}
}

// OutboundDelay is how long a durable change waits for further changes to the same cart.
const OutboundDelay = 2 * time.Millisecond

// sendOutbound waits for OutboundDelay, and then sends all queued changes to the remote regions.
func (t *Table) sendOutbound() {
	if !t.Tasks.Sleep(OutboundDelay) {
		return
	}
	for _, r := range t.outbound.take() {
		r.mu.Lock()
		r.flushOutboundLocked()
		r.mu.Unlock()
	}
}

// flushOutboundLocked sends r's queued changes to the remote regions.
func (r *Cart) flushOutboundLocked() {
	if r.outbound != nil {
		r.table.Peers.Cross(r.id, crdt.AppendDelta(nil, r.outbound), knownDurable, nil)
		r.outbound = nil
	}
}

// askRegionsLocked asks remote regions to hold the cart's pending changes, because neither this region's nodes nor its
// database have made c safe. It asks only once per change.
func (c *Change) askRegionsLocked() {
	r := c.resident
	t := r.table
	if c.asked || !t.Peers.RegionsReachable() {
		return
	}
	payload, held := r.wholeLocked()
	for _, other := range r.pending {
		other.asked = true
	}
	t.counters.remoteHolds.Add(1)
	t.Peers.Cross(r.id, payload, notKnownDurable, held)
}

// A write that must survive the loss of its region is sent up to ConfirmTries times, ConfirmWait apart, because a
// failing bridge may drop it.
const (
	ConfirmTries = 2
	ConfirmWait  = 600 * time.Millisecond
)

// awaitRegionsLocked waits until as many regions as want requires hold a state that is durable here. It returns how
// many do, or 0 if want names no regions. It releases r.mu while it waits.
//
// It sends the whole cart. A node would hold a delta without knowing whether its region has the base, and checking that
// would take a second round trip.
func (t *Table) awaitRegionsLocked(ctx context.Context, r *Cart, state *crdt.State, want store.Durability) (regions int, enough bool) {
	need := want.Regions()
	if need == 0 {
		return 0, true
	}
	all := t.Peers.Regions()
	if need < 0 {
		need = all
	}
	if need == 1 || need > all {
		return 1, need == 1
	}
	var others []string
	held := func(region string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if !slices.Contains(others, region) {
			others = append(others, region)
			r.broadcastLocked()
		}
	}
	for try := 0; try < ConfirmTries && !enough && ctx.Err() == nil; try++ {
		// A remote owner that has not loaded the cart tracks its version from the deltas. If the state did not end
		// where they end, the version would be wrong, and anti-entropy would load the cart needlessly.
		r.flushOutboundLocked()
		if r.durable != nil && extentOf(r.durable).covers(state) {
			state = r.durable
		}
		t.Peers.CrossAndConfirm(r.id, statePayload(state), held)
		enough = r.awaitForLocked(ctx, ConfirmWait, func() bool { return 1+len(others) >= need })
	}
	return 1 + len(others), enough
}

var errTooFewRegions = &rules.Error{Reason: rules.NotDurable, Detail: "the write has taken effect, but fewer regions hold it than requested; " +
	"retry it with the same Idempotency-Key"}
