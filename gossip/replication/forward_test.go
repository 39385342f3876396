package replication

import (
	"slices"
	"testing"
	"time"

	"cartd/internal/base/slots"
)

func TestForward(t *testing.T) {
	s := connected(t, 7, func(o *CoreOptions) { o.Replicas = 4 })
	id := cartID(1)
	last := ranked(slots.Of(id), s.nodes[0].placement.sites)[6]
	a := s.nodes[slices.IndexFunc(s.nodes, func(a *testNode) bool { return a.self.GossipAddr == last })]
	var owners []string
	for _, i := range s.owners(id) {
		owners = append(owners, s.nodes[i].name)
	}
	forward := func(a *testNode, answers ...string) (here bool, tried []string) {
		here = a.Forward(id, func(owner Member) bool {
			tried = append(tried, owner.Name)
			return slices.Contains(answers, owner.Name)
		})
		return here, tried
	}
	here, tried := forward(s.nodes[s.owners(id)[1]])
	expect(t, "at an owner", []any{here, tried}, []any{true, []string(nil)})
	here, tried = forward(a, owners...)
	expect(t, "all owners respond", []any{here, tried}, []any{false, owners[:1]})
	here, tried = forward(a, owners[1])
	expect(t, "the first owner does not respond", []any{here, tried}, []any{false, owners[:2]})
	expect(t, "held", a.Status().Placement.Held, 0)
	here, tried = forward(a)
	expect(t, "no owner responds", []any{here, tried}, []any{true, owners[:3]})

	st := a.Status().Placement
	expect(t, "forwarded, taken over, unanswered", []uint64{st.Forwarded, st.TakenOver, st.Unheeded}, []uint64{2, 1, 4})
	expect(t, "held", st.Held, 1)

	s.setState(s.nodes[s.owners(id)[0]], Draining) // a draining node owns no slots
	s.settle()
	_, tried = forward(a, owners...)
	expect(t, "the first owner drains", tried, owners[1:2])
}

// A node with a skewed clock receives no forwarded requests. It forwards its own requests, to owners first, and serves
// them only if no node responds.
func TestForwardWithSkewedClocks(t *testing.T) {
	s := connected(t, 5, twoReplicas)
	id := cartID(1)
	first, second := s.nodes[s.owners(id)[0]], s.nodes[s.owners(id)[1]]
	asks := func(a *testNode, answer bool) (here bool, tried []string) {
		here = a.Forward(id, func(owner Member) bool {
			tried = append(tried, owner.Name)
			return answer
		})
		return here, tried
	}
	first.clockOffset = time.Hour
	here, tried := asks(first, true)
	expect(t, "at the skewed owner, immediately", []any{here, tried}, []any{false, []string{second.name}})
	here, tried = asks(first, false)
	expect(t, "no node responds", []any{here, len(tried)}, []any{true, maxTries})
	s.run(20 * time.Millisecond) // the next tick notifies the peers
	for _, a := range s.nodes {
		if a != first && a != second {
			_, tried = asks(a, true)
			expect(t, "another node", tried, []string{second.name})
		}
	}
	expect(t, "the skewed node still owns the slot", first.ownsSlot(slots.Of(id)), true)
	second.clockOffset = -time.Hour
	s.run(20 * time.Millisecond)
	here, tried = asks(first, true)
	expect(t, "both owners are skewed", []any{here, len(tried)}, []any{false, 1})
	if tried[0] == second.name {
		t.Error("forwarded to a skewed owner")
	}
	here, _ = asks(s.nonOwner(id), false)
	expect(t, "a non-owner serves the request itself", here, true)
	first.clockOffset, second.clockOffset = 0, 0
	here, _ = asks(first, true)
	expect(t, "after the correction", here, true)
}

