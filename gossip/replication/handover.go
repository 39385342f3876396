package replication

import (
	"context"
	"time"
)

// keepDelay is how long to wait before reporting an ownership change to Carts.Keep, since more changes may follow.
const keepDelay = 200 * time.Millisecond

// discoveryTimeout is how long a starting node waits for its first peer before it reports its slots to Carts.Keep.
// Without peers, it would own all slots.
const discoveryTimeout = 2 * time.Second

// handover implements hinted handoff. It tracks the slots that this node does not own but must keep, because it may
// have data that some of their owners are missing.
type handover struct {
	slots slotSet

	notifyAt         time.Time // when to call Carts.Keep; zero if no call is scheduled
	notifying        bool      // a job that calls Carts.Keep is queued
	notified         bool      // that job has run at least once
	notifiedOwn      slotSet
	notifiedHandover slotSet

	gained, lost uint64 // number of slots gained and lost since the first call to Carts.Keep
}

// setOwnedLocked sets the slots that this node owns. It starts a handover of the slots that it lost, and recomputes the
// slots that it shares with each peer.
func (c *Core) setOwnedLocked(own slotSet) {
	now := c.o.Now()
	at := &c.placement
	lost, gained := at.own.without(&own), own.without(&at.own)
	if own != at.own {
		at.own = own
		if c.handover.notified {
			c.handover.gained += uint64(gained.len())
			c.handover.lost += uint64(lost.len())
		}
		c.handover.slots = c.handover.slots.without(&own)
		c.beginHandoverLocked(lost)
		c.handover.notifyAt = now.Add(keepDelay)
	}
	for p := range c.repairPeersLocked {
		p.handedOver = p.handedOver.and(&p.owns)
		c.updateSharedLocked(p, now)
	}
	c.endHandoversLocked()
}

// updateSharedLocked recomputes p.shared: the slots that both this node and p own or, if p is in a remote region, that
// both lead. If there are new shared slots, it schedules repair.
func (c *Core) updateSharedLocked(p *peer, now time.Time) {
	both := c.placement.own.and(&p.owns)
	if p.region != nil {
		both = c.placement.lead.and(&p.leads)
	}
	more := both.without(&p.shared)
	p.shared = both
	switch {
	case both.empty():
		p.needsSync, p.compare = false, false
	case !more.empty() && p.everLinked:
		c.markNeedsSyncLocked(p, "this node shares more slots with the peer than before")
		p.compareSoon(c.o.Self.Start, now)
	}
}

// beginHandoverLocked starts or restarts the handover of slots. It discards earlier progress, so the slots are kept
// until their owners have all the data that this node has now.
func (c *Core) beginHandoverLocked(slots slotSet) {
	if slots.empty() {
		return
	}
	c.handover.slots = c.handover.slots.or(&slots)
	for _, p := range c.peers {
		p.handedOver = p.handedOver.without(&slots)
		if p.session != nil {
			p.session.handingOver = p.session.handingOver.without(&slots)
		}
	}
}

// keepForOwnersLocked starts or restarts the handover of a slot that has, or is about to get, a new change. It does
// nothing if this node owns the slot.
func (c *Core) keepForOwnersLocked(slot int) {
	if c.placement.own.has(slot) {
		return
	}
	was := c.handover.slots.has(slot)
	var one slotSet
	one.add(slot)
	c.beginHandoverLocked(one)
	if !was {
		c.notifyCartsLocked()
	}
}

// toHandOverLocked returns the slots in handover that p owns and has not yet received.
func (c *Core) toHandOverLocked(p *peer) slotSet {
	if c.handover.slots.empty() { // the common case
		return slotSet{}
	}
	left := c.handover.slots.and(&p.owns)
	leftToPeers := c.leftToPeersLocked(p)
	left = left.without(&leftToPeers)
	return left.without(&p.handedOver)
}

