package replication

import (
	"slices"
	"testing"
	"time"

	"cartd/internal/base/slots"
	"cartd/internal/testutil"
	"cartd/internal/testutil/property"

	"pgregory.net/rapid"
)

// twoReplicas configures two owners per cart.
func twoReplicas(o *CoreOptions) { o.Replicas = 2 }

// nonOwner returns a node that does not own the cart.
func (s *testCluster) nonOwner(id [16]byte) *testNode {
	for i, a := range s.nodes {
		if !slices.Contains(s.owners(id), i) {
			return a
		}
	}
	s.t.Fatalf("every node owns cart %x", id)
	return nil
}

// spread changes each of the first n carts once, at its first owner.
func (s *testCluster) spread(n int) {
	for n := range n {
		s.nodes[s.owners(cartID(n))[0]].change(cartID(n))
	}
	s.settle()
}

// expectPlaced checks that each of the first n carts is identical on all its owners and absent from all other nodes.
func (s *testCluster) expectPlaced(n int) {
	s.t.Helper()
	for n := range n {
		id := cartID(n)
		owners := s.owners(id)
		want := s.nodes[owners[0]].carts.carts[id]
		if want == (vector{}) {
			s.t.Errorf("cart %d is missing at its first owner %s", n, s.nodes[owners[0]].name)
		}
		for i, a := range s.nodes {
			v, has := a.carts.carts[id]
			switch owns := slices.Contains(owners, i); {
			case a.gone:
			case owns && v != want:
				s.t.Errorf("cart %d differs: %v at %s, %v at %s", n, want, s.nodes[owners[0]].name, v, a.name)
			case has && !owns:
				s.t.Errorf("cart %d is at %s, which does not own it", n, a.name)
			}
		}
	}
}

func (s *testCluster) expectNothingHeld() {
	s.t.Helper()
	for _, a := range s.live() {
		expect(s.t, "slots that "+a.name+" holds", a.Status().Placement.Held, 0)
	}
}

func TestJoinMovesOnlyNecessarySlots(t *testing.T) {
	const carts = 500
	s := connected(t, 5)
	s.spread(carts)
	before := make([]slotSet, 5)
	for i, a := range s.nodes {
		before[i] = a.placement.own
	}
	joiner := memberOf(6)
	joiner.State = Joining
	a := s.add(joiner)
	s.syncMembers()
	s.connect()
	s.run(3 * time.Second)
	expect(t, "the joiner is synced", a.Synced(), true)
	for id := range s.nodes[0].carts.carts {
		if a.ownsSlot(slots.Of(id)) && a.carts.carts[id] != s.nodes[0].carts.carts[id] {
			t.Fatalf("joiner is synced but is missing cart %x", id)
		}
	}
	for i, b := range s.nodes[:5] {
		expect(t, "slots of "+b.name+" while another one joins", b.placement.own, before[i])
	}

	s.setState(a, Active)
	for _, b := range s.nodes[:5] {
		expect(t, "the joiner needs sync", b.link(a).NeedsSync, true)
	}
	s.settle()
	for _, b := range s.nodes[:5] { // the nodes keep the slots that they lost until the handover ends
		if st := b.Status().Placement; st.Held == 0 || st.Held != int(st.Lost) || st.Gained != 0 || st.Sites != 6 {
			t.Errorf("%s: %+v", b.name, st)
		}
	}
	s.run(5 * time.Second)
	s.expectNothingHeld()
	s.expectPlaced(carts)
	moved := a.Status().Placement.Own
	if ideal := Slots * 3 / 6; moved < ideal*9/10 || moved > ideal*11/10 {
		t.Errorf("%d slots moved, want about %d", moved, ideal)
	}
}

func TestRestartAtTheSameAddressMovesNothing(t *testing.T) {
	const carts = 200
	s := connected(t, 5)
	s.spread(carts)
	old := s.nodes[4]
	own := old.placement.own
	s.kill(old)
	s.run(10 * time.Second)
	m := memberOf(6)
	m.GossipAddr, m.State = old.self.GossipAddr, Joining
	a := s.add(m)
	s.syncMembers()
	s.connect()
	s.run(3 * time.Second)
	expect(t, "the new process is synced", a.Synced(), true)
	s.setState(a, Active)
	s.run(40 * time.Second)
	expect(t, "its slots", a.placement.own, own)
	for _, b := range s.live()[:4] {
		st := b.Status().Placement
		expect(t, "slots that moved", []uint64{st.Gained, st.Lost}, []uint64{0, 0})
		expect(t, "sites", st.Sites, 5)
	}
	s.expectNothingHeld()
	s.expectPlaced(carts)
}

