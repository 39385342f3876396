package replication

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"cartd/internal/base/slots"
	"cartd/internal/testutil"
	"cartd/internal/testutil/property"
)

// connectedRegions returns a synced cluster with linked bridges and n nodes in each region. names is a space-separated
// list of regions.
func connectedRegions(t tester, n int, names string, change ...func(*CoreOptions)) *testCluster {
	s := newTestCluster(t, 0, change...)
	for i, name := range strings.Fields(names) {
		for j := range n {
			s.add(memberIn(name, uint64(i*n+j+1)))
		}
	}
	s.syncMembers()
	s.connect()
	s.linkBridges()
	s.run(5 * time.Second)
	for _, a := range s.nodes {
		if !a.Synced() || !a.SyncedAbroad() {
			t.Fatalf("%s is not synced: %+v", a.name, a.Status())
		}
	}
	return s
}

func memberIn(region string, start uint64) Member {
	m := memberOf(start)
	m.Region, m.WANAddr = region, "10.0.0.1:7948"
	return m
}

// linkBridges elects the bridges of all regions, links them, and closes the remote links of former bridges.
func (s *testCluster) linkBridges() {
	bridges := map[string][]Member{}
	for _, a := range s.live() {
		if _, done := bridges[a.self.Region]; !done {
			bridges[a.self.Region] = s.elected(a.self.Region)
		}
	}
	for _, a := range s.live() {
		is := false
		var remote []Member
		for region, elected := range bridges {
			if region != a.self.Region {
				remote = append(remote, elected...)
				continue
			}
			is = slices.ContainsFunc(elected, func(m Member) bool { return m.Start == a.start })
		}
		slices.SortFunc(remote, byElection)
		a.SetBridges(is, remote)
	}
	for _, a := range s.live() {
		for _, b := range s.live() {
			linked := a.linkedLocked(b.start) != nil
			switch both := a.Status().Bridge && b.Status().Bridge; {
			case a.self.Region >= b.self.Region:
			case both && !linked:
				s.up(a, b)
			case !both && linked:
				s.down(a, b, "no bridge any more")
			}
		}
	}
}

func (s *testCluster) elected(region string) []Member {
	var members []Member
	for _, a := range s.in(region) {
		members = append(members, a.self)
	}
	return elect(members)
}

// in returns the live nodes of a region.
func (s *testCluster) in(region string) []*testNode {
	return slices.DeleteFunc(s.live(), func(a *testNode) bool { return a.self.Region != region })
}

func (s *testCluster) bridges() []*testNode {
	return slices.DeleteFunc(s.live(), func(a *testNode) bool { return !a.Status().Bridge })
}

// nonBridge returns a node of the first region that is not a bridge.
func (s *testCluster) nonBridge() *testNode {
	for _, a := range s.in(s.nodes[0].self.Region) {
		if !a.Status().Bridge {
			return a
		}
	}
	s.t.Fatalf("every node is a bridge")
	return nil
}

// cutRegions closes all links between regions.
func (s *testCluster) cutRegions() {
	for _, a := range s.live() {
		for _, b := range s.live() {
			if a.self.Region < b.self.Region && a.linkedLocked(b.start) != nil {
				s.down(a, b, "cut")
			}
		}
	}
}

// cross creates an event at a, replicates it locally, and sends it to the remote regions as durable.
func (a *testNode) cross(id [16]byte) {
	a.change(id)
	a.Cross(id, eventDelta(a.start, a.carts.carts[id][a.start]), true, nil)
}

// ownersIn returns the start ids of the owners of a cart in a region, in ascending order.
func (s *testCluster) ownersIn(region string, id [16]byte) (starts []uint64) {
	for _, a := range s.in(region) {
		if a.ownsSlot(slots.Of(id)) {
			starts = append(starts, a.start)
		}
	}
	return starts
}

// expectOwned checks that each cart exists, and is identical on all its owners in all regions.
func (s *testCluster) expectOwned(ids ...[16]byte) {
	s.t.Helper()
	for _, id := range ids {
		if !slices.ContainsFunc(s.live(), func(a *testNode) bool { return a.carts.carts[id] != vector{} }) {
			s.t.Errorf("no node has cart %x", id[:4])
		}
	}
	s.expectOwnersAgree(ids)
}

