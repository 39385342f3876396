package resident

import (
	"context"

	"cartd/cart/internal/flush"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// A write with zones=2 is acknowledged once it and all its predecessors are also outside this node's zone: at peers in other
// zones, or in the shared database. A peer holds a delta without knowing whether it has the base, so the author keeps track
// of the predecessors, and sends the whole cart if one is unaccounted for.

// zoneCopies tracks which events of a cart are outside this node's zone. Only a cart with a zones=2 write has one.
type zoneCopies struct {
	losses   uint64 // Table.peerLosses when tracking began; a lost peer may have been the only holder
	held     extent
	expected extent // like held, but including the changes in flight
}

// trackZonesLocked returns r's zoneCopies, and starts tracking them if necessary.
func (r *Cart) trackZonesLocked() *zoneCopies {
	t := r.table
	if losses := t.peerLosses.Load(); r.zones == nil || r.zones.losses != losses {
		r.zones = &zoneCopies{losses: losses}
	}
	if t.Mode.SharesStore() {
		saved := r.stored
		if t.Store.Synchronous() { // see storedDurablyLocked
			saved = r.committed
		}
		r.zones.add(span{end: saved})
	}
	return r.zones
}

func (z *zoneCopies) add(events span) {
	z.held = z.held.extend(events)
	z.expected = z.expected.extend(events)
}

// zoneEventsLocked returns the events to credit to the zone of a peer that holds the local delta d, or none if r needs no such
// record.
func (r *Cart) zoneEventsLocked(d *crdt.Delta, want store.Durability) span {
	if r.zones == nil && !want.NeedsZones() {
		return span{}
	}
	return spanOf(d)
}

// expectInOtherZoneLocked records that the local delta d is being sent to the cart's owners, which span the zones.
func (r *Cart) expectInOtherZoneLocked(d *crdt.Delta, want store.Durability) {
	if r.zones == nil && !want.NeedsZones() {
		return
	}
	z := r.trackZonesLocked()
	z.expected = z.expected.extend(spanOf(d))
	if want.NeedsZones() {
		r.completeInOtherZoneLocked(r.latest) // now, so that it takes no second round trip
	}
}

// creditZoneLocked records that the peer with the start id holder has the given events.
func (r *Cart) creditZoneLocked(holder uint64, events span) {
	if r.zones == nil || r.zones.held.includes(events.end) {
		return
	}
	z := r.trackZonesLocked() // before the check, so that a later loss of this holder is noticed
	if r.table.Peers.HoldsInOtherZone(holder) {
		z.add(events)
		r.broadcastLocked()
	}
}

// awaitZonesLocked waits until state is outside this node's zone, if want requires that, and reports whether it is. It
// releases r.mu while it waits.
func (r *Cart) awaitZonesLocked(ctx context.Context, state *crdt.State, want store.Durability) bool {
	t := r.table
	if !want.NeedsZones() {
		return true
	}
	if !t.Mode.Clustered() {
		return t.Mode.SharesStore() // the caller waits for the commit
	}
	held := func() bool { return r.trackZonesLocked().held.covers(state) }
	if held() {
		return true
	}
	deadline := t.Clock.Elapsed() + int64(flush.GiveUpOnPeers)
	if t.Peers.ReachesOtherZone() {
		r.completeInOtherZoneLocked(state)
		if r.awaitForLocked(ctx, flush.HedgeAfter, held) {
			return true
		}
	}
	heldOrConfirmed := func() bool {
		if held() {
			return true
		}
		return t.Mode.SharesStore() && r.confirmStoredLocked(state)
	}
	for ctx.Err() == nil && t.Clock.Elapsed() < deadline && t.checkZones() == nil {
		if t.Mode.SharesStore() && !r.stored.covers(state) {
			t.saveLocked(r, required)
		}
		if t.Peers.ReachesOtherZone() {
			r.sendToOtherZoneLocked()
		}
		if r.awaitForLocked(ctx, flush.SpreadAfter, heldOrConfirmed) {
			return true
		}
	}
	return false
}

// completeInOtherZoneLocked sends the whole cart to another zone, unless all of state is there or in flight.
func (r *Cart) completeInOtherZoneLocked(state *crdt.State) {
	if !r.zones.expected.covers(state) {
		r.sendToOtherZoneLocked()
	}
}

func (r *Cart) sendToOtherZoneLocked() {
	r.zones.expected = extentOf(r.latest)
	payload, held := r.wholeLocked()
	r.table.Peers.SendToOtherZone(r.id, payload, held)
}

// checkZones returns an error if nothing outside this node's zone could hold a write now.
func (t *Table) checkZones() error {
	hasDatabase := t.Mode.SharesStore() && t.committer.Unavailable() == nil
	if hasDatabase || t.Peers.ReachesOtherZone() {
		return nil
	}
	return errNoOtherZone
}

var errNoOtherZone = &rules.Error{
	Reason: rules.NotDurable,
	Detail: "the level zones=2 needs PostgreSQL or a node in another zone, and this node reaches neither; nothing was changed, so retry at another node",
}
