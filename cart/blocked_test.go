package cart

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// startBlocked starts a node without a database, and returns a cart with one durable unit of A and one failed add of it.
func startBlocked(t *testing.T, o Options) (*client, *fakeReplicator) {
	db, peers := newFakeStore(), newFakeReplicator()
	o.Store, o.Shared, o.Replicator = db, db, peers
	s := New(o)
	t.Cleanup(func() { closeWithoutWaiting(t, s) })

	x := newPeerCart(t, time.Now(), 1)
	db.put(x.id, x.states[1])
	db.failCommits(store.ErrUnavailable)
	c := x.client(t, s)
	c.failWrites(1)
	return c, peers
}

func TestFailedWritesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, peers := startBlocked(t, Options{})
		c.failWrites(maxFailedEdits - 1)
		c.wantRejectedAtOnce(t, "earlier writes")
		checkMemory(t, c.s)

		// The peers stay linked and silent, and no new write can ask the region that has become reachable.
		peers.setRemoteNodes(1)
		synctest.Sleep(resendAfter)
		asked := peers.takeRemoteSends()
		if len(asked) != 1 {
			t.Fatalf("the remote region got %d requests to hold the cart, want 1", len(asked))
		}
		asked[0].held(77)
		c.want(fmt.Sprint("A=", 1+maxFailedEdits))
		checkMemory(t, c.s)

		add := c.begin("", setN("A", 1))
		peers.acknowledge(len(peers.sent) - 1)
		wantResponse(t, add, "A=1")
	})
}

// Failed writes stop their author's edits, but are no reason to reject a peer's change.
func TestFailedWritesCountAgainstTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := startBlocked(t, Options{Memory: 2 << 10})
		c.wantRejectedAtOnce(t, "memory budget")

		d, _ := author{t, 78, time.Now()}.step(c.read(), addN("B", 1))
		deliver(t, c.s, c.id, payload(d))
		c.want("A=1 B=1")
	})
}

func TestFailedWritesLeaveRoomForSavedCarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := New(Options{Store: db, Shared: db, Replicator: newFakeReplicator(), Memory: smallBudget})
		defer closeWithoutWaiting(t, s)
		var carts []*client
		for range 10 {
			carts = append(carts, create(t, s, addN("A", 1)))
		}

		db.failCommits(store.ErrUnavailable)
		for range maxFailedEdits {
			for _, c := range carts[:5] {
				c.failWrites(1)
			}
		}
		if stats := s.Stats(); stats.Evicted > 0 || stats.MemoryFull {
			t.Errorf("failed writes evicted %d carts; memory is full: %v", stats.Evicted, stats.MemoryFull)
		}
	})
}

// Whole carts could fill a slow link, and the cart's next write asks the other regions anyway.
func TestOneFailedWriteIsNotResentToRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, peers := startBlocked(t, Options{})
		peers.setRemoteNodes(1)
		synctest.Sleep(2 * resendAfter)
		if asked := peers.takeRemoteSends(); len(asked) > 0 {
			t.Errorf("the remote region got %d requests to hold the cart", len(asked))
		}
	})
}

func TestRetryAsksAReturningRegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, peers := startBlocked(t, Options{})
		wantReason(t, (<-c.begin("key", addN("A", 1))).err, rules.NotDurable)

		peers.setRemoteNodes(1)
		wantReason(t, (<-c.begin("key", addN("A", 1))).err, rules.NotDurable)
		synctest.Sleep(2 * resendAfter)
		asked := peers.takeRemoteSends()
		if len(asked) != 1 {
			t.Fatalf("the remote region got %d requests to hold the cart, want 1", len(asked))
		}

		asked[0].held(77)
		wantReplayed(t, c.keyed("key", addN("A", 1)), true)
		c.want("A=3")
	})
}

// The node is full only because of a failed write, so it accepts edits again once another region holds that.
func TestReturningRegionUnblocksAFullNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, peers := startBlocked(t, Options{Memory: 2 << 10})
		c.wantRejectedAtOnce(t, "memory budget")

		peers.setRemoteNodes(1)
		synctest.Sleep(resendAfter + time.Second)
		for _, asked := range peers.takeRemoteSends() {
			asked.held(77)
		}

		add := c.begin("", addN("A", 1))
		peers.acknowledge(len(peers.sent) - 1)
		wantResponse(t, add, "A=3")
	})
}

func TestRepeatedClearingIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, peers := startBlocked(t, Options{})
		peers.setPeers(0)
		peers.setRemoteNodes(1)
		part := store.Listed{ID: c.id, State: c.read()}
		clearOften := func() (pending int) {
			errs := make(chan error)
			for range 300 {
				go func() {
					_, err := c.s.ClearPersonal(t.Context(), part, store.Default)
					errs <- err
				}()
				synctest.Wait()
			}
			for range 300 {
				wantReason(t, <-errs, rules.NotDurable)
			}
			return inspect(c.s, c.id).Pending
		}

		before := clearOften()
		if after := clearOften(); after != before {
			t.Errorf("the pending changes grew from %d to %d", before, after)
		}
	})
}

