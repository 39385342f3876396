package cart

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/gossip/replication"
	"cartd/internal/base/lookup"
)

const (
	meshRoundTrip = 80 * time.Millisecond // between two regions
	meshLag       = time.Minute           // the DatabaseLag of every node
	// meshSettles is long enough for the regions to finish their repairs and pulls, and to stop asking each other on every miss.
	meshSettles = 15 * time.Second
)

// mesh connects the Services of several regions through the production replicator, in a synctest bubble. Every node is a bridge.
// Only the test's goroutine may call its methods.
type mesh struct {
	t       *testing.T
	started uint64
	regions []*meshRegion
	links   map[[2]*meshNode]func() // closes the link
}

// meshRegion is a region of a mesh. Its fields may be changed until its nodes are started.
type meshRegion struct {
	mesh  *mesh
	name  string
	db    *regionDatabase
	nodes []*meshNode // the live ones

	alone  bool // no remote region is configured
	silent bool // the nodes do not reply to other regions' requests for carts

	tolerate    int   // 0 means 1
	memory      int64 // the budget of the nodes that start next; 0 means the default
	localStores bool  // each node has a store of its own, as on SQLite
}

// meshNode is a process of a mesh.
type meshNode struct {
	*Service
	region *meshRegion
	member replication.Member
	core   *replication.Core
	store  *regionStore

	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	lastJob map[uint64]chan struct{} // by peer; closed once its latest job has ended
	wake    map[uint64]chan struct{} // by peer
}

func newMesh(t *testing.T) *mesh {
	m := &mesh{t: t, links: make(map[[2]*meshNode]func())}
	t.Cleanup(func() {
		for _, r := range m.regions {
			r.destroy()
		}
	})
	return m
}

// startThreeRegions returns a settled mesh in which eu has the given number of nodes, and the other regions have one.
func startThreeRegions(t *testing.T, euNodes int) (m *mesh, eu, us, asia *meshRegion) {
	m = newMesh(t)
	eu, us, asia = m.region("eu").start(euNodes), m.region("us").start(1), m.region("asia").start(1)
	m.connect(eu, us, asia)
	synctest.Sleep(meshSettles)
	return m, eu, us, asia
}

// region adds a region with an empty database and no nodes.
func (m *mesh) region(name string) *meshRegion {
	r := &meshRegion{mesh: m, name: name, db: newRegionDatabase()}
	m.regions = append(m.regions, r)
	return r
}

// start adds nodes to the region, and links them with its other nodes.
func (r *meshRegion) start(nodes int) *meshRegion {
	for range nodes {
		n := r.startNode()
		for _, peer := range r.nodes {
			r.mesh.link(peer, n, time.Millisecond)
		}
		r.nodes = append(r.nodes, n)
	}
	r.announceMembers()
	return r
}

// silentCarts never finishes a search for a cart.
type silentCarts struct{ replication.Carts }

func (silentCarts) Look([16]byte, bool, func(lookup.Reply)) {}

func (r *meshRegion) startNode() *meshNode {
	r.mesh.started++
	name := fmt.Sprint(r.name, r.mesh.started)
	n := &meshNode{region: r, store: r.db.connect(), lastJob: make(map[uint64]chan struct{}), wake: make(map[uint64]chan struct{})}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.member = replication.Member{
		Start: r.mesh.started, Name: name, Region: r.name, State: replication.Active,
		GossipAddr: name + ":7946", WANAddr: name + ":7948", MinWire: replication.MinWire, MaxWire: replication.MaxWire,
	}
	carts := replication.Carts(n)
	if r.silent {
		carts = silentCarts{n}
	}
	log := replication.LogCarts(n)
	if r.localStores {
		n.store = newRegionDatabase().connect()
		log = nil
	}
	n.core = replication.NewCore(replication.CoreOptions{
		Self: n.member, Carts: carts, Log: log, Replicas: 3, Tolerate: max(r.tolerate, 1), ExpectsRegions: !r.alone,
		Now: time.Now, Rand: rand.New(rand.NewPCG(1, n.member.Start)), Logger: slog.New(slog.DiscardHandler),
		Spawn: n.spawn, Wake: n.signal,
	})
	n.Service = New(Options{
		Store: n.store, Shared: sharedIf(!r.localStores, n.store), Replicator: n.core, Placed: true, Wire: n.core.Wire, DatabaseLag: meshLag, AuditRate: -1,
		Tolerate: r.tolerate, Memory: r.memory,
		CustomerKey: func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil },
	})
	n.core.SetBridges(true, nil)
	n.running.Go(n.runTicks)
	return n
}

