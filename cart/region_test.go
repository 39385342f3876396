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
	o.Replicator, o.Store, o.Shared = n, n.store, g.store != nil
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

func (*node) ClockSkew() (time.Duration, bool) { return 0, false }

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

func (*node) Cross([16]byte, []byte, bool, func(uint64)) {}

func (*node) Abroad() int { return 0 }

func (n *node) HandedOver() bool { return n.Peers() > 1 }

func (*node) Home() int { return -1 }

func (n *node) Synced() bool { return n.synced.Load() }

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

// recall answers a fetch as the real replicator does: from memory, or else from the local store.
func (n *node) recall(id [16]byte) (payload []byte, known bool) {
	if payload, known = n.s.Recall(id); !known {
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
	known, knownThere := slotSet(a.s.Seeded()), slotSet(b.s.Seeded())
	for slot := range ours {
		if ours[slot] == theirs[slot] || !known.has(slot) || !knownThere.has(slot) {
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
				if ahead, behind, err = a.s.Compare(ctx, id, vector); err != nil {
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
	time.Sleep(5 * time.Second)
	for range 3 {
		g.repairAll()
		time.Sleep(time.Second)
	}
	for _, n := range g.liveNodes() {
		if err := n.s.Flush(g.t.Context()); err != nil {
			g.t.Errorf("Flush: %v", err)
		}
	}
	time.Sleep(2 * idleTicks * tick) // a lost watermark is repeated with the next save
	synctest.Wait()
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

// checkIndex checks that the index has the version of every resident cart, and that the digests match the index.
func checkIndex(t testing.TB, s *Service) {
	t.Helper()
	var ids []rules.ID
	for i := range s.shards {
		ids = append(ids, s.shards[i].residentIDs(func(idleCart) bool { return true })...)
	}
	for _, id := range ids {
		r := s.shard(id).peek(id)
		if r == nil {
			continue
		}
		r.mu.Lock()
		sh := s.shard(r.id)
		sh.mu.Lock()
		if r.phase != evicted && sh.versionLocked(r.id) != store.VersionHash(r.id, r.latest) {
			t.Errorf("the indexed version of %v differs from its resident state", r.id)
		}
		sh.mu.Unlock()
		r.mu.Unlock()
	}
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		var digests [slotsPerShard]uint64
		for id, version := range sh.versionsInLocked(allOfShard) {
			digests[slotInShard(id)] ^= version
			if !sh.keptLocked().has(id) && !sh.inMemoryLocked(id) {
				t.Errorf("%v is indexed, but is neither in memory nor in a kept slot", id)
			}
		}
		if digests != sh.digests {
			t.Errorf("the digests of shard %d do not match its versions", i)
		}
		sh.mu.Unlock()
	}
}

// checkQueues waits until all goroutines are blocked. It then checks that every unsaved change is queued for saving and
// counted in the backlog.
func checkQueues(t testing.TB, s *Service) {
	t.Helper()
	synctest.Wait()
	due := func(id rules.ID) bool {
		f := &s.flusher
		f.mu.Lock()
		defer f.mu.Unlock()
		return f.inspecting > 0 || slices.ContainsFunc(f.queue, func(d dueCart) bool { return d.id == id })
	}
	unsaved := 0
	for _, r := range residentsOf(s) {
		r.mu.Lock()
		switch {
		case r.phase == evicted:
		case r.dirtyLocked() && !r.scheduled && r.queued == notQueued && r.taken == nil:
			t.Errorf("%v is dirty but not queued", r.id)
		case s.mode.defersSaves() && r.scheduled && !due(r.id):
			t.Errorf("%v is marked as scheduled, but is not in the flusher's queue", r.id)
		case s.mode.defersSaves() && r.dirtyLocked() != (r.oldest != nil):
			t.Errorf("%v is counted in the backlog: %v, dirty: %v", r.id, r.oldest != nil, r.dirtyLocked())
		}
		if r.oldest != nil && r.phase != evicted {
			unsaved++
		}
		r.mu.Unlock()
	}
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for id, f := range sh.fragments {
			if !f.scheduled && !f.queued && slices.ContainsFunc(f.deltas, func(g fragment) bool { return !g.taken && f.needsSaving(g) }) {
				t.Errorf("the fragments of %v are unsaved but not queued", id)
			}
			if s.mode.defersSaves() && f.scheduled && !due(id) {
				t.Errorf("the fragments of %v are marked as scheduled, but are not in the flusher's queue", id)
			}
			if f.unsaved != (s.mode.defersSaves() && !f.allSavedLocked()) {
				t.Errorf("the fragments of %v have unsaved = %v, want the opposite", id, f.unsaved)
			}
			if f.unsaved {
				unsaved++
			}
		}
		sh.mu.Unlock()
	}
	if n := s.flusher.backlog.all().Carts; n != unsaved {
		t.Errorf("the backlog counts %d carts, want %d", n, unsaved)
	}
}

// wantNothingUnsaved checks that all changes are durable and saved, and that the flusher has no work.
func wantNothingUnsaved(t testing.TB, s *Service) {
	t.Helper()
	for _, r := range residentsOf(s) {
		r.mu.Lock()
		if !r.cleanLocked() {
			t.Errorf("%v is not clean: %d pending changes, dirty %v", r.id, len(r.pending), r.dirtyLocked())
		}
		r.mu.Unlock()
	}
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for id, f := range sh.fragments {
			t.Errorf("%d fragments of %v are left", len(f.deltas), id)
		}
		sh.mu.Unlock()
	}
	f := &s.flusher
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.queue)+len(f.beforeHedge)+len(f.beforeGiveUp)+len(f.extended)+len(f.abandoned)+f.inspecting > 0 {
		t.Errorf("the flusher still has %d queued carts, and changes: %d before the hedge, %d before giving up, %d extended, %d abandoned", len(f.queue), len(f.beforeHedge), len(f.beforeGiveUp), len(f.extended), len(f.abandoned))
	}
	if n := s.flusher.backlog.all().Carts; n > 0 {
		t.Errorf("the backlog counts %d carts, want none", n)
	}
}

// Clients send random commands to random nodes while links are cut, messages are delayed and lost, the database has
// outages, and one node dies. Every acknowledged add must count exactly once, clients must read their own writes, and
// all nodes must converge.
func TestClusterUnderFaults(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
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
		workers = 8
		carts   = 8
		rounds  = 60
	)
	g := newTestCluster(t, seed, o)
	if shared {
		g.store = newFakeStore()
	}
	defer g.stop()
	for range 4 {
		g.join()
	}
	time.Sleep(time.Millisecond)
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

// dumpOf formats a state's version vector, lines and entries for a failure message.
func dumpOf(s *crdt.State) string {
	if s == nil {
		return "nothing"
	}
	text := fmt.Sprint(s.VV)
	for _, l := range s.Lines {
		text += fmt.Sprintf(" %s@%d%v%v", l.Key, l.First, l.Counter, l.Registers)
	}
	return text
}
