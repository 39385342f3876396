package sim

import (
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// oftenConfirm is the value of FAULT that has shoppers ask for regions=N in every run with several regions.
const oftenConfirm = "regions=2"

// confirmation is a write that was acknowledged as held by several regions.
type confirmation struct {
	extent  extent // the write and all its causal predecessors
	regions int
}

// drawRegionsWanted returns the regions that a write asks for: none, two or all.
func (w *world) drawRegionsWanted() store.Durability {
	if !w.plan.confirms {
		return store.Default
	}
	return []store.Durability{store.Default, store.InRegions(2), store.InRegions(2), store.AllRegions}[w.rand.IntN(4)]
}

// losses counts the faults that can take the only copy of a write from a region. A receipt comes from one process, so
// regions=2 does not cover them.
func (w *world) losses() int { return w.count["crashes"] + w.count["databases wiped"] }

// written returns the events that the durability of a response applies to. A new write returns the state that it led to. A
// replay may return a later state, so only its own event counts, and only if no other node has executed it too.
func (q *request) written(state *rules.State) (e extent) {
	m := &q.subject.model
	if q.made.Seq > 0 {
		e.events, _ = m.eventsOf(nil, state.VV)
		return e
	}
	for i, event := range m.events {
		if q.key != "" && event.operation == q.operation(0) && state.VV.Has(event.dot) {
			e.events = e.events.with(i)
		}
	}
	if e.events.len() > 1 {
		return extent{}
	}
	return e
}

// arrival describes the moment at which a request arrived at a node.
type arrival struct {
	at               time.Duration
	losses           int // the value of world.losses
	prefersOtherZone bool
	abandoned        bool // the caller has gone, and so never sees the response
}

// confirmed checks a write that was acknowledged.
func (c *checker) confirmed(n *node, q *request, written extent, reached store.Reached, arrived arrival) {
	w, s := c.world, q.subject
	c.inTwoZones(n, q, written, arrived)
	if q.want.Regions() == 0 {
		return
	}
	if reached.Regions < max(1, q.want.Regions()) {
		w.fail("regions", "%s acknowledged %v for a write that asked for %v", n.name(), reached, q.want)
	}
	if reached.Regions < 2 || arrived.losses != w.losses() {
		return
	}
	w.count["writes confirmed by regions"]++
	s.confirmed = append(s.confirmed, confirmation{written, reached.Regions})
	c.stillConfirmed(s)
}

// stillConfirmed checks that enough regions could each restore the confirmed writes of a cart if all others were destroyed.
func (c *checker) stillConfirmed(s *trackedCart) {
	if len(s.confirmed) == 0 {
		return
	}
	copies := c.copies(s)
	for _, k := range s.confirmed {
		if n := k.heldIn(copies); n < k.regions {
			c.world.fail("regions", "a write to %s was acknowledged with regions=%d, but only %d regions hold it and its base", s.label, k.regions, n)
			return
		}
	}
}

// excuseLosses lowers each confirmation to the copies that a fault has just left.
func (c *checker) excuseLosses() {
	for _, s := range c.subjects {
		if len(s.confirmed) == 0 {
			continue
		}
		copies := c.copies(s)
		for i, k := range s.confirmed {
			s.confirmed[i].regions = min(k.regions, k.heldIn(copies))
		}
	}
}

// copies returns each region's events of a cart, from its database and its processes combined.
func (c *checker) copies(s *trackedCart) []extent {
	copies := make([]extent, len(c.world.regions))
	for i, r := range c.world.regions {
		copies[i], _ = r.database.holds(s) // other checkers report unknown events
	}
	for _, n := range c.world.live() {
		e, _ := n.holds(s)
		copies[n.region().number].join(e)
	}
	for _, d := range c.lostCommits {
		for i, r := range c.world.regions {
			if d.retained && d.subject == s && d.database == r.database {
				copies[i].join(d.extent)
			}
		}
	}
	return copies
}

// heldIn returns how many of the copies contain the write.
func (k confirmation) heldIn(copies []extent) (n int) {
	for _, e := range copies {
		if e.covers(k.extent) {
			n++
		}
	}
	return n
}
