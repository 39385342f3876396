package cart

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/lookup"
)

// testCluster connects several Services in memory. Their messages are delayed, reordered and sometimes lost.
type testCluster struct {
	t        *testing.T
	options  Options    // for every node
	store    *fakeStore // the shared store, or nil if each node has a local one
	stopping chan struct{}
	jobs     sync.WaitGroup

	mu         sync.Mutex
	random     *rand.Rand
	nodes      []*node
	cuts       map[[2]uint64]bool // the links that are cut, keyed by the start ids of their ends
	loss       float64            // the probability that a message is lost
	fixedDelay bool               // every message takes 1 ms
}

// node is a member of a testCluster. It implements Replicator for its Service.
type node struct {
	NoPeers

	cluster *testCluster
	start   uint64
	s       *Service
	store   *nodeStore
	synced  atomic.Bool
	dead    atomic.Bool
}

// nodeStore is a node's connection to its store. Commits fail once the node is dead.
type nodeStore struct {
	*fakeStore
	dead *atomic.Bool
}

func (n nodeStore) Commit(ctx context.Context, changes []store.Change) error {
	if n.dead.Load() {
		return errors.New("the node is dead")
	}
	return n.fakeStore.Commit(ctx, changes)
}

func (n nodeStore) Close() error { return nil }

func newTestCluster(t *testing.T, seed uint64, o Options) *testCluster {
	return &testCluster{
		t: t, options: o, stopping: make(chan struct{}), cuts: make(map[[2]uint64]bool),
		random: rand.New(rand.NewPCG(seed, 1)),
	}
}

// join adds a node that counts as synced.
func (g *testCluster) join() {
	db := g.store
	if db == nil {
		db = newFakeStore()
	}
	g.joinWith(db).synced.Store(true)
}

// joinWith adds a node that uses db, and is not synced until its first repair.
func (g *testCluster) joinWith(db *fakeStore) *node {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := &node{cluster: g, start: uint64(len(g.nodes) + 1)}
	n.store = &nodeStore{db, &n.dead}
	o := g.options
	o.Replicator, o.Store, o.Shared = n, n.store, sharedIf(g.store != nil, n.store)
	n.s = New(o)
	g.nodes = append(g.nodes, n)
	return n
}

// stop waits for the messages in flight, and closes all nodes.
func (g *testCluster) stop() {
	close(g.stopping)
	g.jobs.Wait()
	for _, n := range g.nodes {
		if err := n.s.Close(g.t.Context()); err != nil && !n.dead.Load() {
			g.t.Errorf("Close: %v", err)
		}
	}
	g.jobs.Wait() // for fetches that a node started before it was closed
}

// kill simulates the crash of n, and reports the loss to the other nodes.
func (g *testCluster) kill(n *node) {
	n.dead.Store(true)
	for _, other := range g.liveNodes() {
		other.s.Lost(n.start)
	}
}

func (g *testCluster) liveNodes() []*node {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(g.nodes), func(n *node) bool { return n.dead.Load() })
}

func link(a, b *node) [2]uint64 { return [2]uint64{min(a.start, b.start), max(a.start, b.start)} }

func (g *testCluster) linked(a, b *node) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return !a.dead.Load() && !b.dead.Load() && !g.cuts[link(a, b)]
}

// cut cuts or heals the link between a and b.
func (g *testCluster) cut(a, b *node, cut bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.cuts[link(a, b)] = cut
	a.synced.Store(false)
	b.synced.Store(false)
}

func (g *testCluster) draw(n int) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.random.IntN(n)
}

func (g *testCluster) loses() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.random.Float64() < g.loss
}

// send calls do after a random delay, unless the message is lost or the link is down by then.
func (g *testCluster) send(from, to *node, do func()) {
	if g.loses() {
		return
	}
	delay := time.Duration(g.draw(3000)) * time.Microsecond
	if g.draw(50) == 0 {
		delay *= 50
	}
	g.mu.Lock()
	if g.fixedDelay {
		delay = time.Millisecond
	}
	g.mu.Unlock()
	select {
	case <-g.stopping:
		return
	default:
	}
	g.jobs.Go(func() {
		time.Sleep(delay)
		if g.linked(from, to) {
			do()
		}
	})
}

func (n *node) peers() []*node {
	return slices.DeleteFunc(n.cluster.liveNodes(), func(o *node) bool { return o == n || !n.cluster.linked(n, o) })
}

func (n *node) Replicate(id [16]byte, delta []byte, held func(uint64)) {
	for _, p := range n.peers() {
		n.cluster.send(n, p, func() {
			has, lacks := p.s.Deliver(n.start, id, delta)
			switch {
			case has:
				n.cluster.send(p, n, func() { held(p.start) })
			case lacks:
				n.cluster.send(p, n, func() { n.sendState(p, id) })
			}
		})
	}
}

func (*node) Spread([16]byte, []byte, func(uint64)) {} // every node is an owner

