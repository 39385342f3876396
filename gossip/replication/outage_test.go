package replication

import (
	"testing"
	"time"
)

// restartInOutage replaces a node with a new process at the same address during a database outage. The new process has
// indexed no slots, and no node can load carts.
func (s *testCluster) restartInOutage(before *testNode) *testNode {
	s.kill(before)
	for _, a := range s.live() {
		a.carts.broken = true
	}
	m := memberOf(uint64(len(s.nodes) + 1))
	m.GossipAddr, m.State = before.self.GossipAddr, Joining
	a := s.add(m)
	a.carts.seeded, a.carts.broken = false, true
	s.syncMembers()
	s.connect()
	return a
}

// expectUncovered checks the results of the node's Uncovered.
func (a *testNode) expectUncovered(linked, away int) {
	a.cluster.t.Helper()
	l, w := a.Uncovered()
	expect(a.cluster.t, "uncovered peers, linked and unlinked", [2]int{l, w}, [2]int{linked, away})
}

func TestNewNodeReceivesUnsavedChanges(t *testing.T) {
	const carts, saved = 3000, 2000
	for _, leaves := range []bool{true, false} {
		s := connected(t, 3)
		s.spread(carts)
		for _, a := range s.nodes {
			a.carts.save(saved)
		}
		if leaves {
			s.setState(s.nodes[0], Draining)
		}
		a := s.restartInOutage(s.nodes[0])
		a.expectUncovered(2, 0)
		s.run(3 * time.Second)
		a.expectUncovered(0, 0)
		expect(t, "carts", len(a.carts.carts), carts-saved)
		expect(t, "synced", a.Synced(), false)

		// A change that is made while the new node is still joining reaches it once it is active.
		late := cartID(carts)
		s.nodes[1].change(late)
		s.setState(a, Active)
		s.run(time.Second)
		expect(t, "a late change", a.carts.carts[late], s.nodes[1].carts.carts[late])

		// Unsaved changes are not sent again while nothing changes.
		received := a.link(s.nodes[1]).Counters.BytesReceived
		s.run(20 * time.Second)
		if n := a.link(s.nodes[1]).Counters.BytesReceived - received; n > 20*4000 {
			t.Errorf("received %d bytes in 20 s although nothing changed", n)
		}

		// Restart the other nodes too. The new node counts as a holder of the changes that it received.
		for _, b := range s.nodes[1:3] {
			s.setState(b, Draining)
			expect(t, "handed over at once", b.HandedOver(), false)
			s.run(3 * time.Second)
			expect(t, "handed over", b.HandedOver(), true)
			c := s.restartInOutage(b)
			s.run(3 * time.Second)
			c.expectUncovered(0, 0)
			s.setState(c, Active)
			s.run(time.Second)
		}
		for _, c := range s.live() {
			expect(t, "carts at a restarted node", len(c.carts.carts), carts-saved+1)
		}

		// Once the database is back, all slots are compared.
		for _, c := range s.live() {
			c.carts.seeded, c.carts.broken = true, false
		}
		s.run(5 * time.Second)
		for _, c := range s.live() {
			expect(t, "synced", c.Synced(), true)
		}
	}
}

// Two nodes that both had unindexed slots each learn that the other has finished indexing, even if there are no changes
// to send.
func TestIndexedAfterAnOutage(t *testing.T) {
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	a.carts.seeded, b.carts.seeded = false, false
	s.run(3 * time.Second)
	a.carts.seeded, b.carts.seeded = true, true
	a.markNeedsSyncLocked(a.peerLocked(b.start), "the test says so")
	b.markNeedsSyncLocked(b.peerLocked(a.start), "the test says so")
	s.run(5 * time.Second)
	for _, c := range s.nodes {
		expect(t, "synced", c.Synced(), true)
	}
}

// If carts cannot be loaded, a handover sends only unsaved changes, even to peers that have indexed their slots.
func TestHandoverOfUnloadableCarts(t *testing.T) {
	const carts, saved = 100, 60
	s := connected(t, 3)
	s.spread(carts)
	for _, a := range s.nodes {
		a.carts.save(saved)
	}
	a := s.nodes[0]
	for n := range carts {
		if n%2 == 0 {
			s.nodes[1].carts.evict(cartID(n))
		}
	}
	for _, b := range s.nodes {
		b.carts.broken = true
	}
	s.setState(a, Draining)
	s.run(5 * time.Second)
	expect(t, "handed over", a.HandedOver(), true)
	expect(t, "carts", len(s.nodes[1].carts.carts), carts-saved/2)
}

// If a new node rejects an unsaved change, neither it nor the sender considers it covered.
func TestNewNodeThatRejectsIsNotCovered(t *testing.T) {
	s := connected(t, 3)
	s.spread(10)
	a := s.restartInOutage(s.nodes[0])
	full := true
	a.carts.reject = func(id [16]byte) bool { return full && id == cartID(3) }
	s.run(3 * time.Second)
	a.expectUncovered(2, 0)
	s.setState(a, Active)
	s.run(3 * time.Second)
	a.expectUncovered(2, 0)
	s.setState(s.nodes[1], Draining)
	s.run(5 * time.Second)
	expect(t, "handed over", s.nodes[1].HandedOver(), false)
	full = false
	s.run(5 * time.Second)
	expect(t, "handed over", s.nodes[1].HandedOver(), true)
	expect(t, "carts", len(a.carts.carts), 10)
	a.expectUncovered(0, 0)
}

// A peer is no longer covered after a change for it is dropped, so it is sent the unsaved changes again.
func TestDroppedChangeUncovers(t *testing.T) {
	s := connected(t, 3, func(o *CoreOptions) { o.MaxOutbox = 20 << 10 })
	a := s.restartInOutage(s.nodes[0])
	s.setState(a, Active)
	s.run(3 * time.Second)
	b := s.nodes[1]
	s.down(a, b, "cut")
	const carts = 1000
	for n := range carts {
		b.change(cartID(n))
	}
	expect(t, "overflows", b.link(a).Counters.Overflows > 0, true)
	s.connect()
	s.run(5 * time.Second)
	expect(t, "carts", len(a.carts.carts), carts)
}

// Uncovered counts a member without a link, because it may have unsaved changes too.
func TestMemberWithoutALinkDoesNotCover(t *testing.T) {
	s := connected(t, 3)
	s.spread(10)
	a := s.restartInOutage(s.nodes[0])
	s.down(a, s.nodes[2], "cut")
	s.run(2 * time.Second)
	a.expectUncovered(0, 1)
	s.connect()
	s.run(2 * time.Second)
	a.expectUncovered(0, 0)
}