func TestHomeReturnsSlotOfFirstOwner(t *testing.T) {
	s := connected(t, 5)
	for _, a := range s.nodes {
		homes := map[int]bool{}
		for range 100 {
			home := a.Home()
			homes[home] = true
			expect(t, "rank", a.Rank(slots.First(home)), 0)
			expect(t, "own", a.ownsSlot(home), true)
		}
		if len(homes) < 50 {
			t.Errorf("got %d distinct slots in 100 draws, want at least 50", len(homes))
		}
	}
}

// A node that does not own a cart keeps its changes until the owners have them, even if Forward was never called.
func TestChangeAtNonOwner(t *testing.T) {
	s := connected(t, 5, twoReplicas)
	id := cartID(1)
	a := s.nonOwner(id)
	s.intercept = func(*testNode, *testNode, []byte) [][]byte { return nil }
	a.change(id)
	s.settle()
	expect(t, "held", a.Status().Placement.Held, 1)
	s.intercept = nil
	s.redial = true
	s.run(10 * time.Second)
	s.expectNothingHeld()
	for _, i := range s.owners(id) {
		expect(t, "an owner has it", s.nodes[i].carts.carts[id][a.start], uint64(1))
	}
}

// If an owner hangs, Spread picks a responsive non-owner to hold the change until that owner has it.
func TestSpareReplacesHungOwner(t *testing.T) {
	s := connected(t, 6, twoReplicas)
	s.redial = true
	id := cartID(1)
	author, hung := s.nodes[s.owners(id)[0]], s.nodes[s.owners(id)[1]]
	next := author.sparesLocked(slots.Of(id))
	other := s.node(next[0].peer.start)
	s.intercept = func(_, to *testNode, frame []byte) [][]byte {
		if to == hung || to == other {
			return nil
		}
		return [][]byte{frame}
	}
	for _, p := range author.peers { // make the hung peers overdue with an acknowledgement
		author.offerLocked(p, entry{encoded: (&item{kind: kindWatermark, id: id}).encode()}, time.Time{})
	}
	holders := author.change(id)
	s.run(lateAfter)
	expect(t, "holders", *holders, []uint64(nil))
	author.Spread(id, eventDelta(author.start, 1), func(holder uint64) { *holders = append(*holders, holder) })
	s.settle()
	expect(t, "holders after Spread", *holders, []uint64{next[1].peer.start})
	expect(t, "slots in handover at the spare", s.node((*holders)[0]).Status().Placement.Held, 1)
	s.intercept = nil
	s.run(10 * time.Second)
	expect(t, "the owner has it", hung.carts.carts[id][author.start], uint64(1))
	s.expectNothingHeld()
}

// A process that restarts after a crash owns its slots at once, but cannot serve them until it is active.
func TestForwardSkipsJoiningOwners(t *testing.T) {
	s := connected(t, 5, twoReplicas)
	id := cartID(1)
	a, first, second := s.nonOwner(id), s.nodes[s.owners(id)[0]], s.nodes[s.owners(id)[1]]
	restart := func(crashed *testNode) *testNode {
		s.kill(crashed)
		m := memberOf(uint64(len(s.nodes) + 1))
		m.GossipAddr, m.State = crashed.self.GossipAddr, Joining
		next := s.add(m)
		s.syncMembers()
		s.connect()
		return next
	}
	asked := func() (names []string) {
		a.Forward(id, func(owner Member) bool {
			names = append(names, owner.Name)
			return false
		})
		return names
	}
	first = restart(first)
	expect(t, "the first owner is joining", asked(), []string{second.name})
	restart(second)
	expect(t, "both owners are joining", asked(), []string(nil))
	s.setState(first, Active)
	expect(t, "the first owner is active", asked(), []string{first.name})

	a.clockOffset = time.Hour // with a wrong clock it asks other nodes too
	s.setState(s.node(a.sparesLocked(slots.Of(id))[0].peer.start), Joining)
	for _, name := range asked() {
		if i := slices.IndexFunc(s.nodes, func(b *testNode) bool { return b.name == name }); s.nodes[i].self.State == Joining {
			t.Errorf("asked %s, which is joining", name)
		}
	}
}