func TestLostSiteIsReplacedAfterAWhile(t *testing.T) {
	const carts = 200
	s := connected(t, 5)
	s.spread(carts)
	s.kill(s.nodes[4])
	s.run(replaceAfter - 50*time.Millisecond)
	for _, a := range s.live() {
		st := a.Status().Placement
		expect(t, "sites", st.Sites, 5)
		expect(t, "slots that moved", st.Gained, uint64(0))
	}
	s.run(100 * time.Millisecond)
	for _, a := range s.live() {
		st := a.Status().Placement
		expect(t, "sites", st.Sites, 4)
		expect(t, "slots that moved to it", st.Gained > 0, true)
	}
	s.run(5 * time.Second)
	s.expectNothingHeld()
	s.expectPlaced(carts)
}

func TestDrainingNodeHandsOver(t *testing.T) {
	const carts = 300
	s := connected(t, 5)
	s.spread(carts)
	a := s.nodes[0]
	expect(t, "handed over before it drains", a.HandedOver(), false)
	s.setState(a, Draining)
	expect(t, "handed over at once", a.HandedOver(), false)
	expect(t, "its slots", a.Status().Placement.Own, 0)
	expect(t, "its home", a.Home(), -1)
	for range 500 {
		s.run(10 * time.Millisecond)
		if a.HandedOver() {
			break
		}
	}
	expect(t, "handed over", a.HandedOver(), true)
	s.kill(a)
	s.expectPlaced(carts)
}

func TestDrainingNodeOfTwoDoesNotHandOver(t *testing.T) {
	s := connected(t, 2)
	s.nodes[0].change(cartID(1))
	s.setState(s.nodes[0], Draining)
	s.run(5 * time.Second)
	expect(t, "handed over to a single peer", s.nodes[0].HandedOver(), false)
	expect(t, "slots that it keeps", s.nodes[0].Status().Placement.Held, Slots)
}

// A node that serves a request in place of a cart's owners keeps the cart until all of them have it.
func TestTakenOverCartGoesToItsOwners(t *testing.T) {
	s := connected(t, 5, twoReplicas)
	id := cartID(1)
	a, owners := s.nonOwner(id), s.owners(id)
	first, second := s.nodes[owners[0]], s.nodes[owners[1]]
	s.down(a, first, "cut")
	s.down(a, second, "cut")
	expect(t, "short", a.Status().Placement.Short > 0, true)
	tried := 0
	expect(t, "here", a.Forward(id, func(Member) bool { tried++; return true }), true)
	expect(t, "owners that were asked", tried, 0)
	holders := a.change(id)
	s.settle()
	expect(t, "non-owner holders", len(*holders), 1)
	spare := s.node((*holders)[0])
	expect(t, "slots that the spare holds", spare.Status().Placement.Held, 1)
	s.run(3 * time.Second)
	expect(t, "an owner has it from the spare", first.carts.carts[id], a.carts.carts[id])
	s.expectKeeps(a, id)

	s.up(a, first)
	s.run(5 * time.Second)
	s.expectKeeps(a, id) // the second owner got the cart from the first, but a cannot know that
	s.up(a, second)
	s.run(5 * time.Second)
	s.expectNothingHeld()
	s.expectPlaced(0)
	_, kept := a.carts.carts[id]
	expect(t, "kept", kept, false)
	expect(t, "equal", first.carts.carts[id], second.carts.carts[id])
	expect(t, "taken over", a.Status().Placement.TakenOver, uint64(1))
}

func (s *testCluster) expectKeeps(a *testNode, id [16]byte) {
	s.t.Helper()
	_, has := a.carts.carts[id]
	expect(s.t, a.name+" keeps it", []bool{has, a.carts.held.has(slots.Of(id))}, []bool{true, true})
}

