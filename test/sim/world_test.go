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

	"cartd/cart"
	"cartd/crdt"
)

// world is one run.
type world struct {
	scheduler
	t     *testing.T
	seed  uint64
	plan  plan
	often string // the fault that is wanted often; or none

	network   network
	regions   []*region
	machines  []*machine // of all regions
	processes []*node    // all there ever were
	born      int
	carts     []*trackedCart
	customers []*customer // who shop in the place of sessions
	check     checker

	shopping         bool
	closing          chan struct{} // closed when shopping is over
	healing          chan struct{} // closed when all faults are to end
	ending           chan struct{} // closed when nobody is to follow a cart any more
	faults           int           // going on
	partitioned      bool          // machines are cut off from each other
	severed          bool          // regions are
	clocksWrong      bool          // clocks are wrong
	quiet            bool          // nothing happens for long
	impairedAt       time.Duration // when regions may not have got what they wanted of each other, last
	ownershipChanges int           // counts what the Services are told to own
	exposed          []*node       // the dead, while what they held is not yet held elsewhere
	over             bool

	count   counts
	log     log
	failure string
	drawn   uint64        // ids that were drawn anew
	slowest time.Duration // for the replicas to become equal
}

// plan is what a seed decides before the run.
type plan struct {
	replicas     int // owners of a cart
	tolerate     int
	shared       bool // one database for all machines of a region, or else a file for each
	memory       int64
	outbox       int
	suspicion    time.Duration // before a process that cannot be reached is taken for dead
	farSuspicion time.Duration // likewise in the pool of all regions
	sessions     int
	pause        time.Duration
	trouble      time.Duration // how long there are faults
	calm         time.Duration // between two faults, at most
	erasures     int           // of 1000 requests
	loseAnswers  float64
	clocks       bool // are wrong now and then
	large        bool // carts are: of tens of kilobytes
	contextSize  int  // so small, in half of the runs, that carts are old after a few residences

	lag      time.Duration // --database-lag; 0 if the databases have no standbys
	confirms bool          // writes ask for regions=2 or regions=all
}

// newWorld draws a plan.
func newWorld(t *testing.T, seed uint64, out io.Writer) *world {
	cryptotest.SetGlobalRandom(t, seed)
	w := &world{t: t, seed: seed, often: os.Getenv("FAULT"), closing: make(chan struct{}), healing: make(chan struct{}), ending: make(chan struct{}), count: counts{}}
	w.log.out = out
	w.rand = mathrand.New(mathrand.NewPCG(seed, 1))
	w.check.world, w.check.byID = w, map[cart.ID]*trackedCart{}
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
	several, minRegions, files := oneIn(3), int(number(t, "REGIONS", 0)), number(t, "FILES", 0) > 0 || w.often == faultLongAgo
	p.shared = p.shared && !files
	if minRegions > 1 || several && minRegions == 0 && !files {
		w.drawRegions(max(minRegions, 2+w.rand.IntN(maxRegions-1)))
	} else {
		w.drawRegion()
	}
	if p.shared && oneIn(2) {
		p.memory = int64(2000 + w.rand.IntN(6000))
	}
	if oneIn(6) {
		p.erasures = 8
	}
	if oneIn(3) {
		p.loseAnswers = 0.05
	}
	p.clocks = oneIn(4) || isClockFault(w.often)
	p.large = p.memory == 1<<30 && p.outbox == 0 && (w.often == oftenLarge || oneIn(6))
	p.contextSize = []int{0, 72, 0, 108}[seed%4]
	unsure, stale := oneIn(3), oneIn(3)
	zones := oneIn(3)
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
	p.confirms = len(w.regions) > 1 && (seed%3 == 0 || w.often == oftenConfirm)
	if p.shared && (seed%5 == 2 || w.often == oftenFailover) {
		w.drawStandbys()
	}
	w.drawSeeds()
	w.trace("seed %d: %+v", seed, *p)
	for _, r := range w.regions {
		w.trace("%s: %d nodes, %d at most, which join %v and %v", r.name, r.nodes, r.maxSize, r.join, r.joinAll)
	}
	return w
}

// drawRegion draws one region alone.
func (w *world) drawRegion() {
	nodes := 3
	if w.rand.IntN(3) == 0 {
		nodes = 4 + w.rand.IntN(2)
	}
	maxSize := nodes
	if w.rand.IntN(3) == 0 || w.often == oftenResize {
		maxSize += 1 + w.rand.IntN(maxNodes-nodes)
	}
	if !w.plan.shared && w.rand.IntN(3) == 0 { // as cartd demo has it
		nodes, maxSize = 2, 2+maxSize-nodes
	}
	if nodes == 5 && w.rand.IntN(2) == 0 {
		w.plan.tolerate = 2
	}
	w.addRegion(nodes, maxSize)
}

