package sim

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"

	"cartd/cart/rules"
	"cartd/gossip/replication"
	"cartd/internal/base/slots"
)

// slotSet is a set of slots.
type slotSet = [replication.Slots / 64]uint64

func has(s *slotSet, slot int) bool { return s[slot/64]>>(slot%64)&1 != 0 }

// gained returns the number of slots that are in now but not in before.
func gained(before, now *slotSet) (n int) {
	for i := range now {
		n += bits.OnesCount64(now[i] &^ before[i])
	}
	return n
}

// keep records the slots that the Core has passed to Keep, and counts the changes.
func (n *node) keep(own, held slotSet) {
	w := n.world
	if n.dead {
		return
	}
	var none slotSet
	more, fewer := gained(&n.own, &own), gained(&own, &n.own)
	pinned, released := gained(&n.held, &held), gained(&held, &n.held)
	w.trace("%s owns %d slots, %d more and %d fewer, and holds %d, %d more and %d fewer",
		n.name(), gained(&none, &own), more, fewer, gained(&none, &held), pinned, released)
	if n.placed {
		w.count["moved"] += more
	}
	w.count["held"] += pinned
	w.count["released"] += released
	if own != n.own {
		w.ownershipChanges++
	}
	n.own, n.held, n.placed = own, held, true
}

// owners returns the region's processes that consider themselves owners of a cart.
func (r *region) owners(id rules.ID) []*node {
	return slices.DeleteFunc(r.live(), func(n *node) bool { return !n.owns(id) })
}

// owns reports whether the process considers itself an owner of a cart.
func (n *node) owns(id rules.ID) bool { return has(&n.own, slots.Of(id)) }

// misplaced describes a slot whose owners, ranks or zones are inconsistent in some region, or returns "" if there is
// none.
func (c *checker) misplaced() (reason string) {
	for _, r := range c.world.regions {
		reason = cmp.Or(reason, r.misplaced())
	}
	return reason
}

func (r *region) misplaced() string {
	live := r.live()
	if len(live) == 0 {
		return ""
	}
	owners, places := min(live[0].world.plan.replicas, len(live)), 0
	for _, n := range live {
		places += gained(&slotSet{}, &n.own)
	}
	if places != owners*replication.Slots {
		return fmt.Sprintf("%d slots have the wrong total number of owners: %d", replication.Slots, places)
	}
	spread := 0
	if live[0].machine.zone != "" {
		spread = min(owners, zonesOf(live))
	}
	for slot := range replication.Slots {
		ranked := make([]*node, owners)
		for _, n := range live {
			rank := n.core.Rank(rules.ID{byte(slot >> 4), byte(slot << 4)})
			switch own := has(&n.own, slot); {
			case own != (rank < owners):
				return fmt.Sprintf("slot %d: %s has rank %d with %d owners, which contradicts the slots that it keeps", slot, n.name(), rank, owners)
			case own && ranked[rank] != nil:
				return fmt.Sprintf("slot %d: %s and %s both have rank %d", slot, ranked[rank].name(), n.name(), rank)
			case own:
				ranked[rank] = n
			}
		}
		if spread > 0 && zonesOf(ranked[:owners]) < spread {
			return fmt.Sprintf("slot %d: its owners are in fewer than %d zones", slot, spread)
		}
	}
	return ""
}

// zonesOf returns the number of distinct zones among the nodes.
func zonesOf(nodes []*node) (zones int) {
	for i, n := range nodes {
		if !slices.ContainsFunc(nodes[:i], func(p *node) bool { return p.machine.zone == n.machine.zone }) {
			zones++
		}
	}
	return zones
}

// leftOver describes a node that still has data in a slot that it does not own, or returns "" if there is none.
func (c *checker) leftOver() string {
	for _, n := range c.world.live() {
		if held := gained(&slotSet{}, &n.held); held > 0 {
			return fmt.Sprintf("%s still has %d slots in handover", n.name(), held)
		}
		for _, s := range c.subjects {
			if memory := n.memory(s.id); !n.owns(s.id) && (memory.resident || len(memory.fragments) > 0) {
				return fmt.Sprintf("%s keeps %s, which it does not own", n.name(), s.label)
			}
		}
		for slot, digest := range n.service.Digests() {
			if digest != 0 && !has(&n.own, slot) {
				return fmt.Sprintf("%s still indexes carts of slot %d, which it does not own", n.name(), slot)
			}
		}
	}
	return ""
}

// misrouted describes a node that would forward a request to a node other than the cart's first active owner, or
// returns "" if there is none.
func (c *checker) misrouted() (reason string) {
	for _, s := range c.subjects {
		for _, n := range c.world.live() {
			n.core.Forward(s.id, func(owner replication.Member) bool {
				if p := c.world.processAt(owner.LinkAddr); p == nil || p != n.firstActiveOwner(s.id) {
					reason = fmt.Sprintf("%s wrongly considers %s the first owner of %s", n.name(), owner.Name, s.label)
				}
				return true
			})
		}
	}
	return reason
}

// firstActiveOwner returns the best-ranked owner of a cart that this process does not believe to be joining, or nil.
// Owners that last told it that they cannot read the database rank behind the others.
func (n *node) firstActiveOwner(id rules.ID) (first *node) {
	unreadable := make(map[uint64]bool)
	n.core.EachAnnouncement("cartd log unreadable", func(p replication.Member, _ bool, _ string) { unreadable[p.Start] = true })
	precedes := func(a, b *node) bool {
		if unreadable[a.member.Start] != unreadable[b.member.Start] {
			return unreadable[b.member.Start]
		}
		return a.core.Rank(id) < b.core.Rank(id)
	}
	for _, p := range n.region().owners(id) {
		if n.lan.heard[p.member.Start].state != replication.Joining && (first == nil || precedes(p, first)) {
			first = p
		}
	}
	return first
}
