package cart

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil"
)

// Clients send random commands to random nodes while links are cut, messages are delayed and lost, the database has
// outages, and one node dies. Every acknowledged add must count exactly once, clients must read their own writes, and
// all nodes must converge.
func TestClusterUnderFaults(t *testing.T) {
	seed := testutil.Seed(t)
	for _, o := range []struct {
		name   string
		shared bool
		moving bool // slots are lost and gained
		Options
	}{
		{"tolerate 1", true, false, Options{Tolerate: 1}},
		{"little memory", true, false, Options{Tolerate: 1, Memory: 30_000}},
		{"tolerate 2", true, false, Options{Tolerate: 2}},
		{"slots move", true, true, Options{Tolerate: 1}},
		{"slots move, tolerate 2", true, true, Options{Tolerate: 2}},
		{"local stores", false, false, Options{Tolerate: 1}},
		{"local stores, tolerate 2", false, false, Options{Tolerate: 2}},
		{"local stores, slots move", false, true, Options{Tolerate: 1}},
	} {
		t.Run(o.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testClusterUnderFaults(t, seed, o.shared, o.moving, o.Options) })
		})
	}
}

func testClusterUnderFaults(t *testing.T, seed uint64, shared, moving bool, o Options) {
	const (
		carts  = 8
		rounds = 60
	)
	workers := underRace(3, 8) // fewer rounds would end the test before a node is killed
	g := newTestCluster(t, seed, o)
	if shared {
		g.store = newFakeStore()
	}
	defer g.stop()
	for range 4 {
		g.join()
	}
	synctest.Sleep(time.Millisecond)
	var clients []*client
	for i := range carts {
		clients = append(clients, create(t, g.nodes[i%len(g.nodes)].s))
	}
	g.loss = 0.02
	done := make(chan struct{})
	var faults sync.WaitGroup
	faults.Go(func() { g.injectFaults(done, shared, moving) })

	until := func(call func(n *node) error) {
		for attempts := 0; ; attempts++ {
			living := g.liveNodes()
			n := living[g.draw(len(living))]
			err := call(n)
			var e *rules.Error
			switch {
			case n.dead.Load():
			case err == nil:
				return
			case errors.As(err, &e) && slices.Contains([]rules.Reason{rules.NotDurable, rules.ServiceOverCapacity, rules.Unavailable, rules.ContextUnavailable}, e.Reason):
			default:
				t.Errorf("unexpected error: %v", err)
				return
			}
			if attempts == 300 {
				t.Errorf("still failing after 300 retries: %v", err)
				return
			}
			time.Sleep(time.Duration(g.draw(200)) * time.Millisecond)
		}
	}
	var acknowledged [carts]atomic.Int64
	var working sync.WaitGroup
	for w := range workers {
		working.Go(func() {
			random := rand.New(rand.NewPCG(seed, uint64(w)+2))
			mine := fmt.Sprint("W", w)
			var seen [carts]*rules.Context
			var own, last [carts]int64
			for i := range rounds {
				k := random.IntN(carts)
				c := clients[k]
				execute := func(key string, command rules.Command, want store.Durability) {
					until(func(n *node) error {
						ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
						defer cancel()
						began := time.Now()
						r, err := c.at(n.s).tryContext(ctx, Request{Key: key, Context: seen[k], Durability: want, Steps: stepsOf([]rules.Command{command})})
						if took := time.Since(began); took > 2500*time.Millisecond {
							t.Errorf("a write took %v: %v", took, err)
						}
						if err == nil && !n.dead.Load() {
							seen[k] = c.contextOf(r.State)
							if want == store.Database && shared && !r.Reached.Database {
								t.Errorf("reached %+v, want the database", r.Reached)
							}
						}
						return err
					})
				}
				key := fmt.Sprintf("%d-%d", w, i)
				switch action := random.IntN(10); {
				case action < 4:
					execute(key, addN("A", 1), cmp.Or(store.Durability(random.IntN(20)/19), store.Default))
					own[k]++
					acknowledged[k].Add(1)
				case action < 6:
					last[k] = random.Int64N(50) + 1
					execute(key, setN(mine, last[k]), store.Default)
				default:
					until(func(n *node) error {
						state, err := n.s.Read(t.Context(), c.id, c.access(), seen[k])
						if err == nil && !n.dead.Load() {
							if got := quantityOf(state, "A"); got < own[k] {
								t.Errorf("a read shows %d units to a client with %d acknowledged adds", got, own[k])
							}
							if got := quantityOf(state, mine); got != last[k] {
								t.Errorf("a read shows %d units to a client that set %d", got, last[k])
							}
							seen[k] = c.contextOf(state)
						}
						return err
					})
				}
				time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)
			}
		})
	}
	working.Wait()
	close(done)
	faults.Wait()
	g.settle()
	g.checkCarts(clients, acknowledged[:])
}