// expectOwnersAgree checks that each cart is identical on all its owners in all regions. A cart may be absent from all
// of them.
func (s *testCluster) expectOwnersAgree(ids [][16]byte) {
	s.t.Helper()
	for _, id := range ids {
		var first *testNode
		for _, a := range s.live() {
			switch {
			case !a.ownsSlot(slots.Of(id)):
			case first == nil:
				first = a
			case a.carts.carts[id] != first.carts.carts[id]:
				s.t.Errorf("%x is %v at %s of %s and %v at %s of %s", id[:4], first.carts.carts[id], first.name, first.self.Region,
					a.carts.carts[id], a.name, a.self.Region)
			}
		}
	}
}

// trafficIn returns the envelopes in a frame.
func trafficIn(t tester, frame []byte) (all []envelope) {
	_, items, err := decodeFrame(frame)
	if err != nil {
		t.Fatalf("%v", err)
	}
	for _, it := range items {
		if it.kind != kindEnvelope {
			continue
		}
		x, err := decodeEnvelope(&it)
		if err != nil {
			t.Fatalf("%v", err)
		}
		all = append(all, x)
	}
	return all
}

// spy arranges for see to be called with each envelope that passes between regions.
func (s *testCluster) spy(see func(from, to *testNode, x envelope)) {
	s.intercept = func(from, to *testNode, frame []byte) [][]byte {
		if from.self.Region != to.self.Region {
			for _, x := range trafficIn(s.t, frame) {
				see(from, to, x)
			}
		}
		return [][]byte{frame}
	}
}

// A durable change promptly reaches its owners in all other regions, and only one copy is sent to each region.
func TestChangeIsSentToEachRegionOnce(t *testing.T) {
	for _, names := range []string{"eu us", "eu us ap"} {
		s := connectedRegions(t, 5, names)
		a := s.nonBridge()
		var ids [][16]byte
		for n := 0; len(ids) < 20; n++ {
			if id := cartID(n); a.ownsSlot(slots.Of(id)) {
				ids = append(ids, id)
			}
		}
		copies := map[string]int{}
		s.spy(func(_, to *testNode, x envelope) {
			if x.item.kind == kindDelta {
				copies[to.self.Region]++
			}
		})
		for _, id := range ids {
			a.cross(id)
		}
		s.run(10 * time.Millisecond)
		s.expectOwned(ids...)
		for _, region := range strings.Fields(names)[1:] {
			expect(t, "copies sent to "+region, copies[region], len(ids))
			for _, b := range s.in(region) {
				for _, id := range ids {
					if _, has := b.carts.carts[id]; has != b.ownsSlot(slots.Of(id)) {
						t.Errorf("%s has cart %x: got %v, want true only at its owners", b.name, id[:4], has)
					}
				}
			}
		}
		expect(t, "copies sent back to the author's region", copies["eu"], 0)
	}
}

// Each remote owner that holds a change sends its own receipt.
func TestRemoteOwnersHold(t *testing.T) {
	s := connectedRegions(t, 5, "eu us ap")
	a := s.nonBridge()
	expect(t, "remote processes", a.Abroad(), 6)
	for n := range 20 {
		id := cartID(n)
		if n%4 == 0 { // one owner rejects the change
			s.node(s.ownersIn("us", id)[0]).carts.reject = func(other [16]byte) bool { return other == id }
		}
		var holders []uint64
		var event vector
		event[a.start] = 1
		a.Cross(id, eventDelta(a.start, 1), false, func(holder uint64) {
			holders = append(holders, holder)
			s.expectHeld(holder, id, event)
			expect(t, "the holder is alive", a.Alive(holder), true)
		})
		s.settle()
		s.run(20 * time.Millisecond)
		slices.Sort(holders)
		want := slices.Concat(s.ownersIn("us", id), s.ownersIn("ap", id))
		if n%4 == 0 {
			want = want[1:]
		}
		expect(t, "holders", holders, want)
	}
	for _, b := range s.nodes[5:] {
		expect(t, "non-durable arrivals", b.carts.nonDurable, b.carts.arrived)
	}
	s.run(receiptTimeout + time.Second)
	expect(t, "receipts", a.receipts.queue.len(), 0)
	// A draining process does not count as a holder.
	id := cartID(1)
	leaver := s.node(s.ownersIn("us", id)[0])
	leaver.SetDraining(true)
	var holders []uint64
	a.Cross(id, eventDelta(a.start, 1), false, func(holder uint64) { holders = append(holders, holder) })
	s.settle()
	if slices.Contains(holders, leaver.start) {
		t.Errorf("draining node %s was counted as a holder", leaver.name)
	}
}