// A slot in handover is not released while too few of its owners are live, or while one of them cannot accept the data.
func TestHandoverDoesNotEndTooEarly(t *testing.T) {
	prepare := func(t *testing.T, change ...func(*CoreOptions)) (s *testCluster, a, first, second *testNode, id [16]byte) {
		s = connected(t, 5, change...)
		id = cartID(1)
		owners := s.owners(id)
		a = s.nonOwner(id)
		expect(t, "here", a.Forward(id, func(Member) bool { return false }), true)
		a.carts.put(id, vector{15: 1})
		return s, a, s.nodes[owners[0]], s.nodes[owners[1]], id
	}
	t.Run("an owner rejects the cart", func(t *testing.T) {
		s, a, first, _, id := prepare(t, twoReplicas)
		first.carts.reject = func([16]byte) bool { return true }
		s.run(10 * time.Second)
		s.expectKeeps(a, id)
		first.carts.reject = nil
		s.run(3 * time.Second)
		s.expectNothingHeld()
	})
	t.Run("the cart cannot be loaded", func(t *testing.T) {
		s, a, first, second, id := prepare(t, twoReplicas)
		a.carts.stateless = true
		s.run(10 * time.Second)
		s.expectKeeps(a, id)
		a.carts.stateless = false
		s.run(3 * time.Second)
		s.expectNothingHeld()
		expect(t, "owners have it", []vector{first.carts.carts[id], second.carts.carts[id]}, []vector{{15: 1}, {15: 1}})
	})
	t.Run("an owner was lost", func(t *testing.T) {
		s, a, first, _, id := prepare(t) // three owners, so two remain
		s.kill(first)
		s.run(replaceAfter - time.Second)
		s.expectKeeps(a, id) // the lost owner may come back
		s.run(10 * time.Second)
		s.expectNothingHeld()
		for _, i := range s.owners(id) {
			if !s.nodes[i].gone {
				expect(t, "an owner has it", s.nodes[i].carts.carts[id], vector{15: 1})
			}
		}
	})
	t.Run("an owner does not consider itself one", func(t *testing.T) {
		s, a, other, owner, id := prepare(t, twoReplicas)
		members := []Member{}
		for _, b := range s.nodes {
			if b != owner {
				members = append(members, b.self)
			}
		}
		phantom := memberOf(6)
		for owner.ownsSlot(slots.Of(id)) { // displace the owner, in its own view only, with a phantom member
			phantom.GossipAddr += "0"
			owner.SetMembers(append(slices.Clone(members), phantom))
		}
		s.run(10 * time.Second)
		s.expectKeeps(a, id)
		expect(t, "the other owner has it", other.carts.carts[id], vector{15: 1})
		owner.carts.put(id, vector{15: 1}) // the node may drop this copy at any time, so it must not count
		s.run(10 * time.Second)
		s.expectKeeps(a, id)
		phantom.State = Draining
		owner.SetMembers(append(members, phantom))
		s.run(3 * time.Second)
		s.expectNothingHeld()
		expect(t, "the owner has it", owner.carts.carts[id], vector{15: 1})
	})
	t.Run("an owner disconnects after receiving the cart", func(t *testing.T) {
		s, a, first, second, id := prepare(t, twoReplicas)
		s.down(a, first, "cut")
		s.run(3 * time.Second)
		s.down(a, second, "cut")
		s.up(a, first)
		s.run(3 * time.Second)
		s.expectKeeps(a, id) // both owners have the cart, but only one is linked
		s.up(a, second)
		s.run(100 * time.Millisecond)
		s.expectNothingHeld()
	})
	t.Run("a new change arrives", func(t *testing.T) {
		s, a, first, second, id := prepare(t, twoReplicas)
		s.down(a, second, "cut")
		s.run(3 * time.Second)
		expect(t, "the first owner has it", first.carts.carts[id], vector{15: 1})
		s.down(a, first, "cut")
		a.change(id)
		s.up(a, second)
		s.run(3 * time.Second)
		s.expectKeeps(a, id) // the first owner is missing the new change
		s.up(a, first)
		s.run(3 * time.Second)
		s.expectNothingHeld()
		want := vector{15: 1}
		want[a.start] = 1
		expect(t, "owners have it", []vector{first.carts.carts[id], second.carts.carts[id]}, []vector{want, want})
	})
}