// injectFaults cuts links, causes database outages, kills one node and moves slots, until done is closed.
func (g *testCluster) injectFaults(done chan struct{}, shared, moving bool) {
	killed := false
	for i := 0; ; i++ {
		select {
		case <-done:
			return
		case <-time.After(time.Duration(100+g.draw(600)) * time.Millisecond):
		}
		living := g.liveNodes()
		a, b := living[g.draw(len(living))], living[g.draw(len(living))]
		for _, n := range living {
			checkQueues(g.t, n.s)
		}
		if moving {
			own, held := slotsWhere(func(int) bool { return g.draw(2) == 0 }), slotsWhere(func(int) bool { return g.draw(4) == 0 })
			a.s.Keep(own, held)
		}
		switch g.draw(5) {
		case 0:
			if a != b {
				g.cut(a, b, true)
				time.Sleep(time.Duration(g.draw(1500)) * time.Millisecond)
				g.cut(a, b, false)
			}
		case 1:
			if !shared {
				continue
			}
			if g.draw(2) == 0 {
				g.store.failCommits(store.ErrUnavailable)
			} else {
				_, release := g.store.blockCommits()
				defer release()
				time.AfterFunc(time.Second, release)
			}
			g.store.hookLoad(func(context.Context, rules.ID) error { return errors.New("the database is unreachable") })
			time.Sleep(time.Second)
			g.store.failCommits(nil)
			g.store.hookLoad(nil)
		case 2:
			if killed || i < 10 {
				continue
			}
			killed = true
			g.kill(a)
			time.Sleep(time.Second)
			g.join()
			time.Sleep(time.Second)
			fallthrough
		default:
			g.repairAll()
		}
	}
}

// checkCarts checks that all live nodes and their stores have identical carts, with one unit of A per acknowledged add.
func (g *testCluster) checkCarts(clients []*client, acknowledged []atomic.Int64) {
	for k, c := range clients {
		var encoded []byte
		for _, n := range g.liveNodes() {
			state, err := n.s.Read(g.t.Context(), c.id, c.access(), nil)
			if err != nil {
				g.t.Errorf("cart %d at node %d: %v", k, n.start, err)
				continue
			}
			if got, want := quantityOf(state, "A"), acknowledged[k].Load(); got != want {
				g.t.Errorf("cart %d has %d units at node %d, want %d", k, got, n.start, want)
			}
			b := crdt.AppendState(nil, state)
			if encoded == nil {
				encoded = b
			}
			stored := n.store.state(c.id)
			if !bytes.Equal(b, encoded) {
				g.t.Errorf("cart %d at node %d differs from the other nodes' copies: %v", k, n.start, state.VV)
			}
			if stored == nil || !bytes.Equal(b, crdt.AppendState(nil, stored)) {
				g.t.Errorf("cart %d at node %d is %s, but the store has %s", k, n.start, dumpOf(state), dumpOf(stored))
			}
		}
	}
}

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
					g := newTestCluster(t, testutil.Seed(t), Options{Tolerate: o.tolerate})
					if o.shared {
						g.store = newFakeStore()
					}
					defer g.stop()
					g.fixedDelay = true
					for range o.nodes {
						g.join()
					}
					synctest.Sleep(time.Second)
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
							synctest.Sleep(100 * time.Millisecond)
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
					synctest.Sleep(readableIn / 2)
					g.repairAll() // the dead node's last watermark may have reached only one peer
					synctest.Sleep(readableIn / 2)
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
					g := newTestCluster(t, testutil.Seed(t), Options{Tolerate: o.tolerate})
					defer g.stop()
					g.fixedDelay = true
					for range o.nodes {
						g.join()
					}
					synctest.Sleep(time.Second)
					var clients []*client
					var want []int64
					for i := range 20 {
						c := create(t, g.nodes[i%o.nodes].s)
						c.do(addN("A", 2))
						clients, want = append(clients, c), append(want, 2)
					}
					synctest.Sleep(time.Second)
					before := g.liveNodes()
					for _, n := range before {
						g.kill(n)
					}
					for i, n := range before[:o.tolerate+1] {
						again := g.joinWith(n.store.fakeStore)
						synctest.Sleep(time.Second)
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
					synctest.Sleep(readableIn)
					g.wantReadable(clients, want)
					g.kill(g.liveNodes()[0])
					synctest.Sleep(readableIn)
					g.wantReadable(clients, want)
				})
			})
		}
	}
}
