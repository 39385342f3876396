package replication

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"cartd/internal/base/lookup"
	"cartd/internal/base/slots"
)

// testCluster connects several Cores through in-memory queues under a simulated clock. It drives them as gossip.Node
// does, but deterministically: it runs their jobs, calls Next only after Wake or a requested delay, and delivers frames
// unless the test drops them.
type testCluster struct {
	t      tester
	now    time.Time
	nodes  []*testNode // indexed by start id minus 1
	change []func(*CoreOptions)

	// intercept, if not nil, is called for each frame and returns the frames to deliver in its place.
	intercept func(from, to *testNode, frame []byte) [][]byte
	// redial makes every tick reconnect the closed links within each region.
	redial bool
	// unlinked lists members that have no node, so they never get a link.
	unlinked []Member
	// paddings overrides the default padding of individual carts.
	paddings map[[16]byte][]byte
	// clockOffset is the wall clock offset of nodes that are added from now on.
	clockOffset time.Duration
	// latency is the one-way delay of a frame.
	latency time.Duration
	// pathFor, if not nil, returns the slow path between two nodes, or nil to use latency instead.
	pathFor func(from, to *testNode) *slowPath

	frames      int // number of frames sent
	largest     int // size of the largest frame in bytes
	backlog     int // largest size of any outbox in bytes
	trace       uint64
	linksClosed int
}

// tester is the common subset of testing.T and rapid.T.
type tester interface {
	Helper()
	Context() context.Context
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
}

// testNode is a node of a testCluster.
type testNode struct {
	*Core
	name        string
	start       uint64
	self        Member
	gone        bool
	hangs       bool          // the node runs no jobs
	clockOffset time.Duration // how far its wall clock is ahead
	cluster     *testCluster
	carts       *eventCarts
	jobs        []job // one FIFO queue for all peers, which keeps each peer's jobs in order
	wakeAt      map[uint64]time.Time
	wire        map[uint64][]flight // frames in flight, by recipient
}

// flight is a frame in flight and its arrival time.
type flight struct {
	frame []byte
	at    time.Time
}

type job struct {
	peer uint64
	run  func(context.Context)
}

// newTestCluster returns a cluster of n nodes that are members of one region but have no links.
func newTestCluster(t tester, n int, change ...func(*CoreOptions)) *testCluster {
	s := &testCluster{t: t, now: time.UnixMilli(1_700_000_000_000), change: change}
	for i := range n {
		s.add(memberOf(uint64(i + 1)))
	}
	s.syncMembers()
	return s
}

// add starts a node that no other node knows yet.
func (s *testCluster) add(m Member) *testNode {
	a := &testNode{name: m.Name, start: m.Start, self: m, cluster: s, clockOffset: s.clockOffset, wakeAt: map[uint64]time.Time{}, wire: map[uint64][]flight{}}
	a.carts = &eventCarts{node: a, carts: map[[16]byte]vector{}, seeded: true}
	o := CoreOptions{
		Self: m, Carts: a.carts, Replicas: 3, Tolerate: 1, Logger: slog.New(slog.DiscardHandler),
		Now:   func() time.Time { return s.now },
		Wall:  func() time.Time { return s.now.Add(a.clockOffset) },
		Rand:  rand.New(rand.NewPCG(1, m.Start)),
		Spawn: func(peer uint64, run func(context.Context)) { a.jobs = append(a.jobs, job{peer, run}) },
		Wake:  func(peer uint64) { a.wakeAt[peer] = s.now },
	}
	for _, f := range s.change {
		f(&o)
	}
	a.Core = NewCore(o)
	s.nodes = append(s.nodes, a)
	return a
}

// live returns the nodes that have not been killed.
func (s *testCluster) live() []*testNode {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(a *testNode) bool { return a.gone })
}

// syncMembers gives each live node the current member list of its region.
func (s *testCluster) syncMembers() {
	members := map[string][]Member{}
	for _, a := range s.live() {
		members[a.self.Region] = append(members[a.self.Region], a.self)
	}
	for _, m := range s.unlinked {
		members[m.Region] = append(members[m.Region], m)
	}
	for _, a := range s.live() {
		a.SetMembers(members[a.self.Region])
	}
}

// setState changes a node's member state and announces it to its region.
func (s *testCluster) setState(a *testNode, state MemberState) {
	a.self.State = state
	a.SetDraining(state == Draining)
	s.syncMembers()
}

