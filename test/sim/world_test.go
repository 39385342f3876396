package sim

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/cespare/xxhash/v2"

	"cartd/cart/rules"
	"cartd/crdt"
)

// world is the complete state of one simulation run.
type world struct {
	scheduler
	t     *testing.T
	seed  uint64
	plan  plan
	often wanted // value of FAULT

	network   network
	regions   []*region
	machines  []*machine // machines of all regions
	processes []*node    // all processes ever started, including dead ones
	born      int
	carts     []*trackedCart
	followers []*follower
	customers []*customer // if not nil, customers shop instead of sessions
	visitors  []*visitor
	script    func() // if not nil, it replaces the random faults
	ages      bool   // the customers shop for long enough that their carts drop their history
	untracked bool   // there are too many carts for the checkers
	check     checker

	shopping         bool
	closing          chan struct{} // closed when shopping ends
	healing          chan struct{} // closed when all faults must end
	ending           chan struct{} // closed when the followers must stop
	faults           int           // number of active faults
	partitioned      bool          // a fault that partitions machines is active, or restartAll is excluding one
	severed          bool          // a fault that partitions regions is active
	clocksWrong      bool          // a clock fault is active
	startsLongAgo    bool          // bootLongAgo is active
	quiet            bool          // a long idle period is being simulated; see pace
	impairedAt       time.Duration // when a fault last impaired the network or a database
	ownershipChanges int           // number of calls to Keep that changed a node's owned slots
	exposed          []*node       // crashed processes whose loss still reduces fault tolerance
	deploysLog       bool          // new processes get a store with a log; see hasLog
	silent           bool          // the nodes replicate nothing; see writeSilently
	repairDelayed    bool          // no region provides a cart for the repair of another
	over             bool

	count   counts
	log     log
	failure string
	drawn   uint64        // number of seeds that freshID has tried
	slowest time.Duration // longest time that the replicas took to converge
}

// plan holds the parameters that a seed determines before the run starts. The trace prints it with its field names.
type plan struct {
	replicas     int // owners per cart
	tolerate     int
	shared       bool // each region has a shared database; otherwise each machine has a local store
	memory       int64
	outbox       int
	suspicion    time.Duration // how long a process may be unreachable before it is declared dead
	farSuspicion time.Duration // the same timeout in the WAN pool
	sessions     int
	pause        time.Duration
	trouble      time.Duration // duration of the phase with faults
	calm         time.Duration // longest pause between the starts of two faults
	erasures     int           // erasures per 1000 requests
	loseAnswers  float64
	clocks       bool // clock faults are enabled
	large        bool // carts grow to tens of kilobytes
	contextSize  int  // context size limit; in half of the runs, so small that a few loads of a cart require checkpoints

	lag      time.Duration // --database-lag; 0 if the databases have no standbys
	confirms bool          // writes ask for regions=2 or regions=all
	twoZones bool          // writes ask for zones=2

	logs       logUse
	auditRate  int  // negative if the audit is off
	smallPages bool // the store returns one commit of its log, or one state, at a time
}