// drawRegions draws several regions.
func (w *world) drawRegions(n int) {
	w.network.far = time.Duration(20+w.rand.IntN(21)) * time.Millisecond
	if w.rand.IntN(3) == 0 {
		w.network.rate = 50_000 + w.rand.IntN(200_000)
	}
	w.plan.shared = true
	if w.plan.outbox > 0 { // so much as a comparison takes, which crosses as one piece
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
		w.plan.replicas = 2 // so that bridges own little
	}
}

// run runs it, and returns why it failed.
func (w *world) run() string {
	w.probe()
	w.checkPeriodically()
	w.start(nil, "director", func() {
		if w.customers != nil {
			w.directCustomers()
		} else {
			w.direct()
		}
		w.over = true
	})
	for !w.over && w.failure == "" && w.panicked == "" {
		w.step()
		if w.steps > 5_000_000 {
			w.fail("liveness", "the run exceeded its step limit")
		}
	}
	if w.panicked != "" {
		w.failure = w.panicked
		w.release()
		return w.failure // locks may be held
	}
	w.end()
	return w.failure
}

// direct is the way of a run.
func (w *world) direct() {
	for _, r := range w.regions {
		for _, m := range r.machines[:r.nodes] {
			w.boot(m)
			w.sleep(time.Duration(w.rand.IntN(int(200*time.Millisecond))), nil)
		}
		if r.maxSize > r.nodes {
			w.startFault(func(*world) { r.resize() })
		}
	}
	w.shopping = true
	shoppers, followers := w.openShop(), w.openStreams()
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
	if w.plan.lag > 0 {
		w.lastFailover()
	}
	w.converge()
	// An idle hour is slow to simulate with a standby, since nodes then poll the database and expire retained writes.
	if w.plan.clocks && (w.often == "purge" || w.rand.IntN(6) == 0 && w.plan.lag == 0) {
		w.purges()
	}
	w.probeAllNodes()
	w.endStreams(followers)
	w.closeAll()
}