func (r *meshRegion) announceMembers() {
	var members []replication.Member
	for _, n := range r.nodes {
		members = append(members, n.member)
	}
	for _, n := range r.nodes {
		n.core.SetMembers(members)
	}
}

// first returns the Service of the region's oldest live node.
func (r *meshRegion) first() *Service { return r.nodes[0].Service }

func (r *meshRegion) destroy() {
	for _, n := range slices.Clone(r.nodes) {
		n.kill()
	}
}

// kill ends a node without saving or handing over anything.
func (n *meshNode) kill() {
	r := n.region
	n.store.cutOff.Store(true)
	for ends, closeLink := range r.mesh.links {
		if slices.Contains(ends[:], n) {
			closeLink()
		}
	}
	n.mu.Lock()
	n.cancel()
	n.mu.Unlock()
	closeWithoutWaiting(r.mesh.t, n.Service)
	n.running.Wait()
	r.nodes = slices.DeleteFunc(r.nodes, func(other *meshNode) bool { return other == n })
	r.announceMembers()
}

// connect links each node of the regions with all nodes of the others.
func (m *mesh) connect(regions ...*meshRegion) {
	for i, r := range regions {
		for _, other := range regions[i+1:] {
			for _, a := range r.nodes {
				for _, b := range other.nodes {
					m.link(a, b, meshRoundTrip/2)
				}
			}
		}
	}
}

// cut closes all links between two regions.
func (m *mesh) cut(a, b *meshRegion) {
	for ends, closeLink := range m.links {
		regions := []*meshRegion{ends[0].region, ends[1].region}
		if slices.Contains(regions, a) && slices.Contains(regions, b) {
			closeLink()
		}
	}
}

func (m *mesh) link(a, b *meshNode, delay time.Duration) {
	if err := errors.Join(a.core.Up(b.member, replication.MaxWire), b.core.Up(a.member, replication.MaxWire)); err != nil {
		m.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var carrying sync.WaitGroup
	for from, to := range map[*meshNode]*meshNode{a: b, b: a} {
		frames := make(chan frameInFlight, 4096)
		carrying.Go(func() { from.sendFrames(ctx, to.member.Start, frames, delay) })
		carrying.Go(func() { to.receiveFrames(ctx, from.member.Start, frames) })
	}
	ends := [2]*meshNode{a, b}
	m.links[ends] = func() {
		delete(m.links, ends)
		cancel()
		carrying.Wait()
		a.core.Down(b.member.Start, context.Canceled)
		b.core.Down(a.member.Start, context.Canceled)
	}
}

type frameInFlight struct {
	frame   []byte
	arrives time.Time
}

// sendFrames closes frames when ctx is done.
func (n *meshNode) sendFrames(ctx context.Context, peer uint64, frames chan<- frameInFlight, delay time.Duration) {
	defer close(frames)
	for ctx.Err() == nil {
		frame, again := n.core.Next(peer, nil)
		if len(frame) > 0 {
			frames <- frameInFlight{frame, time.Now().Add(delay)}
			continue
		}
		var due <-chan time.Time
		if again > 0 {
			due = time.After(again)
		}
		select {
		case <-ctx.Done():
		case <-due:
		case <-n.wakeFor(peer):
		}
	}
}

func (n *meshNode) receiveFrames(ctx context.Context, peer uint64, frames <-chan frameInFlight) {
	for f := range frames {
		select {
		case <-ctx.Done():
		case <-time.After(time.Until(f.arrives)):
			if err := n.core.Receive(peer, f.frame); err != nil {
				n.region.mesh.t.Errorf("%s cannot receive a frame: %v", n.member.Name, err)
			}
		}
	}
}

func (n *meshNode) wakeFor(peer uint64) chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.wake[peer] == nil {
		n.wake[peer] = make(chan struct{}, 1)
	}
	return n.wake[peer]
}

// signal implements CoreOptions.Wake.
func (n *meshNode) signal(peer uint64) {
	select {
	case n.wakeFor(peer) <- struct{}{}:
	default:
	}
}

// spawn implements CoreOptions.Spawn.
func (n *meshNode) spawn(peer uint64, job func(context.Context)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil {
		return
	}
	previous, done := n.lastJob[peer], make(chan struct{})
	n.lastJob[peer] = done
	n.running.Go(func() {
		defer close(done)
		if previous != nil {
			<-previous
		}
		job(n.ctx)
	})
}

func (n *meshNode) runTicks() {
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-n.ctx.Done():
			return
		case <-ticker.C:
			n.core.Tick()
		}
	}
}