// A bridge does not confirm a change on behalf of owners that never received it.
func TestBridgeConfirmsNothing(t *testing.T) {
	s := connectedRegions(t, 5, "eu us")
	a, id := s.nonBridge(), cartID(1)
	s.intercept = func(from, to *testNode, frame []byte) [][]byte {
		if from.self.Region == "us" && to.self.Region == "us" {
			return nil
		}
		return [][]byte{frame}
	}
	var holders []uint64
	a.Cross(id, eventDelta(a.start, 1), false, func(holder uint64) { holders = append(holders, holder) })
	s.settle()
	for _, holder := range holders {
		if b := s.node(holder); !b.Status().Bridge || !b.ownsSlot(slots.Of(id)) || b.carts.carts[id][a.start] == 0 {
			t.Errorf("%s was counted as a holder, but is not a bridge that owns and has the cart", b.name)
		}
	}
}

// The author of a change gets its receipts even if the other bridge of its region hangs, whichever of the two that is.
func TestReceiptsArriveWhileOneBridgeHangs(t *testing.T) {
	for i := range uint64(2) {
		s := connectedRegions(t, 2, "eu us")
		a, hangs := s.node(1+i), s.node(2-i)
		s.intercept = func(from, to *testNode, frame []byte) [][]byte {
			if from == hangs || to == hangs {
				return nil
			}
			return [][]byte{frame}
		}
		var holders []uint64
		a.Cross(cartID(1), eventDelta(a.start, 1), false, func(holder uint64) { holders = append(holders, holder) })
		s.settle()
		slices.Sort(holders)
		expect(t, "holders while "+hangs.name+" hangs", holders, []uint64{3, 4})
	}
}

// When a bridge dies, repair through the other bridge recovers the envelopes that were lost with it.
func TestBridgeDies(t *testing.T) {
	s := connectedRegions(t, 4, "eu us")
	var ids [][16]byte
	for round := range 2 {
		bridge := s.node(s.elected("eu")[0].Start)
		lost := 0
		s.intercept = func(from, to *testNode, frame []byte) [][]byte {
			if from == bridge && to.self.Region != "eu" {
				lost += len(trafficIn(t, frame))
				return nil
			}
			return [][]byte{frame}
		}
		for n := range 50 {
			id := cartID(100*round + n)
			ids = append(ids, id)
			for _, region := range []string{"eu", "us"} {
				a := s.node(s.ownersIn(region, id)[0])
				if a == bridge {
					a = s.node(s.ownersIn(region, id)[1])
				}
				a.cross(id)
			}
		}
		s.run(500 * time.Millisecond)
		if lost == 0 {
			t.Fatal("no envelope was dropped, so the test proves nothing")
		}
		s.kill(bridge)
		s.intercept = nil
		s.run(100 * time.Millisecond)
		s.linkBridges()
		s.run(5 * time.Second)
		s.expectOwned(ids...)
	}
}

// Changes that regions made during a partition converge within five seconds after it heals.
func TestRegionsConvergeAfterPartition(t *testing.T) {
	s := connectedRegions(t, 3, "eu us ap")
	s.cutRegions()
	s.run(time.Second)
	for _, a := range s.nodes {
		expect(t, "remote processes", a.Abroad(), 0)
		for _, r := range a.Status().Regions {
			expect(t, "reachable", r.Reachable, false)
		}
	}
	var ids [][16]byte
	for n := range 1000 {
		id := cartID(n % 700)
		ids = append(ids, id)
		s.nodes[n%9].cross(id)
	}
	s.run(30 * time.Second)
	s.linkBridges()
	s.run(5 * time.Second)
	s.expectOwned(ids...)
	s.expectEqual(700)
	for _, a := range s.nodes {
		expect(t, "synced", a.SyncedAbroad(), true)
		for _, r := range a.Status().Regions {
			if !r.Reachable || r.NeedSync > 0 || s.now.Sub(r.Since) > 5*time.Second {
				t.Errorf("%s: %+v", a.name, r)
			}
		}
	}
}