// openShop starts the sessions.
func (w *world) openShop() (shoppers []chan struct{}) {
	for i := range w.plan.sessions {
		s := &session{
			world: w, name: fmt.Sprintf("s%d", i), home: w.machines[w.rand.IntN(len(w.machines))],
			echoes: w.rand.IntN(3) > 0, hops: [...]float64{0, 0.1, 0.5, 1}[w.rand.IntN(4)],
		}
		done := make(chan struct{})
		shoppers = append(shoppers, done)
		w.start(nil, s.name, func() {
			defer close(done)
			if i > 2 || i > 0 && w.rand.IntN(2) == 0 { // shares a cart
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

// How long healing may take.
const (
	rejoinTimeout    = 22 * time.Second // a period of the rejoin loop and a dial
	placementQuiet   = time.Second      // nothing has changed in who owns what
	placementTimeout = 45 * time.Second // who joins is active, and who was lost owns nothing any more
	convergeTimeout  = 5 * time.Second  // all replicas are equal after the last link is up, and it is clear who owns them
	lowMemoryExtra   = 10 * time.Second // where memory is short: what was refused waits for the database to have the rest
	saveTimeout      = 12 * time.Second // and the database has all: as long as the third owner waits
	releaseTimeout   = 25 * time.Second // and nobody keeps what is not its own: as long as who is no owner waits to save it
	rescanTimeout    = time.Minute      // a node looks for what the database has no more
	clockSyncTime    = 2 * time.Second  // nodes tell each other what their clocks say
	staleLinkTime    = 4 * time.Second  // a link that has lost a frame is taken for dead

	// crossIn is how much longer it takes where there are several regions: a change whose author died before it sent it
	// there is found when they are compared without a reason, and that gets lost where a bridge does not know the way
	// back yet.
	multiRegionExtra = 10*time.Second + 3*time.Second
)

// healIn is how long the replicas may differ.
func (w *world) convergeTimeout() time.Duration {
	d := convergeTimeout
	if w.plan.memory < 1<<20 {
		d += lowMemoryExtra
	}
	return d + w.multiRegionExtra()
}

// crossIn is how much longer it takes where there are several regions.
func (w *world) multiRegionExtra() time.Duration {
	if len(w.regions) > 1 {
		return multiRegionExtra
	}
	return 0
}

// converge waits until the replicas are equal.
func (w *world) converge() {
	if !w.plan.shared { // no database takes what such a link does not bring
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
	if reason = w.check.misrouted(); reason != "" {
		w.fail("placement", "%s", reason)
		return
	}
	if w.rand.IntN(4) == 0 { // when nobody writes, which would save the cart again
		w.until(releaseTimeout, func() bool { return w.check.leftOver() == "" })
		w.goBack()
	}
	if !w.until(rescanTimeout+saveTimeout, w.check.cameBack) {
		w.fail("came-back", "%d carts were not saved again after a database rollback or failover", len(w.check.lostCommits))
		return
	}
	// What a node that is gone for good has told the database alone, the others find when they look there. Where
	// another one takes its place, that one looks at once.
	gone := w.count["leaves"]+w.count["machines lost"] > 0
	began := w.now
	if !w.until(w.convergeTimeout(), func() bool { reason = w.check.differences(!gone); return reason == "" }) {
		w.fail("convergence", "%v after placement settled: %s", w.convergeTimeout(), reason)
		return
	}
	if !w.until(rescanTimeout+convergeTimeout, func() bool { reason = w.check.differences(true); return reason == "" }) {
		w.fail("convergence", "%v after the nodes converged: %s", rescanTimeout+convergeTimeout, reason)
		return
	}
	w.trace("all replicas are equal after %v", w.now-began)
	w.slowest = max(w.slowest, w.now-began)
	if !w.until(saveTimeout, func() bool { reason = cmp.Or(w.check.stillPending(), w.check.unsaved()); return reason == "" }) {
		w.fail("convergence", "%v after the replicas converged: %s", saveTimeout, reason)
		return
	}
	w.awaitRelease()
}

// letGo waits until nobody keeps anything of a cart that is not its own.
func (w *world) awaitRelease() {
	began, reason := w.now, ""
	if !w.until(releaseTimeout, func() bool { reason = w.check.leftOver(); return reason == "" }) {
		w.fail("left-over", "%v after the owners converged: %s", releaseTimeout, reason)
		return
	}
	w.trace("nobody keeps what is not its own after %v", w.now-began)
}

// lookAtAll has every node take a write and show every cart.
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
			w.until(saveTimeout, func() bool { // where memory is short, it waits for the database
				w.serveDirectly(n, q, a)
				return reasonOf(a.err) != cart.ServiceOverCapacity
			})
			if a.err != nil {
				w.fail("liveness", "%s rejected a write to %s after all faults ended: %v", n.name(), s.label, a.err)
			}
		}
	}
	reason, within := "", saveTimeout+w.multiRegionExtra()
	if !w.until(within, func() bool { reason = cmp.Or(w.check.differences(true), w.check.stillPending()); return reason == "" }) {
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
			w.until(saveTimeout, func() bool { // what it has just loaded may be older than what it holds beside
				w.serveDirectly(n, q, a)
				return a.err == nil && (a.state.Erased || a.state.VV.Descends(s.shown)) || reasonOf(a.err) == cart.NotFound
			})
			switch {
			case a.err == nil:
				w.check.final(n, s, a.state)
			case reasonOf(a.err) == cart.NotFound && (s.erasing || len(s.shown) == 0 && w.nowhere(s)):
			case reasonOf(a.err) == cart.NotFound && len(s.shown) > 0:
				w.fail("lost-write", "%s returned not found for %s", n.name(), s.label)
			default:
				w.fail("liveness", "%s cannot read %s after all faults ended: %v", n.name(), s.label, a.err)
			}
		}
	}
}

// nowhere reports whether nobody has anything of a cart, which its creation may come to.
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

// atOnce has a node answer a request, without a network between it and the client.
func (w *world) serveDirectly(n *node, q *request, a *response) {
	done := make(chan struct{})
	w.start(n, n.name()+" probe", func() {
		defer close(done)
		n.serve(n.running, q, a)
	}).request = q
	w.wait(done, nil, nil)
}

// closeAll closes all nodes.
func (w *world) closeAll() {
	for _, n := range w.live() {
		n.exit()
	}
}

// end closes what a failure left open, and checks that nobody is left waiting.
func (w *world) end() {
	defer w.release()
	failure := w.failure
	w.failure = "" // what else fails tells only of a run that has not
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

// lookOften looks at all memories, again and again.
func (w *world) checkPeriodically() {
	w.after(w.pace(100*time.Millisecond), func() {
		if w.impaired() {
			w.impairedAt = w.now
		}
		w.check.checkAll()
		w.check.settle()
		w.checkPeriodically()
	})
}

// freshID makes sure that the id that is drawn next begins like that of no other cart: what order the
// carts of a shard are looked at in is for the Go runtime to decide.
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

// hasShard reports whether a cart begins with a byte: whether it is in that shard.
func (w *world) hasShard(first byte) bool {
	return slices.ContainsFunc(w.check.subjects, func(s *trackedCart) bool { return s.id[0] == first })
}

// fail ends the run.
func (w *world) fail(checker, format string, args ...any) {
	if w.failure == "" {
		w.failure = checker + ": " + fmt.Sprintf(format, args...)
		w.trace("FAILED %s", w.failure)
	}
}

func (w *world) failed() bool { return w.failure != "" }

// log keeps the last lines of a trace, and a hash of all.
type log struct {
	out   io.Writer // gets all lines, if not nil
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

// trace notes an event.
func (w *world) trace(format string, args ...any) {
	w.log.add(fmt.Sprintf("%10.4f ", w.now.Seconds()*1000) + fmt.Sprintf(format, args...))
}

// label names a cart.
func (w *world) label(id cart.ID) string {
	if s := w.check.byID[id]; s != nil {
		return s.label
	}
	return id.String()
}

// vector writes a version vector in short.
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