// A change that arrives during a handover session does not count as handed over by that session.
func TestChangeDuringSessionIsNotCountedAsHandedOver(t *testing.T) {
	s := connected(t, 5, twoReplicas)
	id := cartID(1)
	late := successor(id)
	a, owner := s.nonOwner(id), s.nodes[s.owners(id)[0]]
	a.Forward(id, func(Member) bool { return false })
	a.carts.put(id, vector{15: 1})
	came := false
	s.intercept = func(from, to *testNode, frame []byte) [][]byte {
		_, items, _ := decodeFrame(frame)
		finished := slices.ContainsFunc(items, func(it item) bool { return it.kind == kindFinished })
		if finished && from == owner && to == a && !came {
			came = true
			a.carts.put(late, vector{15: 1})
			a.mu.Lock()
			a.keepForOwnersLocked(slots.Of(late))
			a.mu.Unlock()
		}
		return [][]byte{frame}
	}
	for steps := 0; a.Status().Placement.Held > 0; steps++ {
		if steps == 10_000 {
			t.Fatal("the handover never ends")
		}
		s.run(time.Millisecond)
	}
	expect(t, "a change arrived during the session", came, true)
	for _, i := range s.owners(id) {
		expect(t, "an owner has it when it is released", s.nodes[i].carts.carts[late], vector{15: 1})
	}
}

// A node that hands over a slot does not pull the owner's other carts or changes.
func TestHandoverDoesNotPull(t *testing.T) {
	s := connected(t, 5, twoReplicas)
	ids := oneSlot(600)
	a := s.nonOwner(ids[0])
	for _, i := range s.owners(ids[0]) {
		for n, id := range ids {
			if n%3 > 0 {
				s.nodes[i].carts.put(id, vector{14: 2})
			}
		}
	}
	a.Forward(ids[0], func(Member) bool { return false })
	for n, id := range ids {
		switch n % 30 {
		case 0: // no owner has this cart
			a.carts.put(id, vector{15: 1})
		case 1: // each side has changes that the other is missing
			a.carts.put(id, vector{14: 1, 15: 1})
		case 2: // this node is behind the owners
			a.carts.put(id, vector{14: 1})
		}
	}
	delivered := a.carts.delivered
	s.run(5 * time.Second)
	s.expectNothingHeld()
	expect(t, "payloads received", a.carts.delivered, delivered)
	for _, i := range s.owners(ids[0]) {
		owner := s.nodes[i]
		expect(t, "carts", len(owner.carts.carts), 420)
		expect(t, "versions", []vector{owner.carts.carts[ids[0]], owner.carts.carts[ids[1]], owner.carts.carts[ids[2]]},
			[]vector{{15: 1}, {14: 2, 15: 1}, {14: 2}})
		if n := owner.carts.states; n > 60 {
			t.Errorf("owner received %d states, want at most 60", n)
		}
		if n := owner.carts.vectors; n > 100 {
			t.Errorf("loaded %d vectors for 40 differing carts, want at most 100", n)
		}
	}
}

// A node responds with listedFailed to a listing of a slot that it does not own.
func TestListingOfASlotThatIsNotOwned(t *testing.T) {
	s := connected(t, 5, twoReplicas)
	ids := oneSlot(1)
	a, peer := s.nonOwner(ids[0]), s.nodes[s.owners(ids[0])[0]]
	listing := item{kind: kindListing, id: ids[0], n: 1, body: encodeListing([]Version{{ids[0], 1}})}
	a.handleRepair(t.Context(), a.peerLocked(peer.start), &listing)
	var responses []item
	s.intercept = func(_, _ *testNode, frame []byte) [][]byte {
		_, items, _ := decodeFrame(frame)
		responses = append(responses, items...)
		return nil
	}
	s.settle()
	expect(t, "response", responses, []item{{kind: kindListed, n: 1, m: listedFailed}})
}

