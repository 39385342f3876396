package replication

import "slices"

// A local store may be deleted as soon as its node has stopped. So before such a node leaves, a write quorum of the peers
// that stay must have each of its carts. Usually the other owners are one already, and a comparison with them suffices.
// Copying the carts to their new owners would make every rolling restart slow, and is left to the peers.

// NeedsHandover reports whether this draining node has carts that too few of the remaining peers are known to hold. It is
// false if those peers cannot form a write quorum, as when the whole region stops.
func (c *Core) NeedsHandover() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.draining || c.handedToQuorumLocked() {
		return false
	}
	sharded := c.shardedLocked()
	staying := 0
	for _, p := range c.newestPeersLocked() {
		// A lost peer may only be cut off. That matters if it did not own all of this node's carts.
		mayBeCutOff := sharded && p.everLinked
		mayBeRunning := p.up || p.member || mayBeCutOff
		if mayBeRunning && !p.leaving() && !c.isStrayLocked(p) {
			staying++
		}
	}
	return staying > c.o.Tolerate
}

// MayHaveLastCopies reports whether this draining node may have carts that none of the remaining peers has.
func (c *Core) MayHaveLastCopies() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.draining && c.shardedLocked() && !c.handedToQuorumLocked()
}

// bypassLostSitesLocked takes the slots from the sites without a link if they block a draining node's handover, and reports
// whether it did. Only owners accept a handover, so the nodes that stay must do this too.
func (c *Core) bypassLostSitesLocked() bool {
	if !c.o.LocalStore || c.placement.short == 0 {
		return false
	}
	anyDrains := c.draining || slices.ContainsFunc(c.peers, func(p *peer) bool { return p.up && p.leaving() })
	var lost []*peer
	for _, s := range c.placement.sites {
		if s.peer != nil && !s.peer.up {
			lost = append(lost, s.peer)
		}
	}
	quorumStays := len(c.placement.sites)-len(lost) > c.o.Tolerate
	if !anyDrains || !quorumStays {
		return false
	}
	changed := false
	for _, p := range lost {
		changed = changed || !p.bypassed
		p.bypassed = true
	}
	return changed
}

// shardedLocked reports whether the region has recently had more sites than each slot has owners.
func (c *Core) shardedLocked() bool { return 1+len(c.newestPeersLocked()) > c.o.Replicas }

// newestPeersLocked returns the process that was last heard from at each gossip address, other than this node's.
func (c *Core) newestPeersLocked() map[string]*peer {
	newest := make(map[string]*peer)
	for _, p := range c.peers {
		if other := newest[p.info.GossipAddr]; other == nil || p.heard.After(other.heard) {
			newest[p.info.GossipAddr] = p
		}
	}
	delete(newest, c.o.Self.GossipAddr)
	return newest
}

// handedToQuorumLocked reports whether more than Tolerate available owners have received each slot in handover.
func (c *Core) handedToQuorumLocked() bool {
	safe := c.slotsWithQuorumLocked(func(p *peer) *slotSet { return &p.handedOver })
	left := c.handover.slots.without(&safe)
	return left.empty()
}

// leftToPeersLocked returns the slots that this draining node need not send to p, because enough other peers owned them
// already.
func (c *Core) leftToPeersLocked(p *peer) slotSet {
	if !c.draining || !c.o.LocalStore {
		return slotSet{}
	}
	kept := c.slotsWithQuorumLocked(func(p *peer) *slotSet { return &p.ownedBeforeDrain })
	return kept.without(&p.ownedBeforeDrain)
}

// slotsWithQuorumLocked returns the slots that are in the given set of more than Tolerate of their available owners.
func (c *Core) slotsWithQuorumLocked(setOf func(*peer) *slotSet) slotSet {
	moreThan := make([]slotSet, c.o.Tolerate+1) // element n has the slots that more than n owners have
	for _, p := range c.peers {
		if !p.available() {
			continue
		}
		has := p.owns.and(setOf(p))
		for n := c.o.Tolerate; n > 0; n-- {
			oneMore := moreThan[n-1].and(&has)
			moreThan[n] = moreThan[n].or(&oneMore)
		}
		moreThan[0] = moreThan[0].or(&has)
	}
	return moreThan[c.o.Tolerate]
}
