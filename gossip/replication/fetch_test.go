package replication

import (
	"slices"
	"testing"
	"time"
)

// A node keeps accepting changes while fetches wait for its hung disk, and afterward skips the fetches that have timed
// out.
func TestFetchFromAFile(t *testing.T) {
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	a.change(cartID(1))
	s.settle()
	b.carts.onDiskOnly = true
	var answers []bool
	fetch := func(n int) {
		a.Fetch(cartID(n), false, func(payloads [][]byte, complete bool) {
			answers = append(answers, len(payloads) == 1 && complete)
		})
	}
	fetch(1)
	fetch(2)
	s.settle()
	expect(t, "responses", answers, []bool{true, false})

	b.hangs = true
	for range 2 * maxReloads {
		fetch(1)
	}
	holders := a.change(cartID(3))
	s.settle()
	expect(t, "holders while the disk hangs", *holders, []uint64{2})
	expect(t, "waiting", b.peerLocked(a.start).reloads, maxReloads)
	s.run(time.Second)
	expect(t, "responses", len(answers), 2+2*maxReloads)
	if slices.Contains(answers[2:], true) {
		t.Error("an unanswered fetch was reported as complete")
	}
	b.hangs, b.carts.reloads = false, 0
	s.settle()
	expect(t, "disk reads for expired fetches", b.carts.reloads, 0)
	expect(t, "waiting", b.peerLocked(a.start).reloads, 0)
	expect(t, "links closed", s.linksClosed, 0)
	fetch(1)
	s.settle()
	expect(t, "next fetch succeeds", answers[len(answers)-1], true)
}

// A process serves requests before it has heard of its peers, which may have carts that the store does not.
func TestFetchBeforeDiscovery(t *testing.T) {
	for _, expectsOthers := range []bool{false, true} {
		s := newTestCluster(t, 1)
		a := s.nodes[0]
		a.SetSelf(a.o.Self, expectsOthers)

		var complete []bool
		fetch := func() {
			a.FetchFromHolders(cartID(1), func(_ [][]byte, all bool) { complete = append(complete, all) })
			s.settle()
		}
		fetch()
		s.run(discoveryTimeout)
		fetch()
		expect(t, "complete at once, and after the discovery", complete, []bool{!expectsOthers, true})
	}
}

// fetchIsComplete reports whether a fetch at a rules out a cart that no node has.
func fetchIsComplete(s *testCluster, a *testNode) (complete bool) {
	a.FetchFromHolders(cartID(1), func(_ [][]byte, all bool) { complete = all })
	s.run(fetchWaitRemote)
	return complete
}

func TestFetchWhileASeedIsSilent(t *testing.T) {
	s := newTestCluster(t, 1)
	a := s.nodes[0]
	const expectsOthers = true
	a.SetSelf(a.o.Self, expectsOthers)
	silentFor := func(d time.Duration) {
		for range d / time.Second {
			s.run(time.Second)
			a.NoteSilentSeed()
		}
	}

	silentFor(maxDiscovery / 2)
	expect(t, "complete while the seed is silent", fetchIsComplete(s, a), false)

	s.run(discoveryTimeout)
	expect(t, "complete once the seed refuses", fetchIsComplete(s, a), true)

	silentFor(maxDiscovery / 2)
	expect(t, "complete if the seed stays silent", fetchIsComplete(s, a), true)
}

func TestFetchOnALocalStoreNeedsAPeer(t *testing.T) {
	for _, expectsOthers := range []bool{false, true} {
		s := newTestCluster(t, 1, func(o *CoreOptions) { o.LocalStore = true })
		a := s.nodes[0]
		a.SetSelf(a.o.Self, expectsOthers)
		s.run(2 * maxDiscovery)
		expect(t, "complete without a peer", fetchIsComplete(s, a), !expectsOthers)

		s.add(memberOf(2))
		s.connect()
		expect(t, "complete with a peer", fetchIsComplete(s, a), true)
	}
}
