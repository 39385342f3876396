package gossip

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/gossip/replication"
)

func conflictOf(n testNode) string {
	region, _ := n.RegionConflict()
	return region
}

// A region is renamed one node at a time. After each step, only one of the two groups may serve.
func TestRegionIsRenamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // memberlist does not wait for probes in flight
		network := newMemoryNetwork()
		seeds := []string{"10.0.0.1:7946", "10.0.0.2:7946", "10.0.0.3:7946"}
		nodes := make([]testNode, len(seeds))
		startAt := func(i int, region string, state replication.MemberState) {
			nodes[i] = start(t, Options{Network: network.host(seeds[i][:8]), Member: replication.Member{Region: region, State: state}, Join: seeds})
		}
		for i := range nodes {
			startAt(i, "local", replication.Active)
		}
		synctest.Sleep(convergeTime)
		for i, want := range [][]string{{"local", "", ""}, {"", "", "eu"}, {"", "", ""}} {
			_ = nodes[i].Stop(t.Context())
			startAt(i, "eu", replication.Joining)
			synctest.Sleep(time.Second)
			if i == 0 {
				expect(t, "conflict before the node would become active", conflictOf(nodes[0]), "local")
			}
			synctest.Sleep(3 * rivalFor)
			expect(t, "conflicts", []string{conflictOf(nodes[0]), conflictOf(nodes[1]), conflictOf(nodes[2])}, want)
		}
	})
}

func TestRegionConflictEndsWithTheRival(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) })
		network := newMemoryNetwork()
		first := start(t, Options{Network: network.host("10.0.0.1"), Member: replication.Member{Region: "local", State: replication.Active}})
		second := start(t, Options{
			Network: network.host("10.0.0.2"), Member: replication.Member{Region: "eu", State: replication.Joining}, Join: []string{"10.0.0.1:7946"},
		})
		synctest.Sleep(time.Second)
		expect(t, "conflicts", []string{conflictOf(first), conflictOf(second)}, []string{"", "local"})
		_ = first.Close()
		synctest.Sleep(rivalFor + time.Second)
		expect(t, "conflict after the rival has gone", conflictOf(second), "")
	})
}

func TestWhichGroupYields(t *testing.T) {
	var all []group
	for i := range 16 {
		all = append(all, group{size: 1 + i/4, active: i&1 != 0, wan: i&2 != 0})
	}
	for _, a := range all {
		for _, b := range all {
			if a.yieldsTo(b) && (b.yieldsTo(a) || a.active && a.size > 1) {
				t.Errorf("%+v yields to %+v, although it is a working region or the other yields too", a, b)
			}
		}
	}
	serving := group{size: 5, active: true, wan: true}
	expect(t, "a real region that starts yields", group{size: 2, wan: true}.yieldsTo(serving), false)
	expect(t, "a node with a misspelled region yields", group{size: 1, wan: true}.yieldsTo(serving), true)
}
