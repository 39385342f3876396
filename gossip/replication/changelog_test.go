package replication

import (
	"context"
	"slices"
	"testing"
	"time"

	"cartd/internal/base/slots"
)

// fakeLog is the LogCarts of an eventCarts.
type fakeLog struct {
	*eventCarts
	overdue  bool
	repaired int
	requests int  // calls to Answer
	failing  bool // Answer fails
}

func withLog(o *CoreOptions) { o.Log = &fakeLog{eventCarts: o.Carts.(*eventCarts)} }

func (a *testNode) log() *fakeLog { return a.o.Log.(*fakeLog) }

func (l *fakeLog) UnsavedDigests() *[Slots]uint64 {
	digests := new([Slots]uint64)
	for id := range l.carts {
		if !l.stored[id] {
			digests[slots.Of(id)] ^= l.version(id)
		}
	}
	return digests
}

func (l *fakeLog) UnsavedDurable(id [16]byte) [][]byte {
	payloads, _ := l.Unsaved(context.Background(), id)
	return payloads
}

func (l *fakeLog) Overdue() bool { return l.overdue }
func (l *fakeLog) Repaired()     { l.repaired++ }

func (l *fakeLog) Answer(_ context.Context, request []byte) ([]byte, error) {
	l.requests++
	if l.failing {
		return nil, errBroken
	}
	return append([]byte("re: "), request...), nil
}

// logRegions returns linked regions of three nodes whose coordinators have not pulled yet.
func logRegions(t tester, change func(*CoreOptions)) *testCluster {
	s := newTestCluster(t, 0, change)
	for i, region := range []string{"eu", "eu", "eu", "us", "us", "us"} {
		s.add(memberIn(region, uint64(i+1)))
	}
	s.syncMembers()
	s.connect()
	s.linkBridges()
	s.run(2 * settleFor)
	return s
}

func (s *testCluster) coordinator(region string) *testNode {
	s.t.Helper()
	all := slices.DeleteFunc(s.in(region), func(a *testNode) bool { return !a.Coordinates() })
	if len(all) != 1 {
		s.t.Fatalf("%s has %d coordinators", region, len(all))
	}
	return all[0]
}

// pull reports a complete pull from one region to another.
func (s *testCluster) pull(to, from string) {
	a := s.coordinator(to)
	losses, _ := a.Losses(from)
	a.Pulled(from, losses, Slots, true)
	s.run(time.Second)
}

// expectSyncedAbroad checks whether the nodes of eu are in sync with the other region.
func expectSyncedAbroad(t *testing.T, s *testCluster, when string, want bool) {
	t.Helper()
	for _, a := range s.in("eu") {
		expect(t, a.name+" is in sync "+when, a.SyncedAbroad(), want)
		expect(t, a.name+" shows that it is in sync "+when, a.Status().Regions[0].NeedSync == 0, want)
	}
}

func TestSessionsExchangeOnlyUnsavedCarts(t *testing.T) {
	const saved, unsaved = 500, 2 * maxListing
	s := connected(t, 2, withLog)
	a, b := s.nodes[0], s.nodes[1]
	s.down(a, b, "cut")
	for i, node := range s.nodes {
		node.carts.broken = true // the session must load nothing
		for n := range saved {
			node.carts.put(cartID(n), vector{1: uint64(i + 1)})
		}
		node.carts.save(saved)
		for n := range unsaved { // in one slot, a third each at one node, at the other, and at both
			if id := slots.Into(cartID(saved+n), 7); n%3 != i {
				var v vector
				v[node.start] = 1
				node.carts.put(id, v)
			}
		}
	}
	repaired := b.log().repaired
	s.up(a, b)
	s.run(3 * time.Second)
	expect(t, "synced", a.Synced() && b.Synced(), true)
	expect(t, "told to read the log", b.log().repaired > repaired, true)
	for n := range unsaved {
		if id := slots.Into(cartID(saved+n), 7); a.carts.carts[id] != b.carts.carts[id] {
			t.Fatalf("unsaved cart %d is %v and %v", n, a.carts.carts[id], b.carts.carts[id])
		}
	}
	for n := range saved {
		if a.carts.carts[cartID(n)] == b.carts.carts[cartID(n)] {
			t.Fatalf("saved cart %d was sent", n)
		}
	}
}

func TestRoutineSessionsRunOnlyForOverdueChanges(t *testing.T) {
	s := connected(t, 3, withLog)
	a := s.nodes[0]
	a.carts.put(cartID(1), vector{1: 1})
	before := a.Status().Counters.Repairs
	s.run(time.Minute)
	expect(t, "sessions while saves are on time", a.Status().Counters.Repairs, before)
	a.log().overdue = true
	s.run(3 * routineEvery)
	s.expectEqual(1)
}

func TestSurvivorsExchangeTheLastChangesOfALostNode(t *testing.T) {
	s := logRegions(t, withLog)
	lost := s.nonBridge()
	for _, a := range s.in("eu") {
		if a != lost && a.placement.lead.has(slots.Of(cartID(1))) || lost.placement.lead.has(slots.Of(cartID(1))) {
			a.carts.put(cartID(1), vector{1: 1})
		}
	}
	s.kill(lost)
	s.run(3 * time.Second)
	for _, a := range s.live() {
		expect(t, "the cart at "+a.name, a.carts.carts[cartID(1)], vector{1: 1})
	}
}