// kill stops a node without draining, closes its links and removes it from the member lists.
func (s *testCluster) kill(a *testNode) {
	for _, b := range s.live() {
		if b != a && a.linkedLocked(b.start) != nil {
			s.down(a, b, "end")
		}
	}
	a.gone, a.jobs = true, nil
	s.syncMembers()
}

// memberOf returns an active member with the given start id, and a name and address derived from it.
func memberOf(start uint64) Member {
	name := string(rune('a' + start - 1))
	return Member{Start: start, Name: name, GossipAddr: name + ":7946", State: Active}
}

// connected returns a cluster of n nodes that are linked and in sync.
func connected(t tester, n int, change ...func(*CoreOptions)) *testCluster {
	s := newTestCluster(t, n, change...)
	s.connect()
	s.run(3 * time.Second)
	for _, a := range s.nodes {
		if !a.Synced() {
			t.Fatalf("%s is not synced: %+v", a.name, a.Status())
		}
	}
	return s
}

// connect links every pair of live nodes in the same region that is not linked yet.
func (s *testCluster) connect() {
	live := s.live()
	for i, a := range live {
		for _, b := range live[i+1:] {
			if a.self.Region == b.self.Region && a.linkedLocked(b.start) == nil {
				s.up(a, b)
			}
		}
	}
}

func (s *testCluster) up(a, b *testNode) {
	for _, pair := range [][2]*testNode{{a, b}, {b, a}} {
		if err := pair[0].Up(pair[1].self, MaxWire); err != nil {
			s.t.Fatalf("%v", err)
		}
	}
}

// down closes the link between a and b and drops its frames in flight.
func (s *testCluster) down(a, b *testNode, reason string) {
	for _, pair := range [][2]*testNode{{a, b}, {b, a}} {
		delete(pair[0].wire, pair[1].start)
		delete(pair[0].wakeAt, pair[1].start)
		pair[0].Down(pair[1].start, errors.New(reason))
	}
	s.linksClosed++
}

func (s *testCluster) node(start uint64) *testNode { return s.nodes[start-1] }

// settle runs jobs and exchanges frames until nothing more can happen without advancing the clock.
func (s *testCluster) settle() {
	for steps := 0; ; steps++ {
		if steps == 1_000_000 {
			s.t.Fatalf("the cluster does not settle")
		}
		progress := false
		for _, a := range s.nodes {
			progress = a.work() || progress
			progress = a.write() || progress
		}
		for _, a := range s.nodes {
			progress = a.deliver() || progress
		}
		if !progress {
			return
		}
	}
}

// run advances the clock by d, with millisecond resolution and a tick every 10 ms.
func (s *testCluster) run(d time.Duration) {
	for end := s.now.Add(d); ; {
		s.settle()
		if !s.now.Before(end) {
			return
		}
		s.now = s.next(end)
		if s.now.UnixMilli()%10 == 0 {
			s.tick()
		}
	}
}

// next returns the next millisecond in which something may happen, or end if that is earlier.
func (s *testCluster) next(end time.Time) time.Time {
	soonest := s.now.Add(time.Duration(10-s.now.UnixMilli()%10) * time.Millisecond) // the next tick
	for _, a := range s.nodes {
		for _, at := range a.wakeAt {
			at = at.Add(time.Millisecond - 1).Truncate(time.Millisecond)
			if at.After(s.now) && at.Before(soonest) {
				soonest = at
			}
		}
		for _, frames := range a.wire {
			if len(frames) > 0 && frames[0].at.Before(soonest) {
				soonest = frames[0].at
			}
		}
	}
	if end.Before(soonest) {
		return end
	}
	return soonest
}

func (s *testCluster) tick() {
	for _, a := range s.live() {
		for _, stale := range a.Tick() {
			if a.linkedLocked(stale) != nil {
				s.down(a, s.node(stale), "stale")
			}
		}
	}
	if s.redial {
		s.connect()
	}
}

// work runs the node's oldest job and reports whether it ran one.
func (a *testNode) work() bool {
	if len(a.jobs) == 0 || a.hangs {
		return false
	}
	next := a.jobs[0]
	a.jobs = a.jobs[1:]
	next.run(a.cluster.t.Context())
	return true
}

