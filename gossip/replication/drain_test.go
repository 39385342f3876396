package replication

import (
	"slices"
	"testing"
	"time"
)

func localStores(o *CoreOptions) { o.LocalStore = true }

func TestRollingRestartSendsNoCarts(t *testing.T) {
	s := connected(t, 6, localStores)
	s.spread(300)
	s.run(5 * time.Second)
	a := s.node(1)
	before := a.Status().Counters.StatesSent

	a.SetDraining(true)
	expect(t, "a handover is needed at first", a.NeedsHandover(), true)
	s.run(3 * time.Second)
	expect(t, "a handover is still needed", a.NeedsHandover(), false)
	expect(t, "carts sent", a.Status().Counters.StatesSent, before)
}

func TestWholeRegionStopsWithoutHandover(t *testing.T) {
	s := connected(t, 4, localStores)
	s.spread(10)
	for _, a := range s.nodes {
		a.SetDraining(true)
	}
	s.run(100 * time.Millisecond)
	for _, a := range s.nodes {
		expect(t, a.name+" needs a handover", a.NeedsHandover(), false)
		expect(t, a.name+" may have last copies", a.MayHaveLastCopies(), true)
	}
}

func TestHandoverWaitsForLostPeers(t *testing.T) {
	for nodes, want := range map[int]bool{3: false, 6: true} {
		s := connected(t, nodes, localStores)
		s.spread(10)
		for _, lost := range s.nodes[1:] {
			s.kill(lost)
		}
		s.syncMembers()
		a := s.node(1)
		a.SetDraining(true)
		s.run(2 * forgetAfter)
		expect(t, "a handover is needed", a.NeedsHandover(), want)
	}
}

func TestHandoverDoesNotWaitForLostOwners(t *testing.T) {
	s := connected(t, 5, localStores)
	s.spread(100)
	s.run(5 * time.Second)
	s.kill(s.node(4))
	s.kill(s.node(5))
	a := s.node(1)
	s.setState(a, Draining)
	s.run(3 * time.Second)
	expect(t, "a handover is still needed", a.NeedsHandover(), false)

	s.kill(a)
	s.run(time.Second)
	for _, b := range s.live() {
		expect(t, "carts of "+b.name, len(b.carts.carts), 100)
		expect(t, "sites of "+b.name, b.Status().Placement.Sites, 2)
	}
}

func TestLostSiteKeepsItsSlotsIfHandoverCanFinish(t *testing.T) {
	s := connected(t, 5, localStores)
	s.kill(s.node(5))
	s.setState(s.node(1), Draining)
	s.run(3 * time.Second)
	expect(t, "sites", s.node(2).Status().Placement.Sites, 4)
}

func TestBypassedSiteRegainsItsSlots(t *testing.T) {
	s := connected(t, 5, localStores)
	b := s.node(2)
	s.down(b, s.node(4), "cut")
	s.down(b, s.node(5), "cut")
	s.setState(s.node(1), Draining)
	s.run(time.Second)
	expect(t, "sites during the cut", b.Status().Placement.Sites, 2)
	s.connect()
	expect(t, "sites afterward", b.Status().Placement.Sites, 4)
}

func TestOwnerWithoutDatabaseIsTriedLast(t *testing.T) {
	s := connected(t, 4)
	id := cartID(1)
	first := s.nodes[s.owners(id)[0]]
	first.SetLogReadable(false)
	s.run(time.Second)

	var tried []string
	s.nonOwner(id).Forward(id, func(owner Member) bool {
		tried = append(tried, owner.Name)
		return false
	})
	expect(t, "position of the first owner", slices.Index(tried, first.o.Self.Name), 2)
}

func TestDrainBypassesSuccessorWithoutLink(t *testing.T) {
	s := connected(t, 5, localStores)
	a := s.node(1)
	s.kill(s.node(4))
	s.kill(s.node(5))
	s.run(replaceAfter + time.Second)
	for _, crashed := range s.nodes[3:] {
		successor := memberOf(crashed.start + 2)
		successor.GossipAddr = crashed.self.GossipAddr
		s.add(successor)
	}
	s.syncMembers()
	expect(t, "sites before the drain", a.Status().Placement.Sites, 5)
	s.setState(a, Draining)
	expect(t, "sites during the drain", a.Status().Placement.Sites, 2)
}
