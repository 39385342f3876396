package sim

import (
	"errors"
	"slices"
	"time"

	"cartd/gossip/replication"
)

// network holds the connectivity and quality of the simulated network.
type network struct {
	blocked   [maxMachines][maxMachines]bool // blocked directions, indexed by source and destination machine
	severed   [maxRegions][maxRegions]bool   // blocked directions, indexed by source and destination region
	latency   time.Duration                  // typical latency within a region; a frame takes between half and twice this
	far       time.Duration                  // typical latency between regions
	lose      float64                        // fraction of frames that are lost without the link closing
	duplicate float64
	reorder   float64

	rate int                                   // bytes per second from one region to another, shared by all links; 0 is unlimited
	free [maxRegions][maxRegions]time.Duration // when each such path will have transmitted its queued bytes
}

const (
	maxNodes    = 9  // largest size of a single region
	maxMachines = 64 // largest total across all regions, which only NODES comes near
)

// end is one endpoint of a link.
type end struct {
	node     *node
	other    *end
	up       bool
	closed   bool
	incoming []flight // sorted by arrival time
	arrival  *timer
	reading  bool
	pump     *timer
}

// flight is a frame in flight and its arrival time.
type flight struct {
	at    time.Duration
	frame []byte
}

func (w *world) passes(from, to *node) bool {
	return !w.network.blocked[from.machine.number][to.machine.number] &&
		!w.network.severed[from.region().number][to.region().number]
}

// reaches reports whether a and b are both alive and can communicate in both directions.
func (w *world) reaches(a, b *node) bool {
	return !a.dead && !b.dead && w.passes(a, b) && w.passes(b, a)
}

// delay draws the latency of a message between two processes.
func (w *world) delay(from, to *node) time.Duration {
	if from.region() != to.region() {
		return w.vary(w.network.far)
	}
	return w.vary(w.network.latency)
}

// throttle queues bytes on the bandwidth-limited path between two processes, and returns when they will have been
// transmitted. Without a limit, it returns the current time.
func (w *world) throttle(from, to *node, bytes int) time.Duration {
	if w.network.rate == 0 || from.region() == to.region() {
		return w.now
	}
	free := &w.network.free[from.region().number][to.region().number]
	*free = max(*free, w.now) + time.Duration(bytes)*time.Second/time.Duration(w.network.rate)
	return *free
}

// vary draws a duration between half and twice usual, with an occasional spike of up to 60 ms more.
func (w *world) vary(usual time.Duration) time.Duration {
	d := usual/2 + time.Duration(w.rand.Int64N(int64(usual)*3/2))
	if w.rand.IntN(100) == 0 {
		d += time.Duration(w.rand.IntN(int(60 * time.Millisecond)))
	}
	return d
}

// dial opens this node's missing links. Of each pair, the node with the smaller start id dials, with a random delay
// between attempts.
func (n *node) dial() {
	w := n.world
	for _, p := range n.toLink() {
		start := p.start()
		if start <= n.member.Start || n.ends[start] != nil || w.now < n.redial[start] {
			continue
		}
		n.redial[start] = w.now + time.Duration(100+w.rand.IntN(1900))*time.Millisecond
		if w.reaches(n, p.node) {
			w.connect(n, p.node)
		}
	}
}

// connect simulates the handshake of a link. It comes up at the acceptor after one network delay, and at the dialer
// after another.
func (w *world) connect(dialer, acceptor *node) {
	near, far := &end{node: dialer}, &end{node: acceptor}
	near.other, far.other = far, near
	dialer.ends[acceptor.member.Start] = near
	w.after(w.delay(dialer, acceptor), func() {
		if acceptor.dead || near.closed || checkLink(dialer, acceptor) != nil {
			near.close("refused")
			return
		}
		if earlier := acceptor.ends[dialer.member.Start]; earlier != nil {
			earlier.close("another link came up")
		}
		acceptor.ends[dialer.member.Start] = far
		far.open()
		w.after(w.delay(acceptor, dialer), near.open)
	})
}

func (e *end) open() {
	n := e.node
	if n.dead || e.closed || e.up {
		return
	}
	w, other := n.world, e.other.node
	if err := checkLink(n, other); err != nil { // one side may have stopped being a bridge during the handshake
		e.close(err.Error())
		return
	}
	e.up = true
	w.count["links"]++
	w.trace("%s: link with %s is up", n.name(), other.name())
	peer := other.member
	peer.State = replication.Joining // a real handshake also reports the peer as joining
	if other.region() != n.region() {
		peer.GossipAddr = other.wan.address()
		w.count["remote links"]++
	}
	if err := n.core.Up(peer, replication.MaxWire); err != nil {
		w.fail("liveness", "%s: Up: %v", n.name(), err)
	}
	e.arrive()
}

// close closes this endpoint. The other endpoint is closed after a network delay, unless a partition drops the
// notification.
func (e *end) close(reason string) {
	if e.closed {
		return
	}
	n := e.node
	w := n.world
	e.closed = true
	if n.ends[e.other.node.member.Start] == e {
		delete(n.ends, e.other.node.member.Start)
	}
	e.incoming = nil
	if e.up && !n.dead {
		w.trace("%s: link with %s is down: %s", n.name(), e.other.node.name(), reason)
		n.core.Down(e.other.node.member.Start, errors.New(reason))
	}
	if e.up {
		n.cutOff = w.now
	}
	e.up = false
	w.after(w.delay(n, e.other.node), func() {
		if w.passes(n, e.other.node) {
			e.other.close("the other side closed")
		}
	})
}

