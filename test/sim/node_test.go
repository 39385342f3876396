package sim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/gossip/replication"
)

// machine is a host that runs one process at a time and keeps its address across restarts.
type machine struct {
	world      *world
	region     *region
	number     int
	seed       bool // its address is in the other processes' join lists
	used       bool // a process is running on it or will be restarted soon
	zone       string
	skew       time.Duration // permanent small offset of its clock
	clockError time.Duration // additional offset during a clock fault
	file       *database     // its local store; nil if the region has a shared database
	process    *node         // the most recent process, which may be dead
}

func (m *machine) gossipAddress() string { return fmt.Sprintf("gossip-%d", m.number) }
func (m *machine) wanAddress() string    { return fmt.Sprintf("wan-%d", m.number) }

// node is a simulated process, which consists of a Service and a Core.
type node struct {
	world     *world
	machine   *machine
	member    replication.Member
	lan, wan  *pool // the regional pool, and the WAN pool if there are several regions
	term      *replication.Term
	bridge    bool
	service   *cart.Service
	core      *replication.Core
	store     *simStore
	dead      bool
	cutOff    time.Duration // when one of its links last went down
	leaving   bool          // it has announced that it is draining, and most clients avoid it
	complete  bool          // it became active after catching up, not because of joinTimeout
	inSync    time.Duration // since when it has been in sync with at least tolerate peers; 0 if it is not
	closed    bool          // it no longer accepts requests
	left      bool          // it has announced its departure
	gone      chan struct{} // closed when the process dies
	running   context.Context
	cancel    context.CancelFunc
	queues    map[uint64]*queue
	ends      map[uint64]*end // link endpoints, by the peer's start id
	own       slotSet         // owned slots, from the last call to Keep
	held      slotSet         // slots in handover, from the last call to Keep
	placed    bool            // Keep has been called
	witnessed bool            // it has read the database's clock
	redial    map[uint64]time.Duration
}

// queue holds the Core's jobs for one peer, which run one at a time.
type queue struct {
	jobs    []func(context.Context)
	running bool
}

func (n *node) name() string { return n.member.Name }

// carts adapts a Service for the Core. The indirection is needed because the Service is created after the Core.
type carts struct {
	*cart.Service
	node *node
}

// Keep records the slots for the checkers and passes them to the Service. It runs in a job of the Core.
func (c *carts) Keep(own, held slotSet) {
	c.node.keep(own, held)
	c.Service.Keep(own, held)
}

// Durable provides a cart for the repair of another region, once no script delays that.
func (c *carts) Durable(ctx context.Context, id [16]byte) ([]byte, error) {
	for n := c.node; n.world.repairDelayed && !n.dead; {
		n.world.sleep(joinTick, n.gone)
	}
	return c.Service.Durable(ctx, id)
}

// replicator wraps the Core for the Service, so that the simulation can observe and steer its calls.
type replicator struct {
	*replication.Core
	node *node
}

// Replicate reports the delta to the checker before it replicates it. It runs in the activity of the request that
// created the delta.
func (r replicator) Replicate(id [16]byte, delta []byte, held func(uint64)) {
	r.node.world.authored(r.node, id, delta)
	if !r.node.world.silent {
		r.Core.Replicate(id, delta, held)
	}
}

// Home returns a home slot whose shard has no cart yet, or -1. Go's map order makes iteration over a shard's carts
// nondeterministic, so each cart needs its own shard.
func (r replicator) Home() int {
	for range 100 {
		slot := r.Core.Home()
		if slot < 0 || !r.node.world.hasShard(byte(slot>>4)) {
			return slot
		}
	}
	return -1
}

