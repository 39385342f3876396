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

// zonePatience is how long a write without zones=2 waits for another zone. It mirrors package resident.
const zonePatience = 270 * time.Millisecond

// keptPreference reports whether n has just acknowledged a default write without any reason to give up on the other zones.
func (w *world) keptPreference(n *node, q *request, arrived arrival) bool {
	prefers := arrived.prefersOtherZone && n.core.PrefersOtherZone()
	hasDatabase := w.plan.shared && n.service.Stalled() == nil
	reachable := hasDatabase || n.core.ReachesOtherZone()
	awaited := !arrived.abandoned && w.now-arrived.at < zonePatience
	return q.want == store.Default && prefers && reachable && awaited
}

// inTwoZones checks that a write that n has acknowledged would survive the loss of n's zone, together with its predecessors, if it
// required or preferred another zone.
func (c *checker) inTwoZones(n *node, q *request, written extent, arrived arrival) {
	w, s := c.world, q.subject
	holderMayBeDead := arrived.losses != w.losses() || len(w.exposed) > 0
	if holderMayBeDead || c.awaitsResave(n.region().database, s) {
		return
	}

	switch {
	case q.want.NeedsZones():
		w.count["writes in two zones"]++
	case w.keptPreference(n, q, arrived):
		w.count["default writes in two zones"]++
	default:
		return
	}

	outside := slices.DeleteFunc(n.region().live(), func(p *node) bool { return p.machine.zone == n.machine.zone })
	missing, erasureAtRisk := c.underReplicated(s, written, 1, outside, []*database{n.region().database})
	switch {
	case written.erased && erasureAtRisk:
		w.fail("zones", "%s acknowledged the erasure of %s with %v, but only its own zone holds it", n.name(), s.label, q.want)
	case missing.len() > 0:
		w.fail("zones", "%s acknowledged a write to %s with %v, but only its own zone holds:%s", n.name(), s.label, q.want, s.model.list(missing))
	}
}

// bootTwoZones starts three nodes, and returns one that has a peer in its zone, and the node of the other zone.
func (w *world) bootTwoZones() (author, outsider *node) {
	w.plan.large = false
	for i, m := range w.machines {
		m.zone = fmt.Sprintf("z%d", i%2)
	}
	w.bootAll()

	machines := w.regions[0].machines
	return machines[0].process, machines[1].process
}

// mustAdd adds a unit to a cart at n, and fails the run unless n acknowledges it.
func (w *world) mustAdd(n *node, s *session, want store.Durability) {
	q := &request{kind: toWrite, steps: []command{{add, w.line(), 1}}, want: want}
	s.address(q)
	if a := w.call(n, q); a.lost || a.err != nil {
		w.fail("unavailable", "%s did not acknowledge a write with %v: %v", n.name(), want, a.err)
	}
}

// TestZoneIsCutOff writes at the default level while a zone loses the other zone, and then the database too. The writes must
// reach the database while it works, and none may be refused.
func TestZoneIsCutOff(t *testing.T) {
	t.Setenv("NODES", "3")
	sum := simulateScript(t, "1", func(w *world) {
		author, _ := w.bootTwoZones()
		s := w.trackedCartAt(author.machine)
		writeFor := func(d time.Duration) {
			for end := w.now + d; w.now < end; w.sleep(d/10, nil) {
				w.mustAdd(author, s, store.Default)
			}
		}

		w.blockZone(author)
		writeFor(2 * staleLinkTime)

		db := author.region().database
		w.breakDatabase(db)
		writeFor(2 * staleLinkTime)

		w.network.blocked = [maxMachines][maxMachines]bool{}
		db.down, db.hung, db.changed = false, false, w.now
	})
	if sum["default writes in two zones"] == 0 {
		t.Error("no write preferred another zone")
	}
}

// TestZoneReturnsDuringOutage writes with zones=2 as soon as a zone is back, while some of the write's predecessors are still only
// in that zone. Repair ends this state within a few round trips, so random faults rarely reach it.
func TestZoneReturnsDuringOutage(t *testing.T) {
	t.Setenv("NODES", "3")
	simulateScript(t, "1", func(w *world) {
		w.plan.outbox = 2000
		author, outsider := w.bootTwoZones()
		r := author.region()
		s := w.trackedCartAt(author.machine)
		linked := func() bool {
			e := author.ends[outsider.member.Start]
			return e != nil && e.up
		}
		w.mustAdd(author, s, store.Database.InTwoZones())

		w.breakDatabase(r.database)
		w.blockZone(author)
		w.sleep(staleLinkTime, nil)
		for range 50 { // enough to overflow the outbox, which would otherwise deliver them first
			w.mustAdd(author, s, store.Default)
		}

		w.network.blocked = [maxMachines][maxMachines]bool{}
		for deadline := w.now + rejoinTimeout; !linked() && w.now < deadline; {
			w.sleep(w.network.latency, nil)
		}
		w.mustAdd(author, s, store.Default.InTwoZones())
		r.database.down, r.database.hung, r.database.changed = false, false, w.now
	})
}
