package resident

import (
	"context"
	"time"

	"cartd/cart/internal/flush"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// A write with zones=2 is acknowledged once it and all its predecessors are also outside this node's zone: at peers in other
// zones, or in the shared database. A peer holds a delta without knowing whether it has the base, so the author keeps track
// of the predecessors, and sends the whole cart if one is unaccounted for.
//
// Any other write waits for the same if its quorum could be within one of several zones, but only for preferZonesFor. It is
// then acknowledged anyway, because a zone cannot tell whether it is cut off or has survived the others.

// preferZonesFor is how long a write without zones=2 may wait for a copy outside its zone. It includes the wait for the write
// quorum, so that an overloaded node adds no work or delay to writes that are already slow.
const preferZonesFor = flush.HedgeAfter + flush.SpreadAfter

// zoneGoal says how a write waits for a copy outside this node's zone. The zero value does not wait.
type zoneGoal struct {
	required    bool  // the write fails without such a copy
	preferUntil int64 // otherwise, the elapsed time at which it stops waiting
}

// zoneGoalFor returns the goal of a write that starts to wait for its durability now.
func (t *Table) zoneGoalFor(want store.Durability) zoneGoal {
	switch {
	case want.NeedsZones():
		return zoneGoal{required: true}
	case t.Peers.PrefersOtherZone():
		return zoneGoal{preferUntil: t.Clock.Elapsed() + int64(preferZonesFor)}
	}
	return zoneGoal{}
}

// seeksOtherZone reports whether a write requires or prefers a copy outside this node's zone.
func (t *Table) seeksOtherZone(want store.Durability) bool {
	return want.NeedsZones() || t.Peers.PrefersOtherZone()
}

// zoneCopies tracks which events of a cart are outside this node's zone. A cart has one once a write has sought another zone.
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
	if r.zones == nil && !r.table.seeksOtherZone(want) {
		return span{}
	}
	return spanOf(d)
}

// expectInOtherZoneLocked records that the local delta d is being sent to the cart's owners, which span the zones.
func (r *Cart) expectInOtherZoneLocked(d *crdt.Delta, want store.Durability) {
	seeks := r.table.seeksOtherZone(want)
	if r.zones == nil && !seeks {
		return
	}
	z := r.trackZonesLocked()
	z.expected = z.expected.extend(spanOf(d))
	if seeks {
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

// awaitZonesLocked waits for a copy of state outside this node's zone, as goal says, and reports whether the write may be
// acknowledged. It releases r.mu while it waits.
func (r *Cart) awaitZonesLocked(ctx context.Context, state *crdt.State, goal zoneGoal) bool {
	t := r.table
	switch {
	case goal == zoneGoal{}:
		return true
	case !t.Mode.Clustered():
		return t.Mode.SharesStore() // the caller waits for the commit
	case r.outsideZoneLocked(state):
		return true
	}

	reached := r.seekOtherZoneLocked(ctx, state, goal)
	return reached || !goal.required
}

// outsideZoneLocked reports whether all of state is known to be outside this node's zone.
func (r *Cart) outsideZoneLocked(state *crdt.State) bool {
	return r.trackZonesLocked().held.covers(state)
}

// seekOtherZoneLocked waits for the cart's owners in other zones, and then tries the database and other peers. It reports whether
// state has left this node's zone in time. It releases r.mu while it waits.
func (r *Cart) seekOtherZoneLocked(ctx context.Context, state *crdt.State, goal zoneGoal) bool {
	t := r.table
	deadline := goal.preferUntil
	if goal.required {
		deadline = t.Clock.Elapsed() + int64(flush.GiveUpOnPeers)
	}
	timeLeft := func() time.Duration { return time.Duration(deadline - t.Clock.Elapsed()) }

	held := func() bool { return r.outsideZoneLocked(state) }
	if timeLeft() > 0 && t.Peers.ReachesOtherZone() {
		r.completeInOtherZoneLocked(state)
		if r.awaitForLocked(ctx, min(flush.HedgeAfter, timeLeft()), held) {
			return true
		}
	}

	heldOrConfirmed := func() bool {
		if held() {
			return true
		}
		return t.Mode.SharesStore() && r.confirmStoredLocked(state)
	}
	for ctx.Err() == nil && timeLeft() > 0 && t.checkZones() == nil {
		if t.Mode.SharesStore() && !r.stored.covers(state) {
			t.saveLocked(r, required)
		}

		// The peers may merely be busy, so spare them the whole cart if the write can do without.
		needsPeer := goal.required || !t.databaseCommitting()
		if needsPeer && t.Peers.ReachesOtherZone() {
			r.sendToOtherZoneLocked()
		}

		if r.awaitForLocked(ctx, min(flush.SpreadAfter, timeLeft()), heldOrConfirmed) {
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
