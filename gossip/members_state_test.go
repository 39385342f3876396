package gossip

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"cartd/gossip/replication"
)

// countInformed returns how many other nodes list subject with the given state.
func countInformed(nodes []testNode, subject testNode, state replication.MemberState) (informed int) {
	hasState := func(m replication.Member) bool { return m.GossipAddr == subject.addr() && m.State == state }
	for _, n := range nodes {
		if n.addr() != subject.addr() && slices.ContainsFunc(n.Status().Members, hasState) {
			informed++
		}
	}
	return informed
}

// memberlist drops some of the updates that several nodes send at once. Here it sends none, so only the links can carry the states.
func TestStateReachesEveryPeerOverTheLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 5
		network := newMemoryNetwork()
		t.Cleanup(func() { time.Sleep(time.Minute) })
		var nodes []testNode
		var addresses []string
		for i := range size {
			n := start(t, Options{
				Network: network.host(fmt.Sprint("10.0.0.", i+1)),
				tune:    func(c *memberlist.Config) { c.GossipInterval, c.ProbeInterval, c.PushPullInterval = 0, 0, 0 },
			})
			// Options.Join skips a seed that another seed has named, and that seed learns of the new node only by gossip.
			if joined, err := n.members.list.Join(addresses); joined != i {
				t.Fatalf("joined %d of %d nodes: %v", joined, i, err)
			}
			nodes, addresses = append(nodes, n), append(addresses, n.addr())
		}
		synctest.Sleep(10 * time.Second)

		for _, state := range []replication.MemberState{replication.Active, replication.Joining, replication.Active, replication.Draining} {
			var changing sync.WaitGroup
			for _, n := range nodes {
				changing.Go(func() { n.SetState(state) })
			}
			synctest.Sleep(100 * time.Millisecond)
			for _, n := range nodes {
				if informed := countInformed(nodes, n, state); informed != size-1 {
					t.Errorf("%d of %d peers know that %s is %v", informed, size-1, n.addr(), state)
				}
			}
			changing.Wait()
		}
	})
}