// write calls Next for each peer that is due, and puts the resulting frames in flight.
func (a *testNode) write() (wrote bool) {
	for _, b := range a.cluster.nodes {
		at, asked := a.wakeAt[b.start]
		if !asked || at.After(a.cluster.now) {
			continue
		}
		delete(a.wakeAt, b.start)
		if p := a.linkedLocked(b.start); p != nil {
			a.cluster.backlog = max(a.cluster.backlog, p.out.bytes)
		}
		for {
			frame, again := a.Next(b.start, nil)
			if again > 0 {
				a.wakeAt[b.start] = a.cluster.now.Add(again)
			}
			if len(frame) == 0 {
				break
			}
			wrote = true
			a.cluster.recordFrame(a, b, frame)
			a.wire[b.start] = append(a.wire[b.start], flight{frame, a.cluster.arrival(a, b, len(frame))})
		}
	}
	return wrote
}

// arrival returns the arrival time of a frame that is sent now.
func (s *testCluster) arrival(from, to *testNode, bytes int) time.Time {
	if s.pathFor != nil {
		if w := s.pathFor(from, to); w != nil {
			return w.send(bytes, s.now)
		}
	}
	return s.now.Add(s.latency)
}

func (s *testCluster) recordFrame(from, to *testNode, frame []byte) {
	s.frames++
	s.largest = max(s.largest, len(frame))
	s.trace = mix(s.trace ^ from.start<<8 ^ to.start)
	s.trace = mix(s.trace ^ uint64(crc32.ChecksumIEEE(frame)))
}

// deliver delivers at most one due frame on each of the node's outgoing links.
func (a *testNode) deliver() (delivered bool) {
	for _, b := range a.cluster.nodes {
		frames := a.wire[b.start]
		if len(frames) == 0 || frames[0].at.After(a.cluster.now) {
			continue
		}
		a.wire[b.start] = frames[1:]
		arrive := [][]byte{frames[0].frame}
		if a.cluster.intercept != nil {
			arrive = a.cluster.intercept(a, b, frames[0].frame)
		}
		for _, frame := range arrive {
			if err := b.Receive(a.start, frame); err != nil && !errors.Is(err, errDown) {
				a.cluster.t.Fatalf("%s from %s: %v", b.name, a.name, err)
			}
		}
		delivered = true
	}
	return delivered
}

// link returns a's status of its link with b.
func (a *testNode) link(b *testNode) LinkStatus {
	for _, l := range a.Status().Links {
		if l.Start == b.start {
			return l
		}
	}
	a.cluster.t.Fatalf("%s has no link status for %s", a.name, b.name)
	return LinkStatus{}
}

// owners returns the indices of the nodes that consider themselves owners of a cart, in rank order.
func (s *testCluster) owners(id [16]byte) (owners []int) {
	for i, a := range s.nodes {
		if a.ownsSlot(slots.Of(id)) {
			owners = append(owners, i)
		}
	}
	slices.SortFunc(owners, func(i, j int) int { return s.nodes[i].Rank(id) - s.nodes[j].Rank(id) })
	return owners
}

// expectEqual checks that all nodes have the same carts. Unless n is negative, there must be n of them.
func (s *testCluster) expectEqual(n int) {
	s.t.Helper()
	first := s.nodes[0].carts
	if n >= 0 && len(first.carts) != n {
		s.t.Errorf("%s has %d carts, want %d", s.nodes[0].name, len(first.carts), n)
	}
	for _, a := range s.nodes[1:] {
		if *a.carts.Digests() == *first.Digests() {
			continue
		}
		for id, v := range first.carts {
			if !bytes.Equal(v.encode(), a.carts.carts[id].encode()) {
				s.t.Errorf("%x is %v at %s and %v at %s", id, v, s.nodes[0].name, a.carts.carts[id], a.name)
				break
			}
		}
		s.t.Errorf("digests differ: %s has %d carts, %s has %d", s.nodes[0].name, len(first.carts), a.name, len(a.carts.carts))
	}
}

// eventCarts is a fake Carts in which a cart's state is only its number of events per author.
type eventCarts struct {
	node   *testNode
	carts  map[[16]byte]vector
	slots  [Slots][][16]byte // sorted cart ids of each slot
	seeded bool
	stored map[[16]byte]bool // carts without unsaved changes

	reject     func(id [16]byte) bool // if not nil, selects the carts whose payloads are rejected
	onDiskOnly bool                   // carts can be fetched only through Reload
	broken     bool                   // loading any cart fails
	stateless  bool                   // State, Durable and Unsaved fail
	tolerant   bool                   // accept arbitrary payloads and vectors, for fuzzing
	marks      []string
	lost       []uint64
	delivered  int // payloads received
	states     int // whole carts accepted
	arrived    int // payloads received from remote regions
	nonDurable int // remote payloads that were not durable in their region
	vectors    int // calls to Vector
	reloads    int // lookups through Reload

	keeps     int // calls to Keep
	own, held slotSet
	unseeded  slotSet
}

