package cart

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// fullyReplicatedClusters lists cluster configurations in which every node owns every cart.
var fullyReplicatedClusters = []struct {
	name            string
	nodes, tolerate int
	shared, away    bool // whether there is a shared database, and whether it is unreachable
}{
	{"two nodes, local stores", 2, 1, false, false},
	{"three nodes, local stores", 3, 1, false, false},
	{"three nodes, local stores, tolerate 2", 3, 2, false, false},
	{"two nodes, shared database", 2, 1, true, false},
	{"two nodes, database outage", 2, 1, true, true},
	{"three nodes, database outage", 3, 1, true, true},
	{"three nodes, database outage, tolerate 2", 3, 2, true, true},
}

// readableIn is how soon after a node's death the survivors must serve its acknowledged writes.
const readableIn = 2 * time.Second

// wantReadable checks that every live node shows at least want[k] units of A in the cart of clients[k].
func (g *testCluster) wantReadable(clients []*client, want []int64) {
	g.t.Helper()
	for k, c := range clients {
		for _, n := range g.liveNodes() {
			state, err := n.s.Read(g.t.Context(), c.id, c.access(), nil)
			if err != nil {
				g.t.Errorf("cart %d at node %d: %v", k, n.start, err)
			} else if got := quantityOf(state, "A"); got < want[k] {
				g.t.Errorf("cart %d at node %d has %d units, %d were acknowledged", k, n.start, got, want[k])
			}
		}
	}
}

// A node dies immediately after acknowledging its writes. The survivors serve them without needing a further write or
// an earlier read.
func TestCartsOfADeadNode(t *testing.T) {
	for _, o := range fullyReplicatedClusters {
		for _, resident := range []bool{false, true} {
			t.Run(fmt.Sprint(o.name, ", in memory ", resident), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					g := newTestCluster(t, rand.Uint64(), Options{Tolerate: o.tolerate})
					if o.shared {
						g.store = newFakeStore()
					}
					defer g.stop()
					g.fixedDelay = true
					for range o.nodes {
						g.join()
					}
					time.Sleep(time.Second)
					if o.away {
						g.store.failCommits(store.ErrUnavailable)
						g.store.hookLoad(func(context.Context, rules.ID) error { return errors.New("the database is away") })
						defer g.store.failCommits(nil)
					}
					var clients []*client
					var want []int64
					for range 20 {
						c := create(t, g.nodes[0].s)
						if resident {
							time.Sleep(100 * time.Millisecond)
							c.at(g.nodes[1].s).read()
						}
						clients, want = append(clients, c), append(want, 3)
					}
					var writing sync.WaitGroup
					for _, c := range clients {
						writing.Go(func() { c.do(addN("A", 1)); c.do(addN("A", 2)) })
					}
					writing.Wait()
					g.kill(g.nodes[0])
					time.Sleep(readableIn / 2)
					g.repairAll() // the dead node's last watermark may have reached only one peer
					time.Sleep(readableIn / 2)
					g.wantReadable(clients, want)
				})
			})
		}
	}
}

// All nodes of a cluster with local stores die, and restart one by one. They serve nothing until there is a write
// quorum, because a stored write may have failed. From then on they serve all acknowledged writes, even if one of them
// dies again.
func TestClusterRestart(t *testing.T) {
	for _, o := range fullyReplicatedClusters {
		if o.shared {
			continue
		}
		for _, asked := range []bool{false, true} { // whether carts are read before there is a quorum
			t.Run(fmt.Sprint(o.name, ", early reads ", asked), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					g := newTestCluster(t, rand.Uint64(), Options{Tolerate: o.tolerate})
					defer g.stop()
					g.fixedDelay = true
					for range o.nodes {
						g.join()
					}
					time.Sleep(time.Second)
					var clients []*client
					var want []int64
					for i := range 20 {
						c := create(t, g.nodes[i%o.nodes].s)
						c.do(addN("A", 2))
						clients, want = append(clients, c), append(want, 2)
					}
					time.Sleep(time.Second)
					before := g.liveNodes()
					for _, n := range before {
						g.kill(n)
					}
					for i, n := range before[:o.tolerate+1] {
						again := g.joinWith(n.store.fakeStore)
						time.Sleep(time.Second)
						for _, c := range clients {
							if _, err := again.s.Read(t.Context(), c.id, c.access(), nil); asked && i < o.tolerate && err == nil {
								t.Fatalf("%d of %d nodes serve a write that may have failed", i+1, o.nodes)
							}
							if !asked {
								break
							}
						}
					}
					g.repairAll()
					time.Sleep(readableIn)
					g.wantReadable(clients, want)
					g.kill(g.liveNodes()[0])
					time.Sleep(readableIn)
					g.wantReadable(clients, want)
				})
			})
		}
	}
}

// A local write that no peer acknowledged stays hidden after the peers are gone. It does not hide other nodes' safe
// writes to the same cart.
func TestFailedWriteHidesNoLaterWrite(t *testing.T) {
	for _, shared := range []bool{false, true} {
		t.Run(fmt.Sprint("shared ", shared), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, peers := newFakeStore(), newFakeReplicator()
				s := start(t, Options{Store: db, Shared: shared, Replicator: peers})
				x := newPeerCart(t, time.Now(), 3)
				db.put(x.id, x.states[1])
				c := x.client(t, s)
				c.want("A=1")
				if shared {
					db.failCommits(store.ErrUnavailable)
					defer db.failCommits(nil)
				}
				write := c.begin("", addN("B", 1))
				time.Sleep(time.Millisecond)
				if held, _ := s.Deliver(9, x.id, payload(x.deltas[2])); !held {
					t.Fatal("the peer's change is not held")
				}
				peers.setPeers(0)
				s.Lost(9)
				time.Sleep(readableIn)
				wantReason(t, (<-write).err, rules.NotDurable)
				c.want("A=2")
				if held, _ := s.Deliver(9, x.id, payload(x.deltas[3])); !held {
					t.Fatal("the peer's later change is not held")
				}
				c.want("A=3")

				peers.setPeers(1)
				peers.acknowledge(0)
				c.want("A=3 B=1")
				if r := s.shard(c.id).get(c.id); r.durable != r.latest {
					t.Error("a safe change is still hidden")
				}
			})
		})
	}
}