// boot starts a process on a machine.
func (w *world) boot(m *machine) {
	w.born++
	if w.plan.clocks && !w.clocksWrong && len(m.region.live()) > 1 && (w.often.has(faultStartSkewed) || w.rand.IntN(3) == 0) {
		w.startSkewed(m)
	}
	n := &node{
		world:   w,
		machine: m,
		gone:    make(chan struct{}),
		queues:  make(map[uint64]*queue),
		ends:    make(map[uint64]*end),
		redial:  make(map[uint64]time.Duration),
	}
	n.member = replication.Member{
		Start: w.rand.Uint64() | 1, Name: fmt.Sprintf("n%d.%d", m.number, w.born),
		Region: m.region.name, Zone: m.zone, State: replication.Joining, MinWire: replication.MinWire, MaxWire: replication.MaxWire,
		LinkAddr: fmt.Sprintf("link-%d", m.number), GossipAddr: m.gossipAddress(),
	}
	if len(w.regions) > 1 {
		n.member.WANAddr = m.wanAddress()
	}
	n.running, n.cancel = context.WithCancel(context.Background())
	c := &carts{node: n}
	var logCarts replication.LogCarts
	if w.hasLog(m.region) && m.file == nil {
		logCarts = c
	}
	n.core = replication.NewCore(replication.CoreOptions{
		Self: n.member, Carts: c, Log: logCarts, Replicas: w.plan.replicas, Tolerate: w.plan.tolerate, Now: n.elapsed, Wall: m.wall, Logger: slog.New(slog.DiscardHandler),
		Rand:  rand.New(rand.NewPCG(w.rand.Uint64(), w.rand.Uint64())),
		Spawn: n.spawn, Wake: n.wake, MaxOutbox: w.plan.outbox, ExpectsRegions: w.customers != nil && len(w.regions) > 1,
		LocalStore: m.file != nil,
	})
	db := m.region.database
	if m.file != nil {
		db = m.file
	}
	n.store = db.connect(n)
	var shared store.Shared
	switch {
	case m.file != nil:
	case w.plan.lag > 0:
		shared = primary{n.store}
	default:
		shared = n.store
	}
	n.service = cart.New(cart.Options{
		Store: n.store, Shared: shared, FullIndex: logCarts == nil,
		Replicator: replicator{n.core, n}, Placed: true, Tolerate: w.plan.tolerate,
		Memory: w.plan.memory, Now: m.wall, Elapsed: n.uptime, Scheduler: threads{&w.scheduler, n},
		DatabaseLag: w.plan.lag, AuditRate: w.plan.auditRate, Logger: slog.New(dropWatcher{slog.DiscardHandler, n}),
		Wire: n.core.Wire, ContextSize: w.plan.contextSize, CustomerKey: func() (*rules.CustomerKey, error) { return &customerKey, nil },
		ForgettingGuests: func(context.Context, *rules.State, []rules.ID) ([]rules.ID, error) { return nil, nil },
	})
	c.Service = n.service
	m.process, m.used = n, true
	w.processes = append(w.processes, n)
	w.trace("%s boots, start id %016x", n.name(), n.member.Start)
	n.lan = newPool(n, false, m.region.join)
	if len(w.regions) > 1 {
		n.wan, n.term = newPool(n, true, m.region.joinAll), replication.NewTerm(true, n.elapsed())
	}
	n.tick()
	if m.file == nil && w.customers == nil {
		w.start(n, n.name()+" witness", n.witness)
	}
	for _, l := range n.pools() {
		l.joinOthers()
	}
	w.start(n, n.name()+" join", n.join)
}

// Timing of a process's startup, mirroring internal/node.
const (
	joinTimeout = 10 * time.Second
	meetTimeout = 2 * time.Second
	meetRemote  = 5 * time.Second
	joinTick    = 20 * time.Millisecond
)

// flushTimeout is how long a stopping process waits for the database or its peers before it exits anyway. It mirrors
// internal/node.
const flushTimeout = time.Minute

// join waits until the process may become active, announces that it is, and runs the recovery checker. See mayBeActive
// for the conditions.
func (n *node) join() {
	w := n.world
	began := w.now
	held := w.check.heldByPeers(n)
	for !n.dead && !n.mayBeActive(w.now-began) {
		w.sleep(joinTick, n.gone)
	}
	if n.dead || n.leaving {
		return
	}
	n.complete = w.now-began <= joinTimeout
	if n.store.unavailable() && n.core.Peers() > 0 {
		w.count["newcomers in an outage"]++
	}
	w.trace("%s has joined, %d linked, indexed %v, synced %v", n.name(), n.core.Peers(), n.service.Indexed(), n.core.Synced())
	n.announce(replication.Active)
	w.check.recovered(n)
	w.check.receivedUnsaved(n, held)
}

// mayBeActive reports whether a process that started waited ago may become active. It must have found a peer, if there
// is one, and caught up with its peers and the reachable regions, or have reached joinTimeout. During a database
// outage, it must instead have received the unsaved changes of all linked peers, without a time limit.
func (n *node) mayBeActive(waited time.Duration) bool {
	met, late := n.core.Peers() > 0 || waited > meetTimeout, waited > joinTimeout
	if n.store.unavailable() {
		linked, away := n.core.Uncovered()
		candidate := slices.ContainsFunc(n.lan.candidates, func(p *pool) bool { return n.lan.member(p).State == replication.Active })
		return met && linked == 0 && (away == 0 && !candidate || late)
	}
	remote := n.wan == nil || n.core.Abroad() > 0 || waited > meetRemote
	return met && remote && n.service.Indexed() && n.core.Synced() && n.core.SyncedAbroad() || late
}

// witnessEvery is how often a process reads the database's clock. It mirrors internal/node.
const witnessEvery = 5 * time.Second

// witness periodically passes the database's time to the Core, until the process dies.
func (n *node) witness() {
	for !n.dead {
		if clock, err := n.store.Time(n.running); err == nil {
			n.core.Witness(clock)
			n.witnessed = true
		}
		n.world.sleep(witnessEvery, n.gone)
	}
}

// uptime returns the monotonic time since the run began, which clock faults do not affect.
func (n *node) uptime() time.Duration { return n.world.now }

// elapsed returns the monotonic time as a time.Time, counted from epoch.
func (n *node) elapsed() time.Time { return epoch.Add(n.uptime()) }