// endHandoversLocked releases the slots in handover whose data is safe with their owners. A draining node releases
// none, because the data must still be safe at the moment when the node stops.
func (c *Core) endHandoversLocked() {
	if c.draining {
		return
	}
	var safe slotSet
	for slot := range c.handover.slots.all() {
		if c.safeWithOwnersLocked(slot) {
			safe.add(slot)
		}
	}
	if safe.empty() {
		return
	}
	c.handover.slots = c.handover.slots.without(&safe)
	if c.handover.notifyAt.IsZero() {
		c.notifyCartsLocked()
	}
}

// noteRejectedByPeer records that p rejected a payload in a slot. The slot no longer counts as handed over to p, nor
// its unsaved changes as sent. The Core's mutex must be held.
func (p *peer) noteRejectedByPeer(slot int) {
	p.handedOver.remove(slot)
	p.unsavedSent.remove(slot)
	if p.session != nil {
		p.session.handingOver.remove(slot)
		p.session.unsavedSent.remove(slot)
	}
}

// safeWithOwnersLocked reports whether a slot in handover can be released: all its owners have this node's data, and
// more than Tolerate of them are live.
func (c *Core) safeWithOwnersLocked(slot int) bool {
	at := &c.placement
	live := 0
	for _, i := range at.of(slot) {
		p := at.sites[i].peer
		if !p.handedOver.has(slot) {
			return false
		}
		if p.available() {
			live++
		}
	}
	return live > c.o.Tolerate
}

// allSafeLocked reports whether every slot in handover is safe with its owners.
func (c *Core) allSafeLocked() bool {
	if c.o.LocalStore {
		return c.handedToQuorumLocked()
	}
	for slot := range c.handover.slots.all() {
		if !c.safeWithOwnersLocked(slot) {
			return false
		}
	}
	return true
}

// notifyCartsLocked queues a job that passes the owned slots and those in handover to Carts.Keep. The job uses the sets
// that are current when it runs, and skips the call if they are unchanged.
func (c *Core) notifyCartsLocked() {
	h := &c.handover
	h.notifyAt = time.Time{}
	if h.notifying {
		return
	}
	h.notifying = true
	c.o.Spawn(0, func(context.Context) {
		c.mu.Lock()
		own, handover := c.placement.own, h.slots
		changed := !h.notified || own != h.notifiedOwn || handover != h.notifiedHandover
		h.notifying = false
		h.notified = true
		h.notifiedOwn, h.notifiedHandover = own, handover
		c.mu.Unlock()
		if changed {
			c.o.Carts.Keep(own, handover)
		}
	})
}

// SetDraining sets whether this node is about to stop. A draining node says so in every frame, so that peers stop
// counting its acknowledgements toward a write quorum. It owns no slots, and keeps its data until the new owners have
// it.
func (c *Core) SetDraining(draining bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.draining == draining {
		return
	}
	c.draining = draining
	for _, p := range c.peers {
		p.ownedBeforeDrain = p.owns
	}
	c.updatePlacementLocked()
	now := c.o.Now()
	for _, p := range c.peers {
		p.heartbeatAt = now
		if draining {
			p.repairAt = now
		}
		c.wakeLocked(p)
	}
	c.startRepairsLocked(now)
}

// HandedOver reports whether, as far as this node knows, enough peers have all its data. For a draining node, that
// means everything that it acknowledged before the drain began. If a peer cannot read the database or a cart cannot be
// loaded, only unsaved changes are required.
//
// If every site owns every slot, more than Tolerate peers must be up to date. In a larger region, HandedOver is true
// only for a draining node that has nothing left to send and whose slots are all safe with their owners.
func (c *Core) HandedOver() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	upToDate, idle := 0, true
	for _, p := range c.peers {
		if !p.available() {
			continue
		}
		repairing := p.pushes.len() > 0 || p.steps.len() > 0
		backlog := p.out.sent + p.out.waiting()
		if repairing || backlog > 0 {
			idle = false
			continue
		}
		if p.owns == allSlots && c.isCoveredLocked(p) {
			upToDate++
		}
	}
	if len(c.placement.sites) <= c.o.Replicas {
		return upToDate > c.o.Tolerate
	}
	return c.draining && idle && c.allSafeLocked()
}