// hangUp closes the links of a dying process. Each peer notices either after a network delay or only when the link
// becomes stale. Until then, frames that were already sent still arrive.
func (n *node) hangUp() {
	w := n.world
	silent := w.rand.IntN(4) == 0 // like a power failure, which sends no reset
	for _, p := range w.processes {
		e := n.ends[p.member.Start]
		if e == nil {
			continue
		}
		e.closed, e.up, e.incoming = true, false, nil
		if !silent {
			w.after(w.delay(n, p), func() {
				if w.passes(n, p) {
					e.other.close("the other side is gone")
				}
			})
		}
	}
	clear(n.ends)
}

// wake implements CoreOptions.Wake by scheduling a send. It is called with the Core's mutex held, so it must not call
// the Core.
func (n *node) wake(peer uint64) {
	e := n.ends[peer]
	if e == nil || e.closed || n.dead {
		return
	}
	if e.pump != nil && e.pump.at > n.world.now {
		e.pump.stopped = true
		e.pump = nil
	}
	if e.pump == nil {
		e.pump = n.world.after(0, e.send)
	}
}

// send transmits all frames that the Core has ready, and schedules the next call if the Core asks for one.
func (e *end) send() {
	e.pump = nil
	n := e.node
	if e.closed || n.dead || !e.up {
		return
	}
	for {
		frame, again := n.core.Next(e.other.node.member.Start, nil)
		if len(frame) > 0 {
			e.transmit(frame)
			continue
		}
		if again > 0 && e.pump == nil {
			e.pump = n.world.after(again, e.send)
		}
		return
	}
}

func (e *end) transmit(frame []byte) {
	w := e.node.world
	w.count["frames"]++
	chance := w.rand.Float64()
	lost := chance < w.network.lose
	w.trace("%s → %s %d B%s", e.node.name(), e.other.node.name(), len(frame), map[bool]string{true: ", lost"}[lost])
	if lost {
		w.count["lost"]++
		return
	}
	if e.other.closed {
		return
	}
	at := w.throttle(e.node, e.other.node, len(frame)) + w.delay(e.node, e.other.node)
	in := &e.other.incoming
	if w.network.reorder > 0 && w.rand.Float64() < w.network.reorder {
		w.count["reordered"]++
	} else if len(*in) > 0 {
		at = max(at, (*in)[len(*in)-1].at)
	}
	e.other.expect(flight{at, frame})
	if w.network.duplicate > 0 && w.rand.Float64() < w.network.duplicate {
		w.count["duplicated"]++
		e.other.expect(flight{at + w.delay(e.node, e.other.node), frame})
	}
	e.other.arrive()
}

func (e *end) expect(f flight) {
	i := len(e.incoming)
	for i > 0 && e.incoming[i-1].at > f.at {
		i--
	}
	e.incoming = slices.Insert(e.incoming, i, f)
}

// arrive starts an activity that reads the frames that are due, or schedules itself for later. Reading needs an
// activity because Receive may block.
func (e *end) arrive() {
	n := e.node
	w := n.world
	switch {
	case e.closed || n.dead || !e.up || e.reading || len(e.incoming) == 0:
	case e.incoming[0].at > w.now:
		e.comeBack(e.incoming[0].at)
	case !w.passes(e.other.node, n):
		e.comeBack(w.now + 40*time.Millisecond) // TCP retransmits
	default:
		e.reading = true
		w.start(n, n.name()+" link", e.read)
	}
}

// read passes the frames that have arrived to the Core.
func (e *end) read() {
	n := e.node
	w := n.world
	from := e.other.node
	for !e.closed && len(e.incoming) > 0 && e.incoming[0].at <= w.now && w.passes(from, n) {
		frame := e.incoming[0].frame
		e.incoming = e.incoming[1:]
		w.trace("%s ← %s %d B", n.name(), from.name(), len(frame))
		if err := n.core.Receive(from.member.Start, frame); err != nil {
			w.trace("%s ← %s: %v", n.name(), from.name(), err)
			e.close(err.Error())
		}
	}
	e.reading = false
	e.arrive()
}

func (e *end) comeBack(at time.Duration) {
	w := e.node.world
	if e.arrival != nil && !e.arrival.stopped {
		if e.arrival.at <= at {
			return
		}
		e.arrival.stopped = true
	}
	var t *timer
	t = w.after(at-w.now, func() {
		t.stopped = true
		e.arrive()
	})
	e.arrival = t
}

// linked reports whether all expected links are up at both ends: between all processes of a region, and between bridges
// of different regions. Every process must also have routes to all other regions.
func (w *world) linked() bool {
	live := w.live()
	return w.linkedAmong(live) && !slices.ContainsFunc(live, func(n *node) bool { return !n.reachesAll() })
}

// linkedAmong reports whether all expected links among the given processes are up at both ends.
func (w *world) linkedAmong(nodes []*node) bool {
	for _, a := range nodes {
		for _, b := range nodes {
			same := a.region() == b.region()
			if a == b || !same && !(a.bridge && b.bridge) {
				continue
			}
			if e := a.ends[b.member.Start]; e == nil || !e.up {
				return false
			}
		}
	}
	return true
}

// live returns the running processes in the order in which they started.
func (w *world) live() (live []*node) {
	for _, n := range w.processes {
		if !n.dead {
			live = append(live, n)
		}
	}
	return live
}