// A remote owner that is missing a delta's base pulls the cart from the author, without waiting for repair.
func TestRemoteOwnerPullsMissingBase(t *testing.T) {
	s := connectedRegions(t, 4, "eu us")
	a, id := s.nonBridge(), cartID(1)
	for range 3 {
		a.change(id)
	}
	a.cross(id)
	s.run(10 * time.Millisecond)
	s.expectOwned(id)
}

// A region that lost all its data is refilled from another region.
func TestRegionComesBackEmpty(t *testing.T) {
	const carts = 3000
	s := connectedRegions(t, 3, "eu us")
	var ids [][16]byte
	for n := range carts {
		ids = append(ids, cartID(n))
		s.nodes[n%3].cross(cartID(n))
	}
	s.run(time.Second)
	for _, a := range s.in("us") {
		s.kill(a)
	}
	s.linkBridges()
	s.run(2 * time.Second)
	for start := range uint64(3) {
		s.add(memberIn("us", 7+start))
	}
	s.syncMembers()
	s.connect()
	s.linkBridges()
	s.run(5 * time.Second)
	s.expectOwned(ids...)
	sent := 0
	for _, a := range s.in("eu") {
		sent += int(a.Status().Counters.StatesSent)
	}
	if sent > carts+carts/10 {
		t.Errorf("too many states sent: %d for %d carts", sent, carts)
	}
}

// A process that starts in the Joining state, and so owns no slots at first, is also repaired from remote regions,
// whether it links with them before or after it becomes active.
func TestJoinerIsComparedWithRemoteRegions(t *testing.T) {
	for name, linkEarly := range map[string]bool{"linked while joining": true, "linked when active": false} {
		t.Run(name, func(t *testing.T) {
			s := connectedRegions(t, 1, "eu us")
			for n := range 100 {
				s.nodes[0].cross(cartID(n))
			}
			s.run(time.Second)
			s.cutRegions()
			s.kill(s.nodes[1])
			m := memberIn("us", 3)
			m.State = Joining
			a := s.add(m)
			s.syncMembers()
			if linkEarly {
				s.linkBridges()
			}
			s.run(time.Second)
			expect(t, "linked while joining", a.linkedLocked(s.nodes[0].start) != nil, linkEarly)
			s.setState(a, Active)
			s.linkBridges()
			s.run(5 * time.Second)
			expect(t, "carts", len(a.carts.carts), 100)
			expect(t, "synced", a.SyncedAbroad(), true)
		})
	}
}

// A membership change in a remote region quickly reaches all local nodes, not only the bridges.
func TestRosterIsRelayed(t *testing.T) {
	s := connectedRegions(t, 3, "eu us")
	for _, a := range s.in("us") {
		if !a.Status().Bridge {
			s.kill(a)
		}
	}
	s.run(100 * time.Millisecond)
	expect(t, "remote processes", s.nonBridge().Status().Regions[0].Processes, 2)
}

// Repair recovers the changes that overflow the outbox of a link between regions.
func TestRemoteOutboxOverflows(t *testing.T) {
	s := connectedRegions(t, 3, "eu us", func(o *CoreOptions) { o.MaxOutbox = 64 << 10 })
	hold := true
	s.intercept = func(from, to *testNode, frame []byte) [][]byte {
		if hold && from.self.Region != to.self.Region {
			return nil
		}
		return [][]byte{frame}
	}
	var ids [][16]byte
	for n := range 2000 {
		ids = append(ids, cartID(n))
		s.nodes[n%3].cross(cartID(n))
		if n%50 == 0 {
			s.run(time.Millisecond)
		}
	}
	overflows := 0
	for _, a := range s.in("eu") {
		for _, r := range a.Status().Regions {
			for _, l := range r.Bridges {
				overflows += int(l.Counters.Overflows)
			}
		}
	}
	if overflows == 0 {
		t.Fatal("no outbox overflowed, so the test proves nothing")
	}
	s.cutRegions()
	hold = false
	s.linkBridges()
	s.run(10 * time.Second)
	s.expectOwned(ids...)
}

