package replication

import (
	"fmt"
	"testing"
	"time"
)

// statesSent returns the total number of whole carts that all nodes have sent.
func (s *testCluster) statesSent() (n uint64) {
	for _, a := range s.nodes {
		n += a.Status().Counters.StatesSent
	}
	return n
}

// expectMoves checks that the number of whole carts sent is at least the number needed, and at most 20% more.
func (s *testCluster) expectMoves(what string, sent uint64, needed int) {
	s.t.Helper()
	if lower, upper := uint64(needed), uint64(needed)*6/5; sent < lower || sent > upper {
		s.t.Errorf("%s: sent %d whole carts, want about %d", what, sent, needed)
	}
}

func TestCartsMoveOnce(t *testing.T) {
	const carts = 3000
	for _, latency := range []time.Duration{0, time.Millisecond, 5 * time.Millisecond, 20 * time.Millisecond} {
		t.Run(fmt.Sprint(latency), func(t *testing.T) {
			s := connected(t, 6)
			s.spread(carts)
			s.latency = latency
			joiner := memberOf(7)
			joiner.State = Joining
			a := s.add(joiner)
			s.syncMembers()
			s.connect()
			s.run(3 * time.Second)
			expect(t, "the joiner is synced", a.Synced(), true)
			s.setState(a, Active)
			s.run(5 * time.Second)
			s.expectPlaced(carts)
			s.expectNothingHeld()
			joined, moved := s.statesSent(), len(a.carts.carts)
			s.expectMoves("join", joined, moved)

			s.setState(a, Draining)
			s.run(5 * time.Second)
			expect(t, "handed over", a.HandedOver(), true)
			s.kill(a)
			s.run(time.Second)
			s.expectPlaced(carts)
			s.expectNothingHeld()
			s.expectMoves("leave", s.statesSent()-joined, moved)
		})
	}
}

// twoSources returns three unlinked nodes, of which a and b have the same carts and c has none. Once they are linked, c
// pulls from a first.
func twoSources(t *testing.T, carts int) (s *testCluster, a, b, c *testNode) {
	s = newTestCluster(t, 3)
	a, b, c = s.nodes[0], s.nodes[1], s.nodes[2]
	a.fill(0, carts)
	for id, v := range a.carts.carts {
		b.carts.put(id, v)
	}
	s.latency = time.Millisecond
	return s, a, b, c
}

func TestPullMovesToNextPeerAfterTimeout(t *testing.T) {
	const carts = 50
	s, a, b, c := twoSources(t, carts)
	a.carts.stateless = true
	s.connect()
	s.run(pullWait)
	expect(t, "carts", len(c.carts.carts), 0)
	expect(t, "needs sync with the second source", c.link(b).NeedsSync, true)
	s.run(pullWait)
	expect(t, "carts", len(c.carts.carts), carts)
	expect(t, "needs sync with the second source", c.link(b).NeedsSync, false)
	expect(t, "pulls", len(c.pulls), 0)
}

func TestPullMovesToNextPeerAfterLinkLoss(t *testing.T) {
	const carts = 50
	s, a, b, c := twoSources(t, carts)
	s.intercept = func(from, to *testNode, frame []byte) [][]byte {
		if from == a && to == c && len(c.pulls) > 0 {
			return nil
		}
		return [][]byte{frame}
	}
	s.connect()
	s.run(100 * time.Millisecond)
	expect(t, "carts", len(c.carts.carts), 0)
	s.down(a, c, "cut")
	s.run(repairEvery)
	expect(t, "carts", len(c.carts.carts), carts)
	expect(t, "synced", c.link(b).NeedsSync, false)
}

// During an outage, a session that skipped carts because another peer was to send them skips none when it is repeated.
func TestNewNodeIsCoveredIfOnePeerCannotSend(t *testing.T) {
	const carts = 50
	s, a, b, c := twoSources(t, carts)
	c.carts.seeded, c.carts.broken = false, true
	a.carts.stateless = true
	s.connect()
	s.run(100 * time.Millisecond)
	expect(t, "carts", len(c.carts.carts), 0)
	s.run(repairEvery + 100*time.Millisecond)
	expect(t, "carts", len(c.carts.carts), carts)
	left := c.peerLocked(b.start).shared.without(&c.peerLocked(b.start).unsavedReceived)
	expect(t, "slots whose unsaved changes the second source has not sent", left.len(), 0)
}

func TestPullsAreBounded(t *testing.T) {
	s := connected(t, 3)
	a := s.nodes[0]
	p, q := a.peerLocked(2), a.peerLocked(3)
	for n := range maxPulls + 1 {
		expect(t, "asked", a.pullLocked(p, cartID(n)), true)
	}
	expect(t, "pulls", len(a.pulls), maxPulls)
	expect(t, "second pull of a tracked cart is sent", a.pullLocked(q, cartID(maxPulls-1)), false)
	expect(t, "second pull of an untracked cart is sent", a.pullLocked(q, cartID(maxPulls)), true)
	s.run(pullTTL + repairEvery)
	expect(t, "pulls after pullTTL", len(a.pulls), 0)
}
