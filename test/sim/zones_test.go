package sim

import (
	"fmt"
	"slices"
	"testing"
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
	w.blockZone(n)
	if w.rand.IntN(4) > 0 {
		w.startFault((*world).outage)
	}
	w.sleepBetween(500*time.Millisecond, 8*time.Second)
	w.network.blocked = [maxMachines][maxMachines]bool{}
	w.trace("the zone is back")
}

// blockZone blocks the traffic between n's zone and all other machines.
func (w *world) blockZone(n *node) {
	inside := func(m *machine) bool { return m.region == n.region() && m.zone == n.machine.zone }
	for _, from := range w.machines {
		for _, to := range w.machines {
			w.network.blocked[from.number][to.number] = inside(from) != inside(to)
		}
	}
	w.count["zones cut off"]++
	w.trace("zone %s of %s is cut off", n.machine.zone, n.region().name)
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

// TestZoneReturnsDuringOutage writes with zones=2 as soon as a zone is back, while some of the write's predecessors are still only
// in that zone. Repair ends this state within a few round trips, so random faults rarely reach it.
func TestZoneReturnsDuringOutage(t *testing.T) {
	t.Setenv("NODES", "3")
	simulateScript(t, "1", func(w *world) {
		w.plan.outbox = 2000
		w.plan.large = false
		for i, m := range w.machines {
			m.zone = fmt.Sprintf("z%d", i%2) // the author needs a peer in its zone to accept a write during the cut
		}
		w.bootAll()
		r := w.regions[0]
		author, outsider := r.machines[0].process, r.machines[1].process
		s := w.trackedCartAt(author.machine)
		write := func(want store.Durability) {
			q := &request{kind: toWrite, steps: []command{{add, w.line(), 1}}, want: want}
			s.address(q)
			if a := w.call(author, q); a.lost || a.err != nil {
				w.fail("unavailable", "%s did not acknowledge a write with %v: %v", author.name(), want, a.err)
			}
		}
		linked := func() bool {
			e := author.ends[outsider.member.Start]
			return e != nil && e.up
		}
		write(store.Database.InTwoZones())

		w.breakDatabase(r.database)
		w.blockZone(author)
		w.sleep(staleLinkTime, nil)
		for range 50 { // enough to overflow the outbox, which would otherwise deliver them first
			write(store.Default)
		}

		w.network.blocked = [maxMachines][maxMachines]bool{}
		for deadline := w.now + rejoinTimeout; !linked() && w.now < deadline; {
			w.sleep(w.network.latency, nil)
		}
		write(store.Default.InTwoZones())
		r.database.down, r.database.hung, r.database.changed = false, false, w.now
	})
}