// While regions are not in sync, a fetch also asks the remote regions that may have the cart.
func TestFetchAsksRemoteRegions(t *testing.T) {
	s := connectedRegions(t, 3, "eu us")
	id := cartID(1)
	s.cutRegions()
	s.node(s.ownersIn("us", id)[0]).cross(id)
	s.run(time.Second)
	fetch := func(a *testNode, lacking bool) (payloads int, complete bool) {
		answered := false
		a.Fetch(id, lacking, func(got [][]byte, all bool) { payloads, complete, answered = len(got), all, true })
		s.run(500 * time.Millisecond)
		expect(t, "callback called", answered, true)
		return payloads, complete
	}
	for _, a := range s.in("eu") { // a region that is cut off serves on its own
		payloads, complete := fetch(a, true)
		expect(t, "payloads", payloads, 0)
		expect(t, "complete", complete, true)
	}
	for _, a := range s.in("us") { // prevent repair
		a.carts.seeded = false
	}
	s.linkBridges()
	s.run(50 * time.Millisecond)
	for _, a := range s.in("eu") {
		payloads, complete := fetch(a, false)
		expect(t, "payloads", payloads, 1)
		expect(t, "complete", complete, true)
	}
	for _, a := range s.in("us") {
		a.carts.seeded = true
	}
	s.run(20 * time.Second)
	for _, a := range s.in("eu") {
		payloads, _ := fetch(a, false)
		expect(t, "payloads from the local region only", payloads, 2)
		payloads, _ = fetch(a, true)
		expect(t, "payloads with lacking set", payloads, 3)
	}
}

// Envelopes and adverts that their sender is not allowed to send are rejected, counted and not relayed.
func TestForgedEnvelopes(t *testing.T) {
	hash := regionHash
	delta := item{kind: kindDelta, id: cartID(1), body: eventDelta(15, 1)}
	sites := []rosterSite{{hash: 1, start: 99}}
	for name, c := range map[string]struct {
		remote bool // the sender is in another region
		item   func(s *testCluster, from, to *testNode) item
	}{
		"transit": {true, func(_ *testCluster, from, _ *testNode) item {
			return (&envelope{to: hash("ap"), from: hash("us"), origin: from.start, item: delta}).wrap()
		}},
		"back to the sender's region": {true, func(_ *testCluster, from, _ *testNode) item {
			return (&envelope{to: hash("us"), from: hash("eu"), origin: from.start, item: delta}).wrap()
		}},
		"wrong source region": {true, func(_ *testCluster, from, _ *testNode) item {
			return (&envelope{to: hash("eu"), from: hash("ap"), origin: from.start, item: delta}).wrap()
		}},
		"unknown source region": {true, func(_ *testCluster, from, _ *testNode) item {
			return (&envelope{to: hash("eu"), from: hash("xx"), origin: from.start, item: delta}).wrap()
		}},
		"unknown destination region": {false, func(_ *testCluster, from, _ *testNode) item {
			return (&envelope{to: hash("xx"), from: hash("eu"), origin: from.start, item: delta}).wrap()
		}},
		"wrong sender": {false, func(_ *testCluster, from, _ *testNode) item {
			return (&envelope{to: hash("us"), from: hash("eu"), origin: from.start + 100, item: delta}).wrap()
		}},
		"outbound with wrong source region": {false, func(_ *testCluster, from, _ *testNode) item {
			return (&envelope{to: hash("us"), from: hash("ap"), origin: from.start, item: delta}).wrap()
		}},
		"for another process": {false, func(_ *testCluster, from, to *testNode) item {
			return (&envelope{to: hash("eu"), process: from.start, from: hash("us"), origin: 7, item: delta}).wrap()
		}},
		"route to a third region": {true, func(*testCluster, *testNode, *testNode) item {
			return (&advert{region: "ap", roster: roster{3, sites}}).item()
		}},
		"route to the local region": {false, func(*testCluster, *testNode, *testNode) item {
			return (&advert{region: "eu", roster: roster{3, sites}}).item()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := connectedRegions(t, 3, "eu us ap")
			to := s.bridges()[0]
			from := s.nonBridge()
			if c.remote {
				from = s.node(s.elected("us")[0].Start)
			}
			before, frames := to.rejections(), s.frames
			it := c.item(s, from, to)
			inject(t, to, from, &it)
			expect(t, "rejected", to.rejections(), before+1)
			s.spy(func(_, _ *testNode, x envelope) { t.Errorf("envelope was relayed: %+v", x) })
			s.settle()
			for _, a := range s.nodes {
				expect(t, "carts", len(a.carts.carts), 0)
			}
			if n := s.frames - frames; n > 2 {
				t.Errorf("got %d frames, want at most 2", n)
			}
		})
	}
}