func TestOneNodeWithoutALogNeedsTheIndexEverywhere(t *testing.T) {
	s := logRegions(t, func(o *CoreOptions) {
		if o.Self.Start != 6 {
			withLog(o)
		}
	})
	for _, a := range s.nodes {
		expect(t, a.name+" uses the log", a.UsesLog(), false)
	}
	expectSyncedAbroad(t, s, "without any pull", true)

	s.kill(s.node(6))
	s.linkBridges()
	s.run(forgetAfter)
	for _, a := range s.live() {
		expect(t, a.name+" uses the log afterward", a.UsesLog(), true)
	}
	expectSyncedAbroad(t, s, "before the first pull", false)
}

func TestUnknownRegionDoesNotNeedTheIndex(t *testing.T) {
	a := newTestCluster(t, 1, withLog, func(o *CoreOptions) { o.ExpectsRegions = true }).nodes[0]
	expect(t, "uses the log at startup", a.UsesLog(), true)
	a.Recall([]RegionRecord{{Region: "us", Wire: wireChangeLog - 1}})
	expect(t, "uses the log beside a recalled old region", a.UsesLog(), false)
}

func TestRegionIsBehindUntilItsCoordinatorHasPulled(t *testing.T) {
	s := logRegions(t, withLog)
	id := slots.Into(cartID(1), Slots-1)
	for _, a := range s.in("us") {
		a.carts.put(id, vector{4: 1})
		a.carts.stored = map[[16]byte]bool{id: true}
	}
	a := s.coordinator("eu")
	a.Pulled("us", 0, 100, false)
	s.run(time.Second)
	for _, b := range s.in("eu") {
		expect(t, "slots compared according to "+b.name, b.Filling()[0].Compared, 100)
	}
	expectFetched(t, s, "eu", id, cartFound)
	s.pull("eu", "us")
	expectSyncedAbroad(t, s, "after the pull", true)
	expect(t, "caught up", a.CaughtUp(), true)
	expectFetched(t, s, "eu", id, cartAbsent)

	losses, _ := a.Losses("us")
	s.cutRegions()
	s.linkBridges()
	s.run(2 * settleFor)
	a.Pulled("us", losses, Slots, true)
	s.run(time.Second)
	expectSyncedAbroad(t, s, "after a pull that began before the partition", false)
	expect(t, "caught up after that pull", a.CaughtUp(), false)
	expectFetched(t, s, "eu", id, cartFound)
	s.pull("eu", "us")
	expectSyncedAbroad(t, s, "after the next pull", true)

	s.kill(a)
	s.linkBridges()
	s.run(2 * settleFor)
	expectSyncedAbroad(t, s, "under a new coordinator", false)
}

func TestQueries(t *testing.T) {
	s := logRegions(t, withLog)
	ask := func(region string, meanwhile func()) (response string) {
		answers := 0
		s.nonBridge().QueryRegion(region, []byte("hello"), func(b []byte, ok bool) {
			answers++
			if ok {
				response = string(b)
			}
		})
		meanwhile()
		s.run(queryTimeout + time.Second)
		expect(t, "calls of the callback", answers, 1)
		return response
	}
	nothing := func() {}
	expect(t, "response", ask("us", nothing), "re: hello")
	expect(t, "response of an unknown region", ask("ap", nothing), "")
	s.node(4).log().failing = true
	expect(t, "response of a failing node", ask("us", nothing), "")
	expect(t, "response of the next node", ask("us", nothing), "re: hello")
	expect(t, "response during a partition", ask("us", s.cutRegions), "")
}

func TestRejectedChangesAreNotVouchedFor(t *testing.T) {
	for _, full := range []int{0, 1} { // the opener, and the responder
		s := newTestCluster(t, 2, withLog)
		a, b := s.nodes[full], s.nodes[1-full]
		a.carts.reject = func([16]byte) bool { return true }
		b.carts.put(cartID(1), vector{1: 1})
		s.connect()
		s.run(5*time.Second + repairEvery/2)
		linked, _ := a.Uncovered()
		expect(t, "peers whose changes the node lacks", linked, 1)
		expect(t, "covered", b.Covered(a.start), false)
		a.carts.reject = nil
		s.run(3 * time.Second)
		s.expectEqual(1)
		expect(t, "covered afterward", b.Covered(a.start), true)
	}
}

func TestUnsavedChangeThatARegionRejectedIsSentAgain(t *testing.T) {
	s := logRegions(t, withLog)
	for _, a := range s.in("us") {
		a.carts.reject = func([16]byte) bool { return true }
	}
	s.nodes[0].cross(cartID(1))
	s.run(2 * time.Second)
	for _, a := range s.in("us") {
		a.carts.reject = nil
	}
	s.run(5 * time.Second)
	s.expectOwned(cartID(1))
}

func TestNodeWithoutItsLogDoesNotCoordinate(t *testing.T) {
	s := connected(t, 3, withLog)
	first := s.coordinator("")
	first.SetLogReadable(false)
	s.run(time.Second)
	expect(t, "the role has moved", s.coordinator("") != first, true)
	for _, a := range s.nodes {
		a.SetLogReadable(false)
	}
	s.run(time.Second)
	expect(t, "the coordinator during an outage", s.coordinator("").name, first.name)
}

// Only one node still counts an old one, which has died.
func TestNeighborsAgreeToUseTheIndex(t *testing.T) {
	s := connected(t, 2, withLog)
	a, b := s.nodes[0], s.nodes[1]
	a.SetMembers([]Member{a.self, b.self, memberOf(3)})
	s.run(3 * time.Second)
	expect(t, "either uses the log", a.UsesLog() || b.UsesLog(), false)
	expect(t, "synced", a.Synced() && b.Synced(), true)
	s.syncMembers()
	s.run(2 * forgetAfter)
	expect(t, "both use the log afterward", a.UsesLog() && b.UsesLog(), true)
}