// newWorld draws the plan, regions and machines for a seed. If out is not nil, it receives the whole trace.
func newWorld(t *testing.T, seed uint64, out io.Writer) *world {
	cryptotest.SetGlobalRandom(t, seed)
	w := &world{t: t, seed: seed, often: strings.Split(os.Getenv("FAULT"), ","), closing: make(chan struct{}), healing: make(chan struct{}), ending: make(chan struct{}), count: counts{}}
	w.log.out, w.watches = out, map[<-chan struct{}]*watch{}
	w.rand = mathrand.New(mathrand.NewPCG(seed, 1))
	w.check.world, w.check.byID = w, map[rules.ID]*trackedCart{}
	w.network.latency = time.Duration(100+w.rand.IntN(3000)) * time.Microsecond
	between := func(from, to time.Duration) time.Duration { return from + time.Duration(w.rand.Int64N(int64(to-from))) }
	oneIn := func(n int) bool { return w.rand.IntN(n) == 0 }
	p := &w.plan
	*p = plan{
		replicas: 3, tolerate: 1, shared: !oneIn(8), memory: 1 << 30,
		suspicion:    between(2*time.Second, 6*time.Second),
		farSuspicion: between(5*time.Second, 15*time.Second),
		sessions:     3 + w.rand.IntN(6),
		pause:        between(100*time.Millisecond, time.Second),
		trouble:      between(4*time.Second, 16*time.Second),
		calm:         between(200*time.Millisecond, 4*time.Second),
	}
	if oneIn(5) {
		p.outbox = 2000 + w.rand.IntN(20000)
	}
	several, minRegions, files := oneIn(3), int(number(t, "REGIONS", 0)), number(t, "FILES", 0) > 0 || w.often.has(faultLongAgo)
	needsLog := logUse(os.Getenv("LOG")) == logAll // local stores have none
	p.shared = (p.shared || needsLog) && !files
	if minRegions > 1 || several && minRegions == 0 && !files && number(t, "NODES", 0) == 0 {
		w.drawRegions(max(minRegions, 2+w.rand.IntN(maxRegions-1)))
	} else {
		w.drawRegion()
	}
	if p.shared && (oneIn(2) || w.often.has(oftenLowMemory)) {
		p.memory = int64(2000 + w.rand.IntN(6000))
	}
	if w.often.has(oftenBootLongAgo) {
		p.memory = 1 << 30
	}
	if oneIn(6) {
		p.erasures = 8
	}
	if oneIn(3) {
		p.loseAnswers = 0.05
	}
	p.clocks = oneIn(4) || slices.ContainsFunc(w.often, isClockFault)
	p.large = p.memory == 1<<30 && p.outbox == 0 && (w.often.has(oftenLarge) || oneIn(6))
	p.contextSize = []int{0, 72, 0, 108}[seed%4]
	unsure, stale := oneIn(3), oneIn(3)
	zones := oneIn(3) || w.often.has(oftenZones)
	p.twoZones = zones && (seed%2 == 0 || w.often.has(oftenZones))
	for _, r := range w.regions {
		if unsure {
			r.database.lostAckRate = 0.1
		}
		if stale {
			r.database.staleRate = 0.3
		}
		for i := range r.maxSize {
			m := &machine{world: w, region: r, number: len(w.machines)}
			if zones {
				m.zone = fmt.Sprintf("z%d", i%3)
			}
			if oneIn(4) {
				m.skew = between(-2*time.Second, 2*time.Second)
			}
			if !p.shared {
				m.file = newDatabase(w, fmt.Sprintf("file %d", m.number))
			}
			r.machines = append(r.machines, m)
			w.machines = append(w.machines, m)
		}
	}
	p.confirms = len(w.regions) > 1 && (seed%3 == 0 || w.often.has(oftenConfirm))
	if p.shared && (seed%5 == 2 || w.often.has(oftenFailover)) {
		w.drawStandbys()
	}
	w.drawSeeds()
	w.drawLogUse()
	w.trace("seed %d: %+v", seed, *p)
	for _, r := range w.regions {
		w.trace("%s: %d nodes, %d at most, which join %v and %v", r.name, r.nodes, r.maxSize, r.join, r.joinAll)
	}
	return w
}

// drawRegion draws the size of a single region.
func (w *world) drawRegion() {
	nodes := 3
	if w.rand.IntN(3) == 0 {
		nodes = 4 + w.rand.IntN(2)
	}
	maxSize := nodes
	if w.rand.IntN(3) == 0 || w.often.has(oftenResize) {
		maxSize += 1 + w.rand.IntN(maxNodes-nodes)
	}
	switch {
	case w.often.has(oftenScaleIn):
		maxSize = maxNodes
	case w.often.has(oftenBootLongAgo): // a misdated cart must stay in its author's memory until it is renewed
		nodes, maxSize = 3, 3
	}
	if !w.plan.shared && w.rand.IntN(3) == 0 { // two nodes with local stores, as in cartd demo
		nodes, maxSize = 2, 2+maxSize-nodes
	}
	if nodes == 5 && w.rand.IntN(2) == 0 {
		w.plan.tolerate = 2
	}
	if wanted := int(number(w.t, "NODES", 0)); wanted > 0 {
		nodes, maxSize = wanted, wanted+maxSize-nodes
	}
	if w.often.has(oftenReplace) {
		maxSize = 2 * nodes
	}
	if maxSize > maxMachines {
		w.t.Fatalf("NODES is too large: this run needs %d machines, and the limit is %d", maxSize, maxMachines)
	}
	w.addRegion(nodes, maxSize)
}

