package replication

import (
	"testing"
	"time"

	"cartd/internal/base/slots"
)

// outcome is the result of looking up a cart that is not in the local region's store.
type outcome string

const (
	cartFound   outcome = "found"
	cartAbsent  outcome = "not found"
	cartUnknown outcome = "unknown"
)

func expectFetched(t *testing.T, s *testCluster, region string, id [16]byte, want outcome) {
	t.Helper()
	for _, a := range s.in(region) {
		var got outcome
		a.Fetch(id, false, func(payloads [][]byte, complete bool) {
			switch {
			case len(payloads) > 0:
				got = cartFound
			case complete:
				got = cartAbsent
			default:
				got = cartUnknown
			}
		})
		s.run(fetchWaitRemote + 20*time.Millisecond)
		expect(t, "at "+a.name, got, want)
	}
}

// stallEU sets whether the nodes of eu report their slots as unindexed, which prevents repair with other regions.
func (s *testCluster) stallEU(stalled bool) {
	for _, a := range s.in("eu") {
		a.carts.seeded = !stalled
	}
}

// filling returns a cluster in which ap joined eu some time ago, but repair is stalled and has not delivered cart 1.
func filling(t *testing.T) *testCluster {
	s := connectedRegions(t, 3, "eu")
	s.nodes[0].change(cartID(1))
	s.stallEU(true)
	s.start("ap", 3)
	s.run(2 * settleFor)
	return s
}

func TestRegionThatIsBeingFilled(t *testing.T) {
	s := filling(t)
	expect(t, "filling", s.in("ap")[0].Filling(), []Filling{{"eu", 0}})
	expectFetched(t, s, "ap", cartID(1), cartFound)
	expectFetched(t, s, "ap", cartID(2), cartAbsent)

	s.cutRegions()
	expectFetched(t, s, "ap", cartID(1), cartUnknown)

	s.stallEU(false)
	s.linkBridges()
	s.run(5 * time.Second)
	s.expectEqual(1)
	s.destroy("eu")
	s.restart("ap")
	expectFetched(t, s, "ap", cartID(2), cartAbsent)
	for _, a := range s.live() {
		expect(t, "filling", len(a.Filling()), 0)
	}
}

func TestFillingEndsWhenItsSourceIsForgotten(t *testing.T) {
	s := filling(t)
	s.destroy("eu")
	s.restart("ap")
	expectFetched(t, s, "ap", cartID(1), cartUnknown)
	expect(t, "forgetting", s.in("ap")[0].Forget("eu"), nil)
	expectFetched(t, s, "ap", cartID(1), cartAbsent)
}

func TestRegionWithoutDatabaseNeverReportsCartMissing(t *testing.T) {
	s := filling(t)
	for _, a := range s.in("eu") {
		a.carts.broken = true
	}
	expectFetched(t, s, "ap", cartID(1), cartUnknown)
}

func TestCartThatComesLateIsKept(t *testing.T) {
	s := filling(t)
	s.latency = fetchWaitRemote
	a := s.in("ap")[0]
	a.Fetch(cartID(1), false, func(payloads [][]byte, _ bool) { expect(t, "payloads before the deadline", len(payloads), 0) })
	s.run(8 * s.latency)
	expect(t, "carts", len(a.carts.carts), 1)
}

func TestRegionThatWasNeverReachedIsNotWaitedFor(t *testing.T) {
	s := connectedRegions(t, 2, "eu")
	s.nodes[0].SetBridges(true, []Member{memberIn("us", 9)})
	s.run(2 * advertiseEvery)
	expectFetched(t, s, "eu", cartID(1), cartAbsent)
}

// After a partition, all nodes fetch from remote regions until repair has finished, not only the slots' leaders.
func TestAllNodesFetchRemotelyDuringLongRepair(t *testing.T) {
	s := connectedRegions(t, 3, "eu us")
	s.cutRegions()
	s.nodes[0].change(cartID(1))
	s.stallEU(true)
	s.linkBridges()
	s.run(2 * settleFor)
	expectFetched(t, s, "us", cartID(1), cartFound)
}

// Slots are marked as filled one by one as their carts arrive, and existing regions do not wait to be filled from an
// empty new one.
func TestFillingSlotBySlot(t *testing.T) {
	for _, opens := range []bool{false, true} {
		j := newJoinScenario(t, joinSetup{regions: "eu us", nodes: 2, rate: 2 * megabit, carts: 2000, large: 2, opens: opens})
		j.run(3 * time.Second)
		for _, a := range j.in("eu") {
			expect(t, "regions that the old region waits for", len(a.Filling()), 0)
		}
		a, steps := j.in("ap")[0], map[int]bool{}
		j.fill(time.Minute, func() {
			for _, r := range a.regions {
				steps[r.filled.len()] = true
				for _, id := range j.ids {
					if r.filled.has(slots.Of(id)) && a.carts.carts[id] == (vector{}) {
						t.Fatalf("slot %d is marked as filled from %s but is missing a cart", slots.Of(id), r.name)
					}
				}
			}
		})
		if len(steps) < 20 {
			t.Errorf("filled in %d steps, want at least 20", len(steps))
		}
	}
}

func expectCaughtUp(t *testing.T, s *testCluster, when string, want bool) {
	t.Helper()
	for _, a := range s.live() {
		expect(t, a.name+" has caught up "+when, a.CaughtUp(), want)
	}
}

func TestCaughtUpInOneRegion(t *testing.T) {
	expectCaughtUp(t, connected(t, 1), "alone", true)
	expectCaughtUp(t, connected(t, 2, expectRegions), "before it hears of other regions", false)
	s := connected(t, 2)
	expectCaughtUp(t, s, "in sync", true)
	s.down(s.nodes[0], s.nodes[1], "cut")
	expectCaughtUp(t, s, "without its peer", false)
}

func TestCaughtUpRequiresAllRemoteCarts(t *testing.T) {
	const carts = 30
	for _, cut := range []time.Duration{20 * time.Millisecond, 2 * settleFor} {
		s := connectedRegions(t, 3, "eu us", expectRegions)
		s.run(settleFor)
		expectCaughtUp(t, s, "at first", true)
		s.cutRegions()
		for n := range carts {
			s.in("us")[0].cross(cartID(n))
		}
		s.run(cut)
		expectCaughtUp(t, s, "while cut off", false)

		s.latency = 40 * time.Millisecond
		s.linkBridges()
		for _, hangs := range []bool{true, false} { // the other nodes rely on this one for the slots that it leads
			s.nonBridge().hangs = hangs
			for end := s.now.Add(settleFor + 5*time.Second); s.now.Before(end); s.run(10 * time.Millisecond) {
				for _, a := range s.in("eu") {
					if a.CaughtUp() && len(a.carts.carts) < carts {
						t.Fatalf("%s reports being caught up with only %d carts", a.name, len(a.carts.carts))
					}
				}
			}
		}
		expectCaughtUp(t, s, "after repair", true)

		s.destroy("us")
		expectCaughtUp(t, s, "with a lost region", false)
		expect(t, "forgetting", s.nonBridge().Forget("us"), nil)
		s.run(time.Second)
		expectCaughtUp(t, s, "after that region is forgotten", true)
	}
}
