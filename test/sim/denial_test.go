package sim

import (
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/gossip/replication"
)

// longestLoad is how long before a request the load that it joins may have begun.
const longestLoad = 2 * time.Second

// route identifies a region that asks for a cart, and the region that has it. They may be the same.
type route struct{ from, to *region }

// noteReachableCopies records since when each region could have got each cart from each other region, and from its own database.
func (c *checker) noteReachableCopies() {
	w := c.world
	for _, to := range w.regions {
		for _, from := range w.regions {
			path := route{from, to}
			open := w.plan.shared && w.isOpen(path)
			for _, s := range c.subjects {
				_, noted := s.reachableSince[path]
				switch {
				case !open || !path.provides(s):
					delete(s.reachableSince, path)
				case !noted:
					s.reachableSince[path] = w.now
				}
			}
		}
	}
}

// isOpen reports whether requests along a route get a timely and correct response. Other regions may be in any state.
func (w *world) isOpen(path route) bool {
	d := path.to.database
	if d.staleRate > 0 || d.latency > 10*time.Millisecond {
		return false
	}
	if path.from == path.to {
		return true
	}
	severed := w.network.severed[path.from.number][path.to.number] || w.network.severed[path.to.number][path.from.number]
	degraded := w.partitioned || w.network.lose > 0 || w.network.rate > 0
	if severed || degraded || !path.from.complete() || !path.to.complete() {
		return false
	}
	nodes := slices.Concat(path.from.live(), path.to.live())
	inTransition := func(n *node) bool { return n.leaving || !n.isSettled() }
	lacksRoute := func(n *node) bool { return !n.hasRouteTo(path.to) }
	return w.linkedAmong(nodes) && !slices.ContainsFunc(nodes, inTransition) && !slices.ContainsFunc(path.from.live(), lacksRoute)
}

func (n *node) hasRouteTo(r *region) bool {
	return slices.ContainsFunc(n.core.Status().Regions, func(s replication.RegionStatus) bool {
		return s.Region == r.name && s.Reachable && s.Processes == len(r.live())
	})
}

// provides reports whether the route's end has a cart in a working database or, for another region, in the memory of all its owners.
func (path route) provides(s *trackedCart) bool {
	d := path.to.database
	if !d.down && !d.hung && d.last(s.id).state != nil {
		return true
	}
	owners := path.to.owners(s.id)
	lacksCart := func(n *node) bool { return n.memory(s.id).durable == nil }
	return path.from != path.to && len(owners) > 0 && !slices.ContainsFunc(owners, lacksCart)
}

// checkDenial checks a not-found error that n has returned for the request q, which arrived at began.
func (c *checker) checkDenial(n *node, q *request, began time.Duration) {
	w, s := c.world, q.subject
	if s == nil || s.erasing || len(s.acked) == 0 {
		return
	}
	w.count["denials"]++
	before := began - longestLoad
	if d := n.store.database; (d.down || d.hung) && d.changed < before {
		w.fail("denied", "%s returned not found for %s without reading %s", n.name(), s.label, d.name)
	}
	for _, to := range w.regions {
		since, reachable := s.reachableSince[route{n.region(), to}]
		mustAsk := to == n.region() || q.byToken
		if mustAsk && reachable && since < before {
			w.fail("denied", "%s returned not found for %s, which it could get from %s", n.name(), s.label, to.name)
		}
	}
}

// oftenCutPair is the value of FAULT that makes every run with three regions end with a partial partition.
const oftenCutPair = "cut a pair"

// settlingTime is how long after a possible loss a region asks the others for every missing cart. It mirrors package replication.
const settlingTime = 10 * time.Second

// lastCut takes a cart across a partial partition after all other faults. Among them, regions usually ask each other anyway.
func (w *world) lastCut() {
	w.sleep(settlingTime, nil)
	w.severed = true
	from, to := w.severPair()
	w.sleep(time.Duration(w.rand.Int64N(int64(2*staleLinkTime))), nil)
	if w.travel(from, to) {
		w.count["carts found across a cut"]++
	}
	w.network.severed = [maxRegions][maxRegions]bool{}
	w.severed = false
	w.converge()
}

// cutPair temporarily separates two of three regions, which both still reach the third. Shoppers take new carts across the cut.
func (w *world) cutPair() {
	if len(w.regions) < 3 || w.severed {
		return
	}
	w.severed = true
	defer func() { w.severed = false }()
	from, to := w.severPair()
	healed := false
	for range 2 {
		w.startFault(func(*world) {
			w.sleepBetween(0, 8*time.Second)
			mayTravel := !healed && !isClosed(w.healing) && w.customers == nil
			if mayTravel && w.travel(from, to) && !healed {
				w.count["carts found across a cut"]++
			}
		})
	}
	w.sleepBetween(time.Second, 20*time.Second)
	healed = true
	w.network.severed = [maxRegions][maxRegions]bool{}
	w.trace("the regions reach each other")
}

// severPair blocks the traffic between two random regions, and returns them.
func (w *world) severPair() (a, b *region) {
	order := w.rand.Perm(len(w.regions))
	a, b = w.regions[order[0]], w.regions[order[1]]
	w.network.severed[a.number][b.number] = true
	w.network.severed[b.number][a.number] = true
	w.count["partial partitions"]++
	w.trace("%s and %s do not reach each other", a.name, b.name)
	return a, b
}

// travel creates a cart in one region, and reports whether a read with its token then finds it in another.
func (w *world) travel(from, to *region) (found bool) {
	s := &session{world: w, name: "traveler", home: from.machines[0], byToken: true}
	s.create()
	if s.subject == nil {
		return false
	}
	w.sleep(time.Duration(w.rand.Int64N(int64(2*longestLoad))), nil)
	q := &request{kind: toRead}
	s.address(q)
	a := w.call(to.machines[0].process, q)
	return !a.lost && a.err == nil
}

// isDenial reports whether a client would discard its cart after err.
func isDenial(err error) bool { return reasonOf(err) == rules.NotFound }