// drawRegions draws n regions and the network between them.
func (w *world) drawRegions(n int) {
	w.network.far = time.Duration(20+w.rand.IntN(21)) * time.Millisecond
	if w.rand.IntN(3) == 0 {
		w.network.rate = 50_000 + w.rand.IntN(200_000)
	}
	w.plan.shared = true
	if w.plan.outbox > 0 { // leave space for a repair message, which is relayed as a single item
		w.plan.outbox += 50_000
	}
	for range n {
		nodes := 2 + w.rand.IntN(3)
		maxSize := nodes
		if n < maxRegions && w.rand.IntN(4) == 0 {
			maxSize++
		}
		w.addRegion(nodes, maxSize)
	}
	switch w.rand.IntN(4) {
	case 0:
		w.plan.tolerate = 2
	case 1, 2:
		w.plan.replicas = 2 // fewer owners, so that bridges often relay carts that they do not own
	}
}

// run runs the simulation and returns the first failure, or "".
func (w *world) run() string {
	switch {
	case w.script != nil:
		return w.runScript(w.script)
	case w.customers != nil:
		return w.runScript(w.directCustomers)
	}
	return w.runScript(w.direct)
}

func (w *world) runScript(script func()) string {
	w.probe()
	w.checkPeriodically()
	w.start(nil, "director", func() {
		script()
		w.over = true
	})
	for !w.over && w.failure == "" && w.panicked == "" {
		w.step()
		if w.steps > w.stepLimit() {
			w.fail("liveness", "the run exceeded its step limit")
		}
	}
	if w.panicked != "" {
		w.failure = w.panicked
		w.release()
		return w.failure // skip the cleanup, because the panicking activity may hold locks
	}
	w.end()
	return w.failure
}

// stepLimit ends a run that makes no progress. In a large region, the heartbeats of an idle hour alone take millions of steps.
func (w *world) stepLimit() int {
	links := len(w.machines) * len(w.machines)
	return max(5_000_000, 10_000*links)
}

// direct is the script of a TestSimulation run: it boots the nodes, injects faults under load, heals them and checks
// convergence.
func (w *world) direct() {
	if w.often.has(oftenBootLongAgo) {
		w.startFault((*world).bootLongAgo)
	}
	replaces := w.seed%4 == 3 || w.often.has(oftenReplace)
	for _, r := range w.regions {
		for _, m := range r.machines[:r.nodes] {
			w.boot(m)
			w.sleep(time.Duration(w.rand.IntN(int(200*time.Millisecond))), nil)
		}
		switch {
		case w.often.has(oftenScaleIn):
			w.startFault(func(*world) { r.scaleIn() })
		case r.maxSize >= 2*r.nodes && replaces:
			w.startFault(func(*world) { r.replaceAll() })
		case r.maxSize > r.nodes:
			w.startFault(func(*world) { r.resize() })
		}
	}
	if w.plan.logs == logSwitch {
		w.startFault((*world).deploy)
	}
	if w.often.has(oftenLongOutage) {
		w.startFault((*world).longOutage)
	}
	w.shopping = true
	shoppers := w.openShop()
	w.openStreams()
	w.until(time.Minute, func() bool { return !w.startsLongAgo })
	for end := w.now + w.plan.trouble; w.now < end; {
		w.sleep(time.Duration(w.rand.Int64N(int64(w.plan.calm))), nil)
		w.injectFault()
	}
	w.trace("all is healed")
	close(w.healing)
	for w.faults > 0 {
		w.sleep(10*time.Millisecond, nil)
	}
	for _, r := range w.regions {
		r.database.lostAckRate, r.database.staleRate = 0, 0
	}
	if w.plan.clocks {
		w.sleep(clockSyncTime, nil)
	}
	w.shopping = false
	close(w.closing)
	for _, done := range shoppers {
		w.wait(done, nil, nil)
	}
	if w.plan.logs == logSwitch && w.rand.IntN(3) > 0 { // otherwise both kinds of process keep running
		w.finishDeploy()
	}
	if w.plan.lag > 0 {
		w.lastFailover()
	}
	w.converge()
	if len(w.regions) == 3 && (w.seed%2 == 0 || w.often.has(oftenCutPair)) && !w.failed() {
		w.lastCut()
	}
	// An idle hour is slow to simulate with a standby, since nodes then poll the database and expire retained writes.
	if w.plan.clocks && (w.often.has("purge") || w.rand.IntN(6) == 0 && w.plan.lag == 0) {
		w.purges()
	}
	w.probeAllNodes()
	w.endStreams()
	w.closeAll()
}

