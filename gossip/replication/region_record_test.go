package replication

import (
	"testing"
	"time"
)

func TestRecalledRegionCountsUntilItAdvertises(t *testing.T) {
	s := connected(t, 0, expectRegions)
	s.start("eu", 1)
	a := s.nodes[0]
	expectState := func(when string, wire uint64, announcements int, complete bool) {
		t.Helper()
		s.run(time.Second)
		heard, all := a.Announcements("key")
		expect(t, "version, announcements, complete "+when, []any{a.Wire(), len(heard), all}, []any{wire, announcements, complete})
	}
	expect(t, "it waits without records", a.AwaitsRegions(), true)
	a.Recall([]RegionRecord{{Region: "us", Wire: tooOldWire}})
	expectState("of an earlier release", UnknownWire, 0, false)
	a.Recall([]RegionRecord{{"us", MaxWire, true, []Announcement{{"key", "k", "us", "b", 1}}}})
	expectState("of this release", MaxWire, 1, true)
	expect(t, "caught up", a.CaughtUp(), false)
	expect(t, "it has records of its own", a.Records() != nil, false)

	for _, m := range []Member{memberIn("us", 2), memberIn("us", 3)} {
		m.MaxWire = MaxWire
		s.add(m)
	}
	s.syncMembers()
	s.linkBridges()
	expectState("after the region is known but has sent no bulletin", MaxWire, 1, true)
	s.connect()
	expectState("after it has sent one", MaxWire, 0, true)
}

func TestForgottenRegionIsNotAwaitedAfterARestart(t *testing.T) {
	before := connectedRegions(t, 1, "eu us")
	before.destroy("us")
	before.run(2 * forgetAfter)
	eu := before.in("eu")[0]
	expect(t, "records of a lost region", len(eu.Records()), 1)
	expect(t, "forgetting", eu.Forget("us"), nil)
	expect(t, "records of a forgotten one", len(eu.Records()), 0)

	s := connected(t, 0, expectRegions)
	s.start("eu", 1)
	s.nodes[0].Recall(eu.Records())
	expect(t, "AwaitsRegions", s.nodes[0].AwaitsRegions(), false)
}

func TestRegionCounts(t *testing.T) {
	expectCounts := func(when string, a *testNode, remaining, forgotten int) {
		t.Helper()
		r, f := a.RegionCounts()
		expect(t, "remaining and forgotten "+when, [2]int{r, f}, [2]int{remaining, forgotten})
	}
	restarted := func(before *testNode) (*testCluster, *testNode) {
		s := connected(t, 0, expectRegions)
		s.start("eu", 1)
		s.nodes[0].Recall(before.Records())
		s.nodes[0].RecallForgotten(before.Forgotten())
		return s, s.nodes[0]
	}
	before := connectedRegions(t, 1, "eu us ap")
	eu := before.in("eu")[0]
	before.destroy("us")
	before.destroy("ap")
	before.run(2 * forgetAfter)
	expectCounts("while two are unreachable", eu, 3, 0)
	expect(t, "forgetting us", eu.Forget("us"), nil)
	expectCounts("after us is forgotten", eu, 2, 1)
	_, next := restarted(eu)
	expectCounts("after a restart", next, 2, 1)

	expect(t, "forgetting ap", eu.Forget("ap"), nil)
	s, next := restarted(eu)
	expectCounts("after both are forgotten", next, 1, 2)
	expect(t, "all regions", next.Regions(), 1)
	s.start("us", 1)
	s.run(time.Second)
	expectCounts("after us is back", next, 2, 1)
	expect(t, "forgotten", next.Forgotten(), []string{"ap"})
}