func TestPeersChangesBehindAFailedWriteAreFolded(t *testing.T) {
	for _, tolerate := range []int{1, 2} {
		inBubble(t, fmt.Sprint("tolerate ", tolerate), func(t *testing.T) {
			c, peers := startBlocked(t, Options{Tolerate: tolerate})
			state := c.read()
			for i := range 50 {
				var d *crdt.Delta
				d, state = author{t, 78, time.Now()}.step(state, addN("B", 1))
				deliver(t, c.s, c.id, payload(d))
				if i%10 == 0 {
					synctest.Sleep(2 * giveUpAfter) // an unconfirmed change is abandoned meanwhile
				}
				c.s.Mark(9, c.id, watermark{durable: extentOf(state)}.encode())
				c.want(fmt.Sprint("A=1 B=", i+1))
			}

			synctest.Sleep(resendAfter + time.Second)
			pending, watched := inspect(c.s, c.id).Pending, c.s.table.Inspect().Escalating()
			if pending != 2 || watched > 2 {
				t.Errorf("%d changes are pending and %d are watched, want the failed one and one more", pending, watched)
			}

			peers.sent[0].held(1)
			peers.sent[0].held(2)
			c.want("A=2 B=50")
			checkMemory(t, c.s)
		})
	}
}

// Folded changes that depend on a failed write stay hidden with it, and then overtake a later one.
func TestFoldedChangesWaitOnlyForTheirBase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, peers := startBlocked(t, Options{})
		independent, dependent := c.read(), inspect(c.s, c.id).Latest
		c.failWrites(1)

		for _, command := range []rules.Command{remove("A"), addN("B", 1), addN("B", 1)} {
			var hidden, visible *crdt.Delta
			hidden, dependent = author{t, 78, time.Now().Add(time.Second)}.step(dependent, command)
			visible, independent = author{t, 79, time.Now()}.step(independent, addN("C", 1))
			deliver(t, c.s, c.id, payload(hidden), payload(visible))
		}
		c.want("A=1 C=3")
		if pending := inspect(c.s, c.id).Pending; pending != 3 {
			t.Errorf("%d changes are pending, want 3", pending)
		}

		peers.acknowledge(0)
		c.want("C=3 B=2")
		peers.acknowledge(1)
		c.want("A=1 C=3 B=2")
	})
}

func TestAcknowledgementCoversOnlyItsPayload(t *testing.T) {
	inBubble(t, "a delta", func(t *testing.T) {
		c, peers := startBlocked(t, Options{})
		c.failWrites(2)
		peers.acknowledge(1)
		c.want("A=1")
		peers.acknowledge(0)
		c.want("A=3")
	})

	inBubble(t, "a whole cart", func(t *testing.T) {
		c, _ := startBlocked(t, Options{})
		c.failWrites(1)
		_, held, err := c.s.State(t.Context(), c.id)
		if err != nil {
			t.Fatal(err)
		}
		c.failWrites(1)
		held(1)
		c.want("A=3")
	})

	inBubble(t, "from before an eviction", func(t *testing.T) {
		peers := newFakeReplicator()
		s := start(t, sharedOptions(newFakeStore(), peers))
		c := createUnsaved(t, s, peers)
		_, held, err := s.State(t.Context(), c.id)
		if err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(time.Second)
		evict(t, s, c.id)

		add := c.begin("", addN("A", 1))
		peers.acknowledge(0)
		held(1)
		wantPending(t, add)
		peers.acknowledge(1)
		wantResponse(t, add, "A=3")
	})
}

// Only safe changes overtake an abandoned one, and they stay safe when fewer peers than a quorum acknowledge them again.
func TestOnlySafeChangesOvertake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, x := newFakeStore(), newPeerCart(t, time.Now(), 2)
		db.put(x.id, x.states[1])
		s := start(t, Options{Store: db, Replicator: newFakeReplicator(), Tolerate: 2})
		c := x.client(t, s)
		c.want("A=1")

		unconfirmed, _ := author{t, 5, time.Now()}.step(x.states[1], addN("C", 1))
		write := c.begin("", addN("B", 1))
		deliver(t, s, x.id, payload(unconfirmed))
		s.Arrive("us", true, x.id, payload(x.deltas[2]))
		deliver(t, s, x.id, whole(x.states[2]))

		wantReason(t, (<-write).err, rules.NotDurable)
		c.want("A=2")
	})
}

// A safe change cannot overtake the creation of its cart.
func TestSafeChangeWaitsForAnAbandonedCreation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, Options{Replicator: newFakeReplicator(), Tolerate: 2})
		synctest.Wait()
		x := newPeerCart(t, time.Now(), 1)
		c := x.client(t, s)
		deliver(t, s, x.id, whole(x.states[1]))
		_, err := s.Read(t.Context(), x.id, c.access(), nil)
		wantReason(t, err, rules.Unavailable)
		synctest.Sleep(giveUpOnPeers)

		safe, _ := author{t, 5, time.Now()}.step(x.states[1], addN("B", 1))
		s.Arrive("us", true, x.id, payload(safe))
		_, err = s.Read(t.Context(), x.id, c.access(), nil)
		wantReason(t, err, rules.Unavailable)

		s.Mark(9, x.id, watermark{durable: extentOf(x.states[1])}.encode())
		c.want("A=1 B=1")
	})
}