// openShop starts the sessions, and returns a channel for each that is closed when it ends.
func (w *world) openShop() (shoppers []chan struct{}) {
	for i := range w.plan.sessions {
		s := &session{
			world: w, name: fmt.Sprintf("s%d", i), home: w.machines[w.rand.IntN(len(w.machines))],
			echoes: w.rand.IntN(3) > 0, hops: [...]float64{0, 0.1, 0.5, 1}[w.rand.IntN(4)],
			byToken: i%2 == 0,
		}
		done := make(chan struct{})
		shoppers = append(shoppers, done)
		w.start(nil, s.name, func() {
			defer close(done)
			if i > 2 || i > 0 && w.rand.IntN(2) == 0 { // use another session's cart
				for len(w.carts) == 0 && w.shopping {
					w.sleep(50*time.Millisecond, w.closing)
				}
				if len(w.carts) > 0 {
					s.subject = w.carts[w.rand.IntN(len(w.carts))]
				}
			}
			s.shop()
		})
	}
	return shoppers
}

// Time limits for recovery after the faults have ended.
const (
	rejoinTimeout    = 22 * time.Second // for all links to come up: one period of the rejoin loop plus a dial
	placementQuiet   = time.Second      // how long ownership must be unchanged before it is checked
	placementTimeout = 45 * time.Second // for joining nodes to become active and lost sites to give up their slots
	convergeTimeout  = 5 * time.Second  // for replicas to converge, once links are up and placement has settled
	lowMemoryExtra   = 10 * time.Second // added if memory is short: rejected changes wait until others are saved
	saveTimeout      = 12 * time.Second // for the database to have everything: as long as the third owner waits to save
	releaseTimeout   = 25 * time.Second // for non-owners to release their data: as long as they wait to save it
	rescanTimeout    = time.Minute      // for a node to notice commits that the database has lost
	clockSyncTime    = 2 * time.Second  // for nodes to exchange their clock readings
	staleLinkTime    = 4 * time.Second  // for a link that lost a frame to be closed as stale

	// multiRegionExtra is added if there are several regions. A change whose author died before sending it to other
	// regions is found only by routine repair. That session can time out once if a bridge has no return route yet.
	multiRegionExtra = 10*time.Second + 3*time.Second
)

// convergeTimeout returns how long the replicas may take to converge in this run.
func (w *world) convergeTimeout() time.Duration {
	d := convergeTimeout
	if w.plan.memory < 1<<20 {
		d += lowMemoryExtra
	}
	return d + w.multiRegionExtra()
}

// multiRegionExtra returns the extra convergence time for a run with several regions, or 0.
func (w *world) multiRegionExtra() time.Duration {
	if len(w.regions) > 1 {
		return multiRegionExtra
	}
	return 0
}

// converge waits for the links, placement, replicas and databases to converge, and fails the run if any step takes too
// long.
func (w *world) converge() {
	if !w.plan.shared { // without a shared database, a link that lost a frame must be replaced before replicas can converge
		w.sleep(staleLinkTime, nil)
	}
	if !w.until(rejoinTimeout, w.linked) {
		w.fail("convergence", "some links are still down %v after the last fault", rejoinTimeout)
		return
	}
	w.trace("all links are up")
	reason, since, told := "", w.now, w.ownershipChanges
	if !w.until(placementTimeout, func() bool {
		if w.ownershipChanges != told {
			since, told = w.now, w.ownershipChanges
		}
		if w.now-since < placementQuiet {
			return false
		}
		since, reason = w.now, w.check.misplaced()
		return reason == ""
	}) {
		w.fail("placement", "%v after the last link came up: %s", placementTimeout, reason)
		return
	}
	w.trace("all agree on who owns what")
	reason = w.check.misrouted()
	if reason != "" {
		w.fail("placement", "%s", reason)
		return
	}
	if w.rand.IntN(4) == 0 { // roll back while there are no writes, which would save the carts again anyway
		w.until(releaseTimeout, func() bool { return w.check.leftOver() == "" })
		w.goBack()
	}
	if !w.until(rescanTimeout+saveTimeout, w.check.cameBack) {
		w.fail("came-back", "%d carts were not saved again after a database rollback or failover", len(w.check.lostCommits))
		return
	}
	// If a node left permanently, changes that it saved only to the database are found by the others' periodic
	// comparison with the database, so allow more time for them. A replacement process would read them immediately, and so
	// does every node in log mode.
	gone := w.count["leaves"]+w.count["machines lost"] > 0 && !w.logMode()
	began := w.now
	equal := func() bool {
		reason = w.check.differencesExcept(w.check.staleCarts(), !gone)
		return reason == ""
	}
	if !w.until(w.convergeTimeout(), equal) {
		w.fail("convergence", "%v after placement settled: %s", w.now-began, reason)
		return
	}
	w.count["stale carts excused"] += len(w.check.staleCarts())
	if !w.until(rescanTimeout+convergeTimeout, func() bool { reason = w.check.differences(true); return reason == "" }) {
		w.fail("convergence", "%v after the nodes converged: %s", rescanTimeout+convergeTimeout, reason)
		return
	}
	w.trace("all replicas are equal after %v", w.now-began)
	w.slowest = max(w.slowest, w.now-began)
	if !w.until(saveTimeout, func() bool {
		reason = cmp.Or(w.check.stillPending(), w.check.unsaved(), w.check.storesDiffer())
		return reason == ""
	}) {
		w.fail("convergence", "%v after the replicas converged: %s", saveTimeout, reason)
		return
	}
	w.awaitRelease()
}

