package replication

import (
	"slices"
	"testing"
	"time"

	"cartd/internal/base/slots"
)

func TestResendsDoNotPileUp(t *testing.T) {
	s := connected(t, 3)
	a, healthy, frozen := s.node(1), s.node(2), s.node(3)
	s.intercept = func(_, to *testNode, frame []byte) [][]byte {
		if to == frozen {
			return nil
		}
		return [][]byte{frame}
	}
	id := cartID(1)
	s.paddings = map[[16]byte][]byte{id: make([]byte, stateWindow/4)}
	a.carts.put(id, vector{1})

	const resends = 20
	for range resends {
		a.Resend(id, false)
		s.run(10 * time.Millisecond)
	}
	if healthy.carts.states < resends {
		t.Errorf("the healthy peer got %d of %d copies", healthy.carts.states, resends)
	}
	if link := a.link(frozen); link.BacklogBytes > 2*stateWindow || link.OwedStates != 1 {
		t.Errorf("the frozen peer has a backlog of %d bytes and %d carts", link.BacklogBytes, link.OwedStates)
	}
}

func TestRejectedResendIsSentAgain(t *testing.T) {
	s := connected(t, 2)
	a, b := s.node(1), s.node(2)
	id := cartID(1)
	a.carts.put(id, vector{1})

	b.carts.reject = func([16]byte) bool { return true }
	a.Resend(id, false)
	s.run(10 * time.Millisecond)
	expect(t, "rejected payloads", a.link(b).Counters.RefusedByPeer, 1)

	b.carts.reject = nil
	a.Resend(id, false)
	s.run(10 * time.Millisecond)
	s.expectHeld(b.start, id, vector{1})
}

func TestResendSpreadsOnlyOnRequest(t *testing.T) {
	s := connected(t, 4)
	id := cartID(1)
	owns := func(n *testNode) bool { return n.ownsSlot(slots.Of(id)) }
	a := s.nodes[slices.IndexFunc(s.nodes, owns)]
	spare := s.nodes[slices.IndexFunc(s.nodes, func(n *testNode) bool { return !owns(n) })]
	a.carts.put(id, vector{1})

	for _, spread := range []bool{false, true} {
		a.Resend(id, spread)
		s.run(10 * time.Millisecond)
		expect(t, "the non-owner got the cart", spare.carts.states > 0, spread)
	}
}

// During an outage, repair sends only unsaved changes and ignores their acknowledgements. A pending change needs them.
func TestResendStaysWholeDuringRepair(t *testing.T) {
	s := connected(t, 2)
	a := s.node(1)
	p := a.peerLocked(2)
	p.session = &session{unsaved: allSlots}

	a.Resend(cartID(1), false)
	_, kind, _ := a.nextPush(p)
	expect(t, "the kind of push", kind, pushPending)
}

func TestRequestsToHoldDoNotPileUp(t *testing.T) {
	j := newJoinScenario(t, joinSetup{regions: "eu", nodes: 1, rate: megabit})
	j.run(time.Second)
	a, remote := j.in("eu")[0], j.in("ap")[0]
	state := append(vector{1}.encode(), make([]byte, 60_000)...)

	const carts, rounds = 30, 6
	for range rounds {
		for n := range carts {
			a.Cross(cartID(n), state, false, func(uint64) {})
			j.run(receiptTimeout / carts)
		}
		a.cross(cartID(carts))
	}
	if limit := 2 * carts * len(state); j.backlog > limit {
		t.Errorf("the backlog reached %d bytes, want at most %d", j.backlog, limit)
	}

	j.run(30 * time.Second)
	expect(t, "closed links", j.linksClosed, 0)
	expect(t, "durable changes that arrived", remote.carts.carts[cartID(carts)][a.start], rounds)
}