func TestForgettingARecalledRegionKeepsTheOthers(t *testing.T) {
	s := connected(t, 0, expectRegions)
	s.start("eu", 2)
	for _, a := range s.nodes {
		a.Recall([]RegionRecord{{Region: "ap", Wire: tooOldWire}, {"us", MaxWire, true, []Announcement{{"key", "k", "us", "b", 1}}}})
		a.RecallForgotten([]string{"sa"})
	}
	s.run(time.Second)
	expect(t, "forgetting an unknown region", s.nodes[0].Forget("af"), ErrUnknownRegion)
	expect(t, "forgetting a forgotten one", s.nodes[0].Forget("sa"), nil)
	expect(t, "forgetting a recalled one", s.nodes[0].Forget("ap"), nil)
	s.run(time.Second)
	for _, a := range s.nodes {
		heard, complete := a.Announcements("key")
		expect(t, "version, announcements, complete", []any{a.Wire(), len(heard), complete}, []any{uint64(MaxWire), 1, true})
		expect(t, "forgotten", a.Status().Forgotten, []string{"ap", "sa"})
		expect(t, "records", len(a.Records()), 1)
		expect(t, "caught up", a.CaughtUp(), false)
	}

	s.start("ap", 1)
	s.run(time.Second)
	expect(t, "forgotten after ap is back", s.nodes[1].Forgotten(), []string{"sa"})
}

func TestRegionThatRanAloneDoesNotWait(t *testing.T) {
	s := connected(t, 0, expectRegions)
	s.start("eu", 1)
	a := s.nodes[0]
	a.RecallAlone(true)
	_, complete := a.Announcements("key")
	expect(t, "waiting, complete, caught up, alone", []bool{a.AwaitsRegions(), complete, a.CaughtUp(), a.Alone()}, []bool{false, true, false, false})
	a.RecallAlone(false)
	expect(t, "waiting after a setting has changed", a.AwaitsRegions(), true)
}

func TestAlone(t *testing.T) {
	s := connected(t, 0)
	s.start("eu", 2)
	s.run(time.Second)
	a, b := s.nodes[0], s.nodes[1]
	expect(t, "at first", a.Alone(), true)

	b.o.ExpectsRegions = true
	s.run(2 * advertiseEvery)
	expect(t, "while a peer expects a region", a.Alone(), false)
	b.o.ExpectsRegions = false
	s.run(2 * advertiseEvery)
	expect(t, "when none does", a.Alone(), true)

	s.start("us", 1)
	s.run(time.Second)
	expect(t, "after it has met a region", b.Alone(), false)
}

func TestLostRegionIsRecalledBesideAReachableOne(t *testing.T) {
	records := []RegionRecord{{"ap", tooOldWire, true, []Announcement{{"key", "k", "ap", "a", 1}}}, {Region: "us", Wire: MaxWire}}
	restart := func(options ...func(*CoreOptions)) (*testCluster, *testNode) {
		s := connected(t, 0, options...)
		s.start("eu", 1)
		eu := s.nodes[0]
		eu.Recall(records)
		s.start("us", 1)
		s.run(3 * settleFor)
		records = eu.Records()
		expect(t, "number of records", len(records), 2)
		return s, eu
	}
	expectState := func(when string, a *testNode, recalled []string, wire uint64, announcements, regions int, complete bool) {
		t.Helper()
		heard, _ := a.Announcements("key")
		expect(t, "recalled "+when, a.Recalled(), recalled)
		expect(t, "version, announcements, regions "+when, []any{a.Wire(), len(heard), a.Regions()}, []any{wire, announcements, regions})
		expect(t, "caught up, reaches all "+when, []bool{a.CaughtUp(), a.ReachesAll()}, []bool{complete, complete})
	}

	_, eu := restart(expectRegions)
	expectState("after a restart", eu, []string{"ap"}, UnknownWire, 1, 3, false)
	_, eu = restart()
	expectState("while no region is expected", eu, nil, MaxWire, 0, 2, true)

	s, eu := restart(expectRegions)
	expect(t, "forgetting", eu.Forget("ap"), nil)
	s.run(time.Second)
	expectState("after forgetting", eu, nil, MaxWire, 0, 2, true)
	expect(t, "records after forgetting", len(eu.Records()), 1)
	expect(t, "forgotten in the other region", s.in("us")[0].Forgotten(), []string{"ap"})
}