// sendState sends another node the whole state of a cart.
func (n *node) sendState(to *node, id [16]byte) {
	payload, held, err := n.s.State(n.cluster.t.Context(), id)
	if err != nil || payload == nil {
		return
	}
	n.cluster.send(n, to, func() {
		if has, _ := to.s.Deliver(n.start, id, payload); has {
			n.cluster.send(to, n, func() { held(to.start) })
		}
	})
}

func (n *node) Mark(id [16]byte, mark []byte) {
	for _, p := range n.peers() {
		n.cluster.send(n, p, func() { p.s.Mark(n.start, id, mark) })
	}
}

func (n *node) Peers() int { return len(n.peers()) }

func (n *node) Alive(holder uint64) bool {
	return slices.ContainsFunc(n.peers(), func(p *node) bool { return p.start == holder })
}

func (n *node) Rank(id [16]byte) (rank int) {
	for _, p := range n.peers() {
		if (p.start+uint64(id[0]))%7 < (n.start+uint64(id[0]))%7 {
			rank++
		}
	}
	return rank
}

func (n *node) HandedOver() bool { return n.Peers() > 1 }
func (n *node) CaughtUp() bool   { return n.Peers() > 0 && n.Synced() }
func (*node) UsesLog() bool      { return false }
func (n *node) Synced() bool     { return n.synced.Load() }

func (n *node) Fetch(id [16]byte, _ bool, answer func([][]byte, bool)) {
	n.cluster.jobs.Go(func() {
		time.Sleep(2 * time.Millisecond)
		var payloads [][]byte
		complete := true
		for _, p := range n.cluster.liveNodes() {
			if p == n {
				continue
			}
			if !n.cluster.linked(n, p) || n.cluster.loses() {
				complete = false
			} else if payload, known := p.recall(id); known {
				payloads = append(payloads, payload)
			}
		}
		answer(payloads, complete)
	})
}

func (n *node) FetchFromHolders(id [16]byte, answer func([][]byte, bool)) {
	const lacking = false
	n.Fetch(id, lacking, answer)
}

func (n *node) AskPeers(id [16]byte, _ lookup.Reach, done func(lookup.Result)) {
	n.FetchFromHolders(id, asResult(done))
}

// recall answers a fetch as the real replicator does: from memory, or else from the local store.
func (n *node) recall(id [16]byte) (payload []byte, known bool) {
	payload, known = n.s.Recall(id)
	if !known {
		if load := n.s.Reload(id); load != nil {
			return load(n.cluster.t.Context())
		}
	}
	return payload, known
}

// repair runs a simplified anti-entropy session between a and b.
func (g *testCluster) repair(a, b *node) {
	if !g.linked(a, b) || !a.s.Indexed() || !b.s.Indexed() {
		return
	}
	ctx := g.t.Context()
	ours, theirs := a.s.Digests(), b.s.Digests()
	known, knownThere := a.s.Seeded(), b.s.Seeded()
	for slot := range ours {
		if ours[slot] == theirs[slot] || !hasSlot(known, slot) || !hasSlot(knownThere, slot) {
			continue
		}
		from := rules.ID{byte(slot >> 4), byte(slot << 4)}
		differ := make(map[rules.ID]int)
		for i, n := range []*node{a, b} {
			n.s.EachVersion(from, func(id [16]byte, version uint64) bool {
				differ[id] ^= int(version) + i<<62
				return true
			})
		}
		for id := range differ {
			vector, known, err := b.s.Vector(ctx, id)
			if err != nil {
				continue
			}
			ahead, behind := true, false
			if known {
				ahead, behind, err = a.s.Compare(ctx, id, vector)
				if err != nil {
					continue
				}
			}
			if ahead {
				a.sendState(b, id)
			}
			if behind {
				b.sendState(a, id)
			}
		}
	}
	a.synced.Store(true)
	b.synced.Store(true)
}

// repairAll runs repair between all pairs of live nodes.
func (g *testCluster) repairAll() {
	living := g.liveNodes()
	for i, a := range living {
		for _, b := range living[i+1:] {
			g.repair(a, b)
		}
	}
}

// settle ends all faults, and waits for the cluster to converge. It then checks that all nodes have the same digests
// and nothing unsaved.
func (g *testCluster) settle() {
	g.mu.Lock()
	g.loss, g.fixedDelay = 0, true
	clear(g.cuts)
	g.mu.Unlock()
	for _, n := range g.liveNodes() {
		n.s.Keep(allSlots, noSlots)
	}
	synctest.Sleep(5 * time.Second)
	for range 3 {
		g.repairAll()
		synctest.Sleep(time.Second)
	}
	for _, n := range g.liveNodes() {
		if err := n.s.Flush(g.t.Context()); err != nil {
			g.t.Errorf("Flush: %v", err)
		}
	}
	synctest.Sleep(2 * idleTicks * tick) // a lost watermark is repeated with the next save
	var first *node
	for _, n := range g.liveNodes() {
		checkMemory(g.t, n.s)
		checkIndex(g.t, n.s)
		wantNothingUnsaved(g.t, n.s)
		if first == nil {
			first = n
		} else if *first.s.Digests() != *n.s.Digests() {
			g.t.Errorf("nodes %d and %d have different digests", first.start, n.start)
		}
	}
}