// awaitRelease waits until no node has data in slots that it does not own, and fails the run on a timeout.
func (w *world) awaitRelease() {
	began, reason := w.now, ""
	if !w.until(releaseTimeout, func() bool { reason = w.check.leftOver(); return reason == "" }) {
		w.fail("left-over", "%v after the owners converged: %s", releaseTimeout, reason)
		return
	}
	w.trace("nobody keeps what is not its own after %v", w.now-began)
}

// probeAllNodes writes to every cart at every node, waits for convergence, and then reads and checks every cart at
// every node.
func (w *world) probeAllNodes() {
	for _, s := range w.check.subjects {
		for _, n := range w.live() {
			if w.failed() {
				return
			}
			if s.erasing || len(s.shown) == 0 && w.nowhere(s) {
				break
			}
			q := &request{session: "probe", subject: s, kind: toWrite, steps: []command{{add, "A", 1}}}
			a := &response{}
			w.until(saveTimeout, func() bool { // if memory is short, retry until carts have been saved and can be evicted
				w.serveDirectly(n, q, a)
				return reasonOf(a.err) != rules.ServiceOverCapacity
			})
			if a.err != nil {
				w.fail("liveness", "%s rejected a write to %s after all faults ended: %v", n.name(), s.label, a.err)
			}
		}
	}
	if w.logMode() && (w.seed%3 == 1 || w.often.has(oftenSilent)) {
		w.writeSilently()
	}
	reason, within := "", saveTimeout+w.multiRegionExtra()
	converged := func() bool {
		reason = cmp.Or(w.check.stillPending(), w.check.differences(true))
		return reason == ""
	}
	// If only an index entry is stale, routine repair corrects it. That visits one peer per second.
	round := time.Duration(len(w.live())) * time.Second
	if !w.until(within, converged) && strings.HasPrefix(reason, digestsOf) && round > within {
		w.until(round-within, converged)
	}
	if reason != "" {
		w.fail("convergence", "%v after the last write: %s", within, reason)
		return
	}
	w.awaitRelease()
	for _, s := range w.check.subjects {
		for _, n := range w.live() {
			if w.failed() {
				return
			}
			q := &request{session: "probe", subject: s}
			a := &response{}
			w.until(saveTimeout, func() bool { // a newly loaded state may be older than the fragments that the node holds
				w.serveDirectly(n, q, a)
				return a.err == nil && (a.state.Erased || a.state.VV.Descends(s.shown)) || reasonOf(a.err) == rules.NotFound
			})
			switch {
			case a.err == nil:
				w.check.final(n, s, a.state)
			case reasonOf(a.err) == rules.NotFound && (s.erasing || len(s.shown) == 0 && w.nowhere(s)):
			case reasonOf(a.err) == rules.NotFound && len(s.shown) > 0:
				w.fail("lost-write", "%s returned not found for %s", n.name(), s.label)
			default:
				w.fail("liveness", "%s cannot read %s after all faults ended: %v", n.name(), s.label, a.err)
			}
		}
	}
}

// nowhere reports whether no database or live process has any event of a cart, which can happen if its creation failed.
func (w *world) nowhere(s *trackedCart) bool {
	for _, r := range w.regions {
		if stored, _ := r.database.holds(s); stored.events.len() > 0 {
			return false
		}
	}
	for _, n := range w.live() {
		if e, _ := n.holds(s); e.events.len() > 0 {
			return false
		}
	}
	return true
}