// rejections returns the number of envelopes and adverts that the node has rejected.
func (a *testNode) rejections() (n uint64) {
	s := a.Status()
	n = s.RefusedCrossings
	for _, r := range s.Regions {
		n += r.Crossings.Refused
	}
	return n
}

// inject delivers items to the node to, as if they were the next frame that from sent.
func inject(t *testing.T, to, from *testNode, items ...*item) {
	t.Helper()
	p := to.linkedLocked(from.start)
	b := appendHeader(nil, &header{seq: p.in.received + 1, ack: p.out.acked()})
	for _, it := range items {
		b = appendItem(b, it)
	}
	if err := to.Receive(from.start, b); err != nil {
		t.Fatal(err)
	}
	from.linkedLocked(to.start).out.seq++
	from.linkedLocked(to.start).out.frames.push(frame{})
}

// Malformed envelopes and adverts are invalid, and a bare item on a link between regions is an error that closes the
// link.
func TestMalformedEnvelopes(t *testing.T) {
	delta := item{kind: kindDelta, id: cartID(1), body: eventDelta(1, 1)}
	plain := envelope{to: 1, from: 2, origin: 3, item: delta}
	change := func(f func(*envelope)) item {
		x := plain
		f(&x)
		return x.wrap()
	}
	many := advert{region: "us", roster: roster{replicas: 3}}
	for i := range uint64(maxSites + 1) {
		many.roster.sites = append(many.roster.sites, rosterSite{hash: i + 1, start: i + 1})
	}
	twice := advert{region: "us", roster: roster{3, []rosterSite{{hash: 1, start: 1}, {hash: 2, start: 1}}}}
	emptySite := advert{region: "us", roster: roster{3, []rosterSite{{zone: "a"}}}}
	tooManyOwners := advert{region: "us", roster: roster{maxReplicas + 1, []rosterSite{{hash: 1, start: 1}}}}
	none := advert{region: "us", roster: roster{0, []rosterSite{{hash: 1, start: 1}}}}
	long := advert{region: strings.Repeat("x", MaxPlace+1)}
	valid := change(func(*envelope) {})
	if !valid.valid() {
		t.Fatal("valid envelope was rejected")
	}
	root := item{kind: kindRoot, body: encodeSlots(&allSlots, &slotSet{}, &slotSet{})}
	for name, it := range map[string]item{
		"same source and destination": change(func(x *envelope) { x.from = 1 }),
		"no sender":                   change(func(x *envelope) { x.origin = 0 }),
		"a watermark":                 change(func(x *envelope) { x.item.kind = kindWatermark }),
		"nested envelope":             change(func(x *envelope) { x.item.kind = kindEnvelope }),
		"a part":                      change(func(x *envelope) { x.item.kind = kindPart }),
		"an advert":                   change(func(x *envelope) { x.item = item{kind: kindAdvert} }),
		"unknown kind":                change(func(x *envelope) { x.item.kind = kinds }),
		"a root for all owners":       change(func(x *envelope) { x.item = root }),
		"invalid root":                change(func(x *envelope) { x.process, x.item = 9, item{kind: kindRoot, body: []byte("x")} }),
		"a delta with a number":       change(func(x *envelope) { x.item.n = 1 }),
		"a pull with a body":          change(func(x *envelope) { x.process, x.item.kind = 9, kindPull }),
		"truncated envelope":          {kind: kindEnvelope, n: 1, body: valid.body[:3]},
		"too many sites":              many.item(),
		"a process at two sites":      twice.item(),
		"empty site":                  emptySite.item(),
		"too many owners":             tooManyOwners.item(),
		"sites without owners":        none.item(),
		"a long name":                 long.item(),
		"truncated advert":            {kind: kindAdvert, body: twice.item().body[:6]},
	} {
		if it.valid() {
			t.Errorf("%s: accepted, want rejected", name)
		}
	}
	s := connectedRegions(t, 2, "eu us")
	a, b := s.in("eu")[0], s.in("us")[0]
	for _, it := range []item{delta, root, {kind: kindWatermark}, {kind: kindReceipt}, {kind: kindFetch}} {
		frame := appendItem(appendHeader(nil, &header{seq: a.linkedLocked(b.start).in.received + 1}), &it)
		if err := a.Receive(b.start, frame); !errors.Is(err, ErrMalformed) {
			t.Errorf("item of kind %d from another region: got %v, want ErrMalformed", it.kind, err)
		}
	}
}