func (n *node) spawn(peer uint64, job func(context.Context)) {
	if n.dead {
		return
	}
	q := n.queues[peer]
	if q == nil {
		q = &queue{}
		n.queues[peer] = q
	}
	q.jobs = append(q.jobs, job)
	if q.running {
		return
	}
	q.running = true
	n.world.start(n, n.name()+" job", func() {
		for len(q.jobs) > 0 {
			job := q.jobs[0]
			q.jobs = q.jobs[1:]
			job(n.running)
		}
		q.running = false
	})
}

// tick schedules recurring ticks of the Core. Each tick also closes stale links and dials missing ones.
func (n *node) tick() {
	w := n.world
	w.after(w.pace(time.Duration(5+w.rand.IntN(40))*time.Millisecond), func() {
		if n.dead {
			return
		}
		for _, peer := range n.core.Tick() {
			if e := n.ends[peer]; e != nil {
				e.close("stale")
			}
		}
		if n.core.Peers() < w.plan.tolerate || !n.core.Synced() {
			n.inSync = 0
		} else if n.inSync == 0 {
			n.inSync = w.now
		}
		n.dial()
		n.tick()
	})
}

// crash kills the process immediately. Nothing that its remaining activities do has any effect.
func (n *node) crash() {
	w := n.world
	w.trace("%s dies", n.name())
	w.count["crashes"]++
	n.exit()
	w.exposed = append(w.exposed, n)
	n.region().database.catchUp()
	w.check.excuseLosses()
	if n.machine.file != nil && w.rand.IntN(2) == 0 {
		n.machine.file = newDatabase(w, n.machine.file.name)
		w.trace("%s takes its file with it", n.name())
	}
}

// exit marks the process as dead, closes its links, collects its statistics and runs its remaining activities to
// completion.
func (n *node) exit() {
	w := n.world
	n.dead = true
	close(n.gone)
	n.cancel()
	n.hangUp()
	w.count["evictions"] += int(n.service.Stats().Evicted)
	for _, r := range n.core.Status().Regions {
		w.count["crossings"] += int(r.Crossings.Received)
		w.count["relayed"] += int(r.Crossings.Relayed)
		w.count["crossings dropped"] += int(r.Crossings.Dropped)
		w.count["repairs between regions"] += int(r.Repairs.RepairsDone)
	}
	for _, q := range n.queues {
		q.jobs = nil
	}
	w.drain(n) // the activities that remain are waiting for the Service to close
	w.start(n, n.name()+" close", func() { _ = n.service.Close(n.running) })
	if stuck := w.drain(n); stuck != "" {
		w.fail("liveness", "%s: still running after the node was closed", stuck)
	}
}

// busy reports whether the process is serving a request.
func (n *node) busy() bool {
	return slices.ContainsFunc(n.world.activities, func(a *activity) bool { return a.owner == n && a.request != nil })
}

// drain stops the process gracefully. It finishes its current requests, saves its unsaved changes or hands them to
// enough peers, and exits. No simulated outage lasts as long as its flushTimeout.
func (n *node) drain() {
	w := n.world
	w.until(clientTimeout+slack, func() bool { return n.dead || !n.busy() })
	if n.dead {
		return
	}
	w.trace("%s drains", n.name())
	w.count["drains"]++
	ctx, cancel := context.WithCancel(n.running)
	deadline := w.after(flushTimeout, cancel)
	err := n.flush(ctx)
	deadline.stopped = true
	cancel()
	if n.dead {
		return
	}
	w.trace("%s drained: %v", n.name(), err)
	if errors.Is(err, cart.ErrLeft) {
		w.count["handovers"]++
	}
	if errors.Is(err, cart.ErrNotHandedOver) {
		w.fail("liveness", "%s did not hand over its carts within %v", n.name(), flushTimeout)
	}
	n.sayGoodbye()
	w.sleep(time.Duration(w.rand.IntN(int(200*time.Millisecond))), nil) // peers keep sending until they learn of the departure
	if !n.dead {
		n.exit()
		n.discardStore()
	}
}

var errGone = errors.New("sim: the process is dead")

// authored is called with every delta that a Service replicates. It attributes a new delta to the current request and
// passes it to the checker.
func (w *world) authored(n *node, id rules.ID, encoded []byte) {
	if n.dead || w.customers != nil || w.untracked {
		return
	}
	d, err := crdt.DecodeDelta(encoded)
	if err != nil {
		w.fail("model", "%s created a delta that cannot be decoded: %v", n.name(), err)
		return
	}
	if s := w.check.byID[id]; s != nil && (d.Erased && s.erasing || !d.Erased && s.model.knows(d.VV)) {
		return // the delta is being resent
	}
	q := &request{session: "the process itself", subject: w.check.byID[id], kind: toWrite, steps: []command{{kind: touch}}}
	if a := w.current; a != nil && a.request != nil {
		q = a.request
	} else if q.subject == nil {
		w.fail("model", "%s created a cart outside a request", n.name())
		return
	}
	w.check.authored(n, id, q, d)
}
