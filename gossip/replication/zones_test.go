package replication

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// inZones returns a region with one node for each of the zones.
func inZones(t *testing.T, zones ...string) *testCluster {
	s := newTestCluster(t, 0)
	for i, zone := range zones {
		m := memberOf(uint64(i + 1))
		m.Zone = zone
		s.add(m)
	}
	s.connect()
	return s
}

func TestOnlyAnotherNamedZoneCounts(t *testing.T) {
	s := inZones(t, "a", "a", "", "b")
	a := s.node(1)
	for holder, want := range map[uint64]bool{1: false, 2: false, 3: false, 4: true, 99: false} {
		expect(t, "HoldsInOtherZone", a.HoldsInOtherZone(holder), want)
	}
	expect(t, "a node without a zone reaches another", s.node(3).ReachesOtherZone(), false)

	var holders []uint64
	a.SendToOtherZone(cartID(1), eventDelta(1, 1), func(holder uint64) { holders = append(holders, holder) })
	s.run(time.Second)
	if !slices.Equal(holders, []uint64{4}) {
		t.Errorf("got holders %v, want 4", holders)
	}

	s.setState(s.node(4), Draining)
	s.run(time.Second)
	expect(t, "a draining zone counts", a.ReachesOtherZone(), false)
}

func TestLostZones(t *testing.T) {
	s := inZones(t, "a", "a", "early", "drained", "b", "c")
	a := s.node(1)
	s.kill(s.node(3))
	s.run(time.Minute)
	since := a.o.Now()
	s.setState(s.node(4), Draining)
	s.run(time.Second)
	s.kill(s.node(4))
	s.kill(s.node(5))
	s.run(5 * time.Second)
	expect(t, "lost zones while one is linked", len(a.LostZones(since)), 0)

	s.kill(s.node(6))
	s.run(2 * forgetAfter)
	expect(t, "lost zones", strings.Join(a.LostZones(since), " "), "b c")
}

func TestPrefersOtherZone(t *testing.T) {
	for name, test := range map[string]struct {
		zones []string // the first is that of the node under test
		want  bool
	}{
		"no zones":                  {[]string{"", "", ""}, false},
		"one zone":                  {[]string{"a", "a", "a"}, false},
		"alone in its zone":         {[]string{"a", "b", "b"}, false},
		"only this node has a zone": {[]string{"a", "", ""}, false},
		"this node has no zone":     {[]string{"", "a", "b"}, false},
		"a peer in its zone":        {[]string{"a", "a", "b"}, true},
		"a peer without a zone":     {[]string{"a", "", "b"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			expect(t, "PrefersOtherZone", inZones(t, test.zones...).node(1).PrefersOtherZone(), test.want)
		})
	}
}

func TestDrainedZoneIsNotPreferred(t *testing.T) {
	s := inZones(t, "a", "a", "b")
	s.setState(s.node(3), Draining)
	s.run(time.Second)
	expect(t, "while it drains", s.node(1).PrefersOtherZone(), false)

	s.kill(s.node(3))
	s.run(time.Second)
	expect(t, "once it has stopped", s.node(1).PrefersOtherZone(), false)
}

func TestPreferenceForLostZoneExpires(t *testing.T) {
	s := inZones(t, "a", "a", "b")
	a := s.node(1)
	since := a.o.Now()
	s.kill(s.node(3))
	s.run(2 * forgetAfter)
	expect(t, "after its nodes are forgotten", a.PrefersOtherZone(), true)

	s.now = s.now.Add(lostZoneCountsFor)
	a.Tick()
	expect(t, "after lostZoneCountsFor", a.PrefersOtherZone(), false)
	expect(t, "lost zones, which readiness depends on", a.LostZones(since), []string{"b"})
}