// vector is a cart's state: the number of events of each author, indexed by start id.
type vector [16]uint64

func (v vector) encode() (b []byte) {
	for _, n := range v {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

func decodeVector(b []byte) (v vector) {
	for i := range v {
		v[i] = binary.BigEndian.Uint64(b[8*i:])
	}
	return v
}

// covers reports whether v includes all events of w.
func (v vector) covers(w vector) bool {
	for i := range v {
		if v[i] < w[i] {
			return false
		}
	}
	return true
}

// change creates an event and replicates it. It returns a pointer to the list of holders, which grows as
// acknowledgements arrive. Each holder is checked to really have the event.
func (a *testNode) change(id [16]byte) *[]uint64 {
	v := a.carts.carts[id]
	v[a.start]++
	a.carts.put(id, v)
	holders := new([]uint64)
	var alone vector
	alone[a.start] = v[a.start]
	a.Replicate(id, eventDelta(a.start, v[a.start]), func(holder uint64) {
		*holders = append(*holders, holder)
		a.cluster.expectHeld(holder, id, alone)
	})
	return holders
}

func (s *testCluster) expectHeld(holder uint64, id [16]byte, v vector) {
	s.t.Helper()
	if !s.node(holder).carts.carts[id].covers(v) {
		s.t.Errorf("cart %x: %s was counted as holding %v but has %v", id, s.node(holder).name, v, s.node(holder).carts.carts[id])
	}
}

// eventDelta encodes an event's author and sequence number as a 9-byte delta. A payload of any other length is a state.
func eventDelta(author, n uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{byte(author)}, n)
}

func (c *eventCarts) Deliver(_ uint64, id [16]byte, payload []byte) (held, needsState bool) {
	c.delivered++
	if c.reject != nil && c.reject(id) {
		return false, false
	}
	if c.tolerant {
		return len(payload)%2 == 0, len(payload)%3 == 0
	}
	v := c.carts[id]
	if len(payload) == 9 {
		author, n := payload[0], binary.BigEndian.Uint64(payload[1:])
		if n > v[author]+1 {
			return false, true
		}
		v[author] = max(v[author], n)
	} else {
		c.states++
		for i, n := range decodeVector(payload) {
			v[i] = max(v[i], n)
		}
	}
	c.put(id, v)
	return true, false
}

func (c *eventCarts) Arrive(_ string, durable bool, id [16]byte, payload []byte) (held, needsState bool) {
	c.arrived++
	if !durable {
		c.nonDurable++
	}
	return c.Deliver(0, id, payload)
}

func (c *eventCarts) Mark(from uint64, id [16]byte, mark []byte) {
	c.marks = append(c.marks, fmt.Sprintf("%d %x %s", from, id[:2], mark))
}

func (c *eventCarts) Recall(id [16]byte) ([]byte, bool) {
	v, known := c.carts[id]
	return v.encode(), known && !c.onDiskOnly
}

func (c *eventCarts) Reload(id [16]byte) func(context.Context) ([]byte, bool) {
	if !c.onDiskOnly {
		return nil
	}
	return func(context.Context) ([]byte, bool) {
		c.reloads++
		v, known := c.carts[id]
		return v.encode(), known
	}
}

// Keep immediately drops all carts outside the given slots.
func (c *eventCarts) Keep(own, held [Slots / 64]uint64) {
	c.keeps++
	c.own, c.held = own, held
	keep := c.own.or(&c.held)
	for slot, ids := range c.slots {
		if keep.has(slot) {
			continue
		}
		for _, id := range slices.Clone(ids) {
			c.evict(id)
		}
	}
}

func (c *eventCarts) Seeded() (slots [Slots / 64]uint64) {
	switch seeded := c.own; {
	case !c.seeded:
	case c.keeps == 0:
		slots = allSlots
	default:
		slots = seeded.without(&c.unseeded)
	}
	return slots
}

func (c *eventCarts) version(id [16]byte) uint64 {
	h := mix(mix(binary.BigEndian.Uint64(id[:])) ^ binary.BigEndian.Uint64(id[8:]))
	for _, n := range c.carts[id] {
		h = mix(h ^ n)
	}
	return h
}

func (c *eventCarts) Digests() *[Slots]uint64 {
	d := new([Slots]uint64)
	for id := range c.carts {
		d[slots.Of(id)] ^= c.version(id)
	}
	return d
}

func (c *eventCarts) EachVersion(from [16]byte, yield func(id [16]byte, version uint64) bool) {
	ids := c.slots[slots.Of(from)]
	i, _ := slices.BinarySearchFunc(ids, from, compareIDs)
	for _, id := range ids[i:] {
		if !yield(id, c.version(id)) {
			return
		}
	}
}

func compareIDs(a, b [16]byte) int { return bytes.Compare(a[:], b[:]) }

// EachUnsaved yields all carts that the test has not marked as stored.
func (c *eventCarts) EachUnsaved(from [16]byte, yield func(id [16]byte, version uint64) bool) {
	c.EachVersion(from, func(id [16]byte, version uint64) bool { return c.stored[id] || yield(id, version) })
}

// Unsaved loads nothing, so it works even if broken is set.
func (c *eventCarts) Unsaved(_ context.Context, id [16]byte) (payloads [][]byte, err error) {
	if c.stateless {
		return nil, errBroken
	}
	if v, known := c.carts[id]; known && !c.stored[id] {
		payloads = [][]byte{append(v.encode(), padding...)}
	}
	return payloads, nil
}

// save marks the given number of carts, starting at cart 0, as stored in the database.
func (c *eventCarts) save(carts int) {
	if c.stored == nil {
		c.stored = make(map[[16]byte]bool)
	}
	for n := range carts {
		c.stored[cartID(n)] = true
	}
}

// put sets a cart's state.
func (c *eventCarts) put(id [16]byte, v vector) {
	if _, known := c.carts[id]; !known {
		ids := c.slots[slots.Of(id)]
		i, _ := slices.BinarySearchFunc(ids, id, compareIDs)
		c.slots[slots.Of(id)] = slices.Insert(ids, i, id)
	}
	c.carts[id] = v
}

// evict removes a cart.
func (c *eventCarts) evict(id [16]byte) {
	delete(c.carts, id)
	c.slots[slots.Of(id)] = slices.DeleteFunc(c.slots[slots.Of(id)], func(other [16]byte) bool { return other == id })
}

var errBroken = errors.New("store unavailable")

func (c *eventCarts) Vector(_ context.Context, id [16]byte) ([]byte, bool, error) {
	if c.broken {
		return nil, false, errBroken
	}
	c.vectors++
	v, known := c.carts[id]
	return v.encode(), known, nil
}

func (c *eventCarts) Compare(_ context.Context, id [16]byte, other []byte) (ahead, behind bool, err error) {
	if c.broken {
		return false, false, errBroken
	}
	if c.tolerant {
		return len(other)%2 == 0, len(other)%3 == 0, nil
	}
	v, w := c.carts[id], decodeVector(other)
	return !w.covers(v), !v.covers(w), nil
}

// padding is appended to states to make them larger than vectors.
var padding = make([]byte, 300)

func (c *eventCarts) State(_ context.Context, id [16]byte) ([]byte, func(uint64), error) {
	if c.broken || c.stateless {
		return nil, nil, errBroken
	}
	v, known := c.carts[id]
	if !known {
		return nil, nil, nil
	}
	pad, special := c.node.cluster.paddings[id]
	if !special {
		pad = padding
	}
	return append(v.encode(), pad...), func(holder uint64) { c.node.cluster.expectHeld(holder, id, v) }, nil
}

func (c *eventCarts) Durable(ctx context.Context, id [16]byte) ([]byte, error) {
	payload, _, err := c.State(ctx, id)
	return payload, err
}

// Look gives no definite answer, like a node with a local store.
func (c *eventCarts) Look(id [16]byte, _ bool, reply func(lookup.Reply)) {
	switch payload, err := c.Durable(context.Background(), id); {
	case err != nil:
		reply(lookup.Reply{Verdict: lookup.Unavailable})
	case payload == nil:
		reply(lookup.Reply{Verdict: lookup.NotFound})
	default:
		reply(lookup.Reply{Verdict: lookup.Found, Payload: payload})
	}
}

func (c *eventCarts) Lost(peer uint64) { c.lost = append(c.lost, peer) }

// cartID returns the nth test cart id. The ids are spread over all slots.
func cartID(n int) (id [16]byte) {
	binary.BigEndian.PutUint64(id[:], mix(uint64(n)))
	binary.BigEndian.PutUint64(id[8:], uint64(n))
	return id
}