// A slot with more carts than fit in one listing can be handed over.
func TestHandoverOfSlotLargerThanListing(t *testing.T) {
	s := connected(t, 5, twoReplicas)
	ids := oneSlot(maxListing + 1000)
	a := s.nonOwner(ids[0])
	a.Forward(ids[0], func(Member) bool { return false })
	for _, id := range ids {
		a.carts.put(id, vector{15: 1})
	}
	s.run(10 * time.Second)
	s.expectNothingHeld()
	for _, i := range s.owners(ids[0]) {
		expect(t, "carts", len(s.nodes[i].carts.carts), len(ids))
	}
}

// A node with an incomplete view of the members keeps repairing the slots on which it agrees with its peers, at a
// bounded rate. It catches up on the other slots once its view is complete.
func TestPartialViews(t *testing.T) {
	s := connected(t, 5, twoReplicas)
	a := s.nodes[0]
	s.kill(s.nodes[4])
	late := s.add(memberOf(6))
	members := []Member{late.self}
	for _, b := range s.live() {
		if b != a && b != late {
			members = append(members, b.self)
		}
	}
	for _, b := range s.live() {
		if b != a {
			b.SetMembers(append(slices.Clone(members), a.self))
			if b != late {
				s.up(b, late)
			}
		}
	}
	s.run(replaceAfter + 5*time.Second) // a now knows 4 sites, and the others know 5
	expect(t, "sites", []int{a.Status().Placement.Sites, late.Status().Placement.Sites}, []int{4, 5})
	before := a.Status().Counters.Repairs
	for n := range 300 {
		if id := cartID(n); s.nodes[1].ownsSlot(slots.Of(id)) {
			s.nodes[1].carts.put(id, vector{15: 1})
		}
	}
	s.run(20 * time.Second)
	if n := a.Status().Counters.Repairs - before; n > 3*21 {
		t.Errorf("got %d sessions with 3 peers in 20 s, want at most 63", n)
	}
	for n := range 300 {
		id := cartID(n)
		if b := s.nodes[1]; a.ownsSlot(slots.Of(id)) && b.ownsSlot(slots.Of(id)) {
			expect(t, "a cart that both own", a.carts.carts[id], b.carts.carts[id])
		}
	}
	s.syncMembers()
	s.connect()
	s.run(15 * time.Second)
	s.expectNothingHeld()
	for n := range 300 {
		owners := slices.DeleteFunc(s.owners(cartID(n)), func(i int) bool { return s.nodes[i].gone })
		expect(t, "cart after convergence", s.nodes[owners[0]].carts.carts[cartID(n)], s.nodes[owners[1]].carts.carts[cartID(n)])
	}
}

func TestKeepIsCalledAfterPlacementSettles(t *testing.T) {
	s := newTestCluster(t, 5)
	s.run(keepDelay - 20*time.Millisecond)
	keeps := func() (n []int) {
		for _, a := range s.nodes {
			n = append(n, a.carts.keeps)
		}
		return n
	}
	expect(t, "before", keeps(), []int{0, 0, 0, 0, 0})
	s.run(40 * time.Millisecond)
	expect(t, "first", keeps(), []int{1, 1, 1, 1, 1})
	s.connect()
	s.run(3 * time.Second)
	id := cartID(1)
	a := s.nonOwner(id)
	n := a.carts.keeps
	a.Forward(id, func(Member) bool { return false })
	s.settle()
	expect(t, "Keep calls after a handover begins", a.carts.keeps, n+1)
	expect(t, "held", a.carts.held.has(slots.Of(id)), true)
	s.run(3 * time.Second)
	expect(t, "Keep calls after the handover ends", a.carts.keeps, n+2)
}

// faultyRegion runs one region under random faults that rapid draws. There is no database, so acknowledged changes
// exist only on the nodes. Only one node is lost at a time.
type faultyRegion struct {
	*testCluster
	r     *rapid.T
	acked map[[16]byte]vector
	wrote map[[16]byte]vector
}