// A node tracks a bounded number of remote regions and pending receipts.
func TestMemoryOfRegionsIsBounded(t *testing.T) {
	testutil.SkipUnlessLong(t)
	s := connectedRegions(t, 3, "eu us")
	a := s.nonBridge()
	bridge := s.bridges()[0]
	for n := range maxRegions + 100 {
		w := advert{region: "r" + string(binary.BigEndian.AppendUint16(nil, uint16(n))), roster: roster{3, []rosterSite{{hash: 1, start: 50}}}}
		it := w.item()
		inject(t, a, bridge, &it)
	}
	expect(t, "regions", len(a.Status().Regions), maxRegions)
	if a.Status().RefusedCrossings < 100 {
		t.Error("excess regions were not rejected")
	}
	for range maxReceipts + 1000 {
		a.Cross(cartID(1), nil, false, func(uint64) {})
	}
	expect(t, "receipts", a.receipts.queue.len(), maxReceipts)
	s.now = s.now.Add(receiptTimeout)
	a.Tick()
	expect(t, "receipts", a.receipts.queue.len(), 0)
}

// faultyRegions runs a multi-region cluster under random faults that rapid draws.
type faultyRegions struct {
	*testCluster
	r     *rapid.T
	ids   [][16]byte
	ended bool
}

// All regions converge, regardless of which frames were lost within or between them.
func TestRegionsUnderFaults(t *testing.T) {
	testutil.SkipUnlessLong(t)
	property.Check(t, func(r *rapid.T) {
		names := rapid.SampledFrom([]string{"eu us", "eu us ap"}).Draw(r, "regions")
		limit := rapid.SampledFrom([]int{0, 20 << 10}).Draw(r, "outbox")
		f := &faultyRegions{r: r, testCluster: connectedRegions(r, 3, names, twoReplicas, func(o *CoreOptions) { o.MaxOutbox = limit })}
		for range rapid.IntRange(5, 30).Draw(r, "steps") {
			f.step()
		}
		f.heal()
	})
}

func (f *faultyRegions) any(what string) *testNode {
	return rapid.SampledFrom(f.live()).Draw(f.r, what)
}

func (f *faultyRegions) step() {
	switch rapid.SampledFrom([]string{"change", "change", "burst", "quiet", "cut", "mend", "flap", "elect", "end", "lose", "drain"}).Draw(f.r, "step") {
	case "change":
		f.write(1, true)
	case "burst":
		f.write(40, true)
	case "quiet": // the author does not send the changes to remote regions
		f.write(3, false)
	case "cut":
		a, b := f.any("from"), f.any("to")
		if a != b && a.linkedLocked(b.start) != nil {
			f.down(a, b, "cut")
		}
	case "mend":
		f.connect()
		f.linkBridges()
	case "flap":
		f.cutRegions()
		f.linkBridges()
	case "elect":
		f.linkBridges()
	case "end":
		if a := f.any("end"); len(f.nodes) < 15 && len(f.in(a.self.Region)) > 1 {
			f.kill(a)
			f.ended = true
			m := memberIn(a.self.Region, uint64(len(f.nodes)+1))
			f.add(m)
			f.syncMembers()
		}
	case "lose":
		f.intercept = func(_, _ *testNode, frame []byte) [][]byte {
			if rapid.IntRange(0, 9).Draw(f.r, "lost") == 0 {
				return nil
			}
			return [][]byte{frame}
		}
	case "drain":
		a := f.any("drain")
		f.setState(a, Draining)
		f.run(100 * time.Millisecond)
		f.setState(a, Active)
	}
	f.run(time.Duration(rapid.IntRange(0, 800).Draw(f.r, "ms")) * time.Millisecond)
	f.intercept = nil
}

