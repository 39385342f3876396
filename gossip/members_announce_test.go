package gossip

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"cartd/gossip/replication"
)

// A node announces a state change repeatedly, because memberlist may lose more than one announcement.
func TestStateIsAnnouncedRepeatedly(t *testing.T) {
	for name, partition := range map[string]time.Duration{
		"the first is lost":      0,
		"the first two are lost": reannounceAfter + 900*time.Millisecond,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testLostAnnouncements(t, partition) })
		})
	}
}

// testLostAnnouncements changes the state of a node that is cut off until partition has passed and SetState has returned.
func testLostAnnouncements(t *testing.T, partition time.Duration) {
	network := newMemoryNetwork()
	t.Cleanup(func() { time.Sleep(time.Minute) })
	var nodes []testNode
	for _, ip := range hosts {
		nodes = append(nodes, start(t, Options{
			Network: network.host(ip), Join: []string{hosts[0] + ":7946"},
			// Disable the other ways in which the state could spread.
			tune: func(c *memberlist.Config) { c.ProbeInterval, c.PushPullInterval = time.Hour, time.Hour },
		}))
	}
	synctest.Sleep(5 * time.Second)
	healAt := time.Now().Add(partition)
	network.cut(hosts[:1], hosts[1:])
	nodes[0].SetState(replication.Draining)
	synctest.Sleep(time.Until(healAt))
	network.heal(hosts[:1], hosts[1:])
	know := func() (n int) {
		for _, other := range nodes[1:] {
			for _, m := range other.Status().Members {
				if m.GossipAddr == nodes[0].addr() && m.State == replication.Draining {
					n++
				}
			}
		}
		return n
	}
	if know() > 0 {
		t.Fatal("an announcement got through the partition")
	}
	synctest.Sleep(reannounceAfter + 2*time.Second)
	if n := know(); n != 2 {
		t.Errorf("%d peers know the new state, want 2", n)
	}
}
