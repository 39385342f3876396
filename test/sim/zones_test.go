package sim

import (
	"slices"
	"time"

	"cartd/cart/store"
)

// oftenZones is the value of FAULT that puts the nodes in zones, and has shoppers ask for zones=2.
const oftenZones = "zones=2"

// faultsOfZones are additional faults for runs in which writes ask for zones=2.
var faultsOfZones = []fault{{"cut off a zone", 30, (*world).cutOffZone}}

// drawDurability adds the zones and regions that a write asks for to a local level. Some writes ask for no zones, so that
// others have predecessors in only one.
func (w *world) drawDurability(local store.Durability) store.Durability {
	want := local | w.drawRegionsWanted()
	if w.plan.twoZones && w.rand.IntN(3) > 0 {
		return want.InTwoZones()
	}
	return want
}

// cutOffZone temporarily separates one zone of a region from all other machines, usually during a database outage.
func (w *world) cutOffZone() {
	n := w.anyNode()
	if n == nil || w.partitioned {
		return
	}
	w.partitioned = true
	defer func() { w.partitioned = false }()
	inside := func(m *machine) bool { return m.region == n.region() && m.zone == n.machine.zone }
	for _, from := range w.machines {
		for _, to := range w.machines {
			w.network.blocked[from.number][to.number] = inside(from) != inside(to)
		}
	}
	w.count["zones cut off"]++
	w.trace("zone %s of %s is cut off", n.machine.zone, n.region().name)
	if w.rand.IntN(4) > 0 {
		w.startFault((*world).outage)
	}
	w.sleepBetween(500*time.Millisecond, 8*time.Second)
	w.network.blocked = [maxMachines][maxMachines]bool{}
	w.trace("the zone is back")
}

// inTwoZones checks that a write that n has acknowledged with zones=2 would survive the loss of n's zone, together with its
// predecessors. losses is the value of world.losses when the request arrived.
func (c *checker) inTwoZones(n *node, q *request, written extent, losses int) {
	w, s := c.world, q.subject
	holderMayBeDead := losses != w.losses() || len(w.exposed) > 0
	if !q.want.NeedsZones() || holderMayBeDead || c.awaitsResave(n.region().database, s) {
		return
	}
	w.count["writes in two zones"]++
	outside := slices.DeleteFunc(n.region().live(), func(p *node) bool { return p.machine.zone == n.machine.zone })
	missing, erasureAtRisk := c.underReplicated(s, written, 1, outside, []*database{n.region().database})
	switch {
	case written.erased && erasureAtRisk:
		w.fail("zones", "%s acknowledged the erasure of %s with zones=2, but only its own zone holds it", n.name(), s.label)
	case missing.len() > 0:
		w.fail("zones", "%s acknowledged a write to %s with zones=2, but only its own zone holds:%s", n.name(), s.label, s.model.list(missing))
	}
}
