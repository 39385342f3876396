package sim

import "cartd/gossip/replication"

// holding is the part of a cart that clients have seen and that a process holds.
type holding struct {
	holder  *node
	subject *trackedCart
	events  set
}

// heldByPeers returns the holdings of the processes in the region of n, which has just started. It returns none unless
// every machine owns all carts, because n might otherwise share no slots with a holder.
func (c *checker) heldByPeers(n *node) (all []holding) {
	r := n.region()
	if !c.world.plan.shared || r.maxSize > c.world.plan.replicas {
		return nil
	}
	for _, s := range c.subjects {
		shown, _ := s.model.eventsOf(nil, s.shown) // checkResponse has validated it
		for _, peer := range r.owners(s.id) {
			held, _ := peer.holds(s) // checkHeld reports unknown events
			all = append(all, holding{peer, s, shown.less(shown.less(held.events))})
		}
	}
	return all
}

// receivedUnsaved checks a process that has just become active. If its database is unavailable, it must hold the unsaved
// events that its active, linked peers held when it started. A rolling restart would otherwise lose them.
func (c *checker) receivedUnsaved(n *node, held []holding) {
	w := c.world
	if !n.store.unavailable() || len(c.lostCommits) > 0 { // the peers take lost commits for saved
		return
	}
	for _, h := range held {
		start := h.holder.member.Start
		linked := n.ends[start] != nil && n.ends[start].up
		active := n.lan.heard[start].state == replication.Active // a joining peer shares no slots with n yet
		if !linked || !active || h.holder.dead || h.holder.leaving || h.subject.erasing {
			continue
		}
		has, _ := n.holds(h.subject)
		stored, _ := n.region().database.holds(h.subject)
		missing := h.events.less(has.events).less(stored.events)
		if missing.len() > 0 {
			w.fail("unsaved", "%s is active during an outage, but is missing events of %s that %s holds:%s",
				n.name(), h.subject.label, h.holder.name(), h.subject.model.list(missing))
		}
	}
}