func (f *faultyRegions) write(n int, crosses bool) {
	for range n {
		a := f.any("author")
		id := cartID(rapid.IntRange(0, 60).Draw(f.r, "cart"))
		f.ids = append(f.ids, id)
		if crosses {
			a.cross(id)
		} else {
			a.change(id)
		}
	}
}

// heal restores all links, waits, and checks that the regions have converged.
func (f *faultyRegions) heal() {
	for range 2 { // a link that lost frames is first closed as stale, then reopened
		f.run(4 * time.Second)
		f.connect()
		f.linkBridges()
	}
	f.run(15 * time.Second)
	if f.ended { // a new node never knew the lost sites, so it disagrees about owners until they expire
		f.run(replaceAfter)
	}
	f.expectOwnersAgree(f.ids)
	f.expectNothingHeld()
	for _, a := range f.live() {
		if !a.SyncedAbroad() {
			f.t.Errorf("%s of %s is not in sync: %+v", a.name, a.self.Region, a.Status().Regions)
		}
	}
}

// A bridge advertises a route to a region before it relays envelopes from there. Otherwise, a node that has no route
// yet would drop repair sessions that are opened immediately.
func TestAdvertGoesFirst(t *testing.T) {
	s := connectedRegions(t, 3, "eu us")
	s.cutRegions()
	for i, a := range s.nodes {
		a.cross(cartID(i))
	}
	s.run(5 * time.Second)
	s.linkBridges()
	s.settle()
	s.tick() // the bridges exchange adverts
	s.settle()
	for range 3 { // only eu ticks, so us lags behind
		for _, a := range s.in("eu") {
			a.Tick()
		}
		s.settle()
	}
	s.run(2 * time.Second)
	for _, a := range s.live() {
		if !a.SyncedAbroad() {
			t.Errorf("%s is not synced: %+v", a.name, a.Status())
		}
	}
	s.expectOwned(cartID(0), cartID(3))
}

// Only a bridge accepts a link with a remote bridge. That link carries no bare changes, and the remote bridge does not
// count as a holder.
func TestRemoteLinkNeedsTwoBridges(t *testing.T) {
	c := NewCore(CoreOptions{
		Self: Member{Start: 1, Region: "eu"}, Carts: noCarts{}, Now: time.Now, Wake: func(uint64) {},
		Spawn: func(peer uint64, _ func(context.Context)) {
			if peer != 0 {
				t.Errorf("unexpected job for peer %d", peer)
			}
		},
		Replicas: 3, Tolerate: 1,
	})
	far := Member{Start: 2, Region: "us", Name: "far", Bridge: true}
	c.SetBridges(false, []Member{far})
	if err := c.Up(far, MaxWire); err == nil {
		t.Error("a non-bridge accepted a link to another region")
	}
	c.SetBridges(true, []Member{far})
	if err := c.Up(far, MaxWire); err != nil {
		t.Fatal(err)
	}
	if c.Peers() != 0 || c.Alive(2) || c.HandedOver() || len(c.Status().Links) != 0 {
		t.Errorf("remote bridge counts as a local peer: %+v", c.Status())
	}
	c.Replicate(cartID(1), []byte("delta"), func(uint64) { t.Error("remote bridge was counted as a holder") })
	c.Mark(cartID(1), []byte("mark"))
	frame, _ := c.Next(2, nil)
	r := newReader(frame)
	r.header(&header{})
	var first item
	r.item(&first)
	if r.Err() != nil || first.kind != kindAdvert || len(r.Rest()) > 0 {
		t.Errorf("got an item of kind %d, %d more bytes and error %v, want only an advert", first.kind, len(r.Rest()), r.Err())
	}
	b := appendHeader(nil, &header{seq: 1})
	it := item{kind: kindDelta, id: cartID(1), body: []byte("delta")}
	if err := c.Receive(2, appendItem(b, &it)); err == nil {
		t.Error("accepted a bare delta from another region")
	}
	if stats := c.Status().Regions; len(stats) != 1 || stats[0].Region != "us" || stats[0].Reachable || stats[0].Bridges[0].Counters.Malformed != 1 {
		t.Errorf("%+v", stats)
	}
	c.Down(2, nil)
	if c.Status().Regions[0].Reachable {
		t.Error("reachable without a link")
	}
}