// serveDirectly makes n serve a request, without a simulated network between the client and n.
func (w *world) serveDirectly(n *node, q *request, a *response) {
	done := make(chan struct{})
	w.start(n, n.name()+" probe", func() {
		defer close(done)
		n.serve(n.running, q, a)
	}).request = q
	w.wait(done, nil, nil)
}

// closeAll stops all live nodes.
func (w *world) closeAll() {
	for _, n := range w.live() {
		n.exit()
	}
}

// end stops everything that is still running, as after a failure, and checks that no activity remains blocked.
func (w *world) end() {
	defer w.release()
	failure := w.failure
	w.failure = "" // the original failure takes precedence over any during cleanup
	w.shopping = false
	for _, c := range []chan struct{}{w.closing, w.healing, w.ending} {
		if !isClosed(c) {
			close(c)
		}
	}
	w.closeAll()
	for limit := w.steps + 100_000; len(w.activities) > 0 && w.steps < limit && w.panicked == ""; {
		if len(w.timers) == 0 && !w.anyReady() {
			break
		}
		w.step()
	}
	left := ""
	for _, a := range w.activities {
		left += " " + a.name
	}
	if left != "" {
		w.fail("liveness", "activities still running:%s", left)
	}
	w.failure = cmp.Or(failure, w.failure)
}

func (w *world) anyReady() bool {
	for _, a := range w.activities {
		if a.ready || a.released() {
			return true
		}
	}
	return false
}

// checkPeriodically schedules a recurring check of all nodes' memory.
func (w *world) checkPeriodically() {
	w.after(w.pace(100*time.Millisecond), func() {
		if w.impaired() {
			w.impairedAt = w.now
		}
		w.check.checkAll()
		if w.shopping || w.severed {
			w.check.noteReachableCopies()
		}
		w.checkStreams()
		w.check.settle()
		w.checkPeriodically()
	})
}

// freshID reseeds the global random source so that the next cart id falls in an unused shard. Go's map order makes
// iteration over a shard's carts nondeterministic, so each cart needs its own shard.
func (w *world) freshID() {
	for {
		w.drawn++
		seed := w.seed<<20 + w.drawn
		cryptotest.SetGlobalRandom(w.t, seed)
		var id [16]byte
		rand.Read(id[:])
		if !w.hasShard(id[0]) {
			cryptotest.SetGlobalRandom(w.t, seed)
			return
		}
	}
}

// hasShard reports whether any cart is in the shard with the given first id byte.
func (w *world) hasShard(first byte) bool {
	return slices.ContainsFunc(w.check.subjects, func(s *trackedCart) bool { return s.id[0] == first })
}

// fail records a violation that the named checker found, which ends the run. Only the first one is kept.
func (w *world) fail(checker, format string, args ...any) {
	if w.failure == "" {
		w.failure = checker + ": " + fmt.Sprintf(format, args...)
		w.trace("FAILED %s", w.failure)
	}
}

func (w *world) failed() bool { return w.failure != "" }

// log keeps the last keptLines lines of a trace, and a hash of all its lines.
type log struct {
	out   io.Writer // if not nil, receives every line
	lines []string
	next  int
	hash  xxhash.Digest
}

const keptLines = 250

func (l *log) add(line string) {
	_, _ = l.hash.WriteString(line)
	if l.out != nil {
		_, _ = fmt.Fprintln(l.out, line)
	}
	if len(l.lines) < keptLines {
		l.lines = append(l.lines, line)
		return
	}
	l.lines[l.next] = line
	l.next = (l.next + 1) % keptLines
}

func (l *log) String() string {
	return strings.Join(append(append([]string(nil), l.lines[l.next:]...), l.lines[:l.next]...), "\n")
}

// trace adds a line to the trace, prefixed with the virtual time in ms.
func (w *world) trace(format string, args ...any) {
	w.log.add(fmt.Sprintf("%10.4f ", w.now.Seconds()*1000) + fmt.Sprintf(format, args...))
}

// label returns a cart's short name for traces, or its id if it has none.
func (w *world) label(id rules.ID) string {
	if s := w.check.byID[id]; s != nil {
		return s.label
	}
	return id.String()
}

// vector formats a state's version vector compactly for traces.
func (w *world) vector(s *crdt.State) string {
	switch {
	case s == nil:
		return "-"
	case s.Erased:
		return "erased"
	}
	var b strings.Builder
	for _, d := range s.VV {
		fmt.Fprintf(&b, "%03x:%d ", uint64(d.Replica)>>52, d.Seq)
	}
	return strings.TrimSpace(b.String())
}
