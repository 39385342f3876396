package replication

import (
	"context"
	"time"
)

// keepAfter is how long Carts are not told of slots that came or went, since more may do so.
const keepDelay = 200 * time.Millisecond

// meetFor is how long they are told of none while this node has met nobody: alone it would own all.
const discoveryTimeout = 2 * time.Second

// handover tracks the slots that this node keeps without owning them, since it may have something of them that not all
// of their owners have.
type handover struct {
	slots slotSet

	notifyAt         time.Time // when Carts are to be told of what changed; zero if nothing did
	notifying        bool      // a job is about to
	notified         bool      // they were
	notifiedOwn      slotSet
	notifiedHandover slotSet

	gained, lost uint64 // slots that this node came to own, or ceased to, since Carts were told first
}

// setOwned makes the given slots those that this node owns. The mutex is held.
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

// updateShared finds out which slots this node and a peer own both, or lead both, where the peer is a remote one. The mutex is
// held.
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

// beginHandover keeps slots until their owners have what this node has of them from now on. The mutex is held.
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

// keepForOwners keeps a slot, unless this node owns it, since there is something new in it, or about to be. The
// mutex is held.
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

// toHandOver returns the slots of which a peer is to get what this node has. The mutex is held.
func (c *Core) toHandOverLocked(p *peer) slotSet {
	if c.handover.slots.empty() { // as nearly always
		return slotSet{}
	}
	left := c.handover.slots.and(&p.owns)
	return left.without(&p.handedOver)
}

// endHandovers lets go of the slots that are safe with their owners. A node that drains lets go none: what is safe
// now has to be so when it is gone. The mutex is held.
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

// refusedThere notes that the peer did not take something of a slot: it was not given. The mutex is held.
func (p *peer) noteRejectedByPeer(slot int) {
	var one slotSet
	one.add(slot)
	p.handedOver, p.unsavedSent = p.handedOver.without(&one), p.unsavedSent.without(&one)
	if p.session != nil {
		p.session.handingOver, p.session.unsavedSent = p.session.handingOver.without(&one), p.session.unsavedSent.without(&one)
	}
}

// safeWithOwners reports whether all owners of a slot in handover, and enough that are live, have what this node has of it.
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

// allSafe reports whether that is so of all slots in handover. The mutex is held.
func (c *Core) allSafeLocked() bool {
	for slot := range c.handover.slots.all() {
		if !c.safeWithOwnersLocked(slot) {
			return false
		}
	}
	return true
}

// tellCarts tells Carts what to keep: what that is when the job runs. The mutex is held.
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
		h.notifying, h.notified, h.notifiedOwn, h.notifiedHandover = false, true, own, handover
		c.mu.Unlock()
		if changed {
			c.o.Carts.Keep(own, handover)
		}
	})
}

// SetDraining tells whether this node is about to leave. Every frame says so, so that no peer takes an
// acknowledgement that comes from now on for one of a holder. It owns nothing any more: what it has, it keeps until
// the owners have it.
func (c *Core) SetDraining(draining bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.draining == draining {
		return
	}
	c.draining = draining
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

// HandedOver reports whether enough peers have all that this node has, as far as it knows; once it drains, all that
// it had acknowledged before. Of peers that cannot read the database, and of carts that cannot be loaded, it is what
// the database lacks. In a region where not every node owns everything, only a node that drains has handed over, when
// it has nothing that is not safe with its owners.
func (c *Core) HandedOver() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	upToDate, idle := 0, true
	for _, p := range c.peers {
		if !p.available() {
			continue
		}
		if p.pushes.len() > 0 || p.steps.len() > 0 || p.out.sent+p.out.waiting() > 0 {
			idle = false
			continue
		}
		pending, unsent := c.toHandOverLocked(p), p.shared.without(&p.unsavedSent)
		if p.owns == allSlots && (!p.needsSync || unsent.empty()) && pending.empty() {
			upToDate++
		}
	}
	if len(c.placement.sites) <= c.o.Replicas {
		return upToDate > c.o.Tolerate
	}
	return c.draining && idle && c.allSafeLocked()
}