func TestNothingIsLostWhileSlotsMove(t *testing.T) {
	testutil.SkipUnlessLong(t)
	property.Check(t, func(r *rapid.T) {
		replicas := rapid.IntRange(2, 3).Draw(r, "replicas")
		n := rapid.IntRange(4, 6).Draw(r, "nodes")
		f := &faultyRegion{r: r, acked: map[[16]byte]vector{}, wrote: map[[16]byte]vector{}}
		f.testCluster = connected(r, n, func(o *CoreOptions) { o.Replicas = replicas })
		for range rapid.IntRange(1, 12).Draw(r, "steps") {
			f.step()
			f.run(time.Duration(rapid.IntRange(0, 1500).Draw(r, "ms")) * time.Millisecond)
		}
		f.heal()
		f.expectNothingHeld()
		for id, acked := range f.acked {
			for _, i := range f.owners(id) {
				if a := f.nodes[i]; !a.gone && !a.carts.carts[id].covers(acked) {
					r.Errorf("cart %x is %v at %s, but %v was acknowledged", id, a.carts.carts[id], a.name, acked)
				}
			}
		}
		for _, a := range f.live() {
			for id := range a.carts.carts {
				if !a.ownsSlot(slots.Of(id)) {
					r.Errorf("%s has cart %x but does not own it", a.name, id)
				}
			}
		}
	})
}

func (f *faultyRegion) any(what string) *testNode {
	live := f.live()
	return live[rapid.IntRange(0, len(live)-1).Draw(f.r, what)]
}

func (f *faultyRegion) step() {
	switch rapid.IntRange(0, 9).Draw(f.r, "step") {
	case 0: // lose a node, after the region has healed
		f.heal()
		if len(f.live()) > 3 {
			f.kill(f.any("lost"))
			f.run(time.Duration(rapid.IntRange(0, 3000).Draw(f.r, "ms")) * time.Millisecond)
			f.write()
			f.heal()
		}
	case 1:
		if len(f.nodes) < 10 {
			m := memberOf(uint64(len(f.nodes) + 1))
			if gone := slices.IndexFunc(f.nodes, func(a *testNode) bool { return a.gone && a.self.GossipAddr != "" }); gone >= 0 {
				m.GossipAddr, f.nodes[gone].self.GossipAddr = f.nodes[gone].self.GossipAddr, ""
			}
			f.add(m)
			f.syncMembers()
			f.connect()
		}
	case 2:
		if a := f.any("drains"); len(f.live()) > 4 && !a.draining {
			f.setState(a, Draining)
			for range 300 {
				f.run(10 * time.Millisecond)
				if a.HandedOver() {
					f.kill(a)
					return
				}
			}
			f.setState(a, Active)
		}
	case 3:
		a, b := f.any("cut"), f.any("from")
		if a != b && a.linkedLocked(b.start) != nil {
			f.down(a, b, "cut")
		}
	case 4:
		f.connect()
	default:
		for range rapid.IntRange(1, 4).Draw(f.r, "writes") {
			f.write()
		}
	}
}

// heal restores all links and waits until lost sites have been replaced and repair has finished.
func (f *faultyRegion) heal() {
	f.connect()
	for range (replaceAfter + 10*time.Second) / (10 * time.Millisecond) {
		f.settle()
		f.now = f.now.Add(10 * time.Millisecond)
		f.tick()
	}
	f.settle()
}

// write sends a request to a random node, and changes a random cart at the node that Forward selects.
func (f *faultyRegion) write() {
	a, id := f.any("at"), cartID(rapid.IntRange(0, 19).Draw(f.r, "cart"))
	owner := a
	a.Forward(id, func(m Member) bool {
		owner = f.node(m.Start)
		return a.linkedLocked(m.Start) != nil
	})
	// Simulate loading the cart by joining the copies of all live nodes, since there is no database.
	v := owner.carts.carts[id]
	for _, b := range f.live() {
		for i, n := range b.carts.carts[id] {
			v[i] = max(v[i], n)
		}
	}
	if !v.covers(f.acked[id]) {
		f.r.Errorf("cart %x is %v, but %v was acknowledged", id, v, f.acked[id])
	}
	wrote := f.wrote[id]
	wrote[owner.start]++
	f.wrote[id] = wrote
	v[owner.start] = wrote[owner.start]
	owner.carts.put(id, v)
	owner.Replicate(id, eventDelta(owner.start, v[owner.start]), func(uint64) {
		acked := f.acked[id]
		acked[owner.start] = max(acked[owner.start], wrote[owner.start])
		f.acked[id] = acked
	})
}
