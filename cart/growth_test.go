package cart

import (
	"context"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/store"
	"cartd/crdt"
)

// These tests measure the heap, so they must not run in parallel with others. A state of one of their carts takes 3 KB or more.

// wantGrowthBelow compares the live heap after one and after three calls of work, which makes the given number of writes.
func wantGrowthBelow(t *testing.T, bytesPerWrite, writes int, work func()) {
	t.Helper()
	heapAfter := func(calls int) int {
		for range calls {
			work()
		}
		synctest.Sleep(500 * time.Millisecond)

		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}

	before := heapAfter(1)
	growth := (heapAfter(2) - before) / (2 * writes)
	t.Logf("the heap grows by %d bytes for each write", growth)
	if growth >= bytesPerWrite {
		t.Errorf("want less than %d", bytesPerWrite)
	}
}

// unlink closes the node's links. It stays a member, like a node whose crash has not been detected yet.
func (n *meshNode) unlink() {
	for ends, closeLink := range n.region.mesh.links {
		if slices.Contains(ends[:], n) {
			closeLink()
		}
	}
}

// backlog returns the counted bytes of the node's outboxes.
func (n *meshNode) backlog() (bytes int) {
	for _, link := range n.core.Status().Links {
		bytes += link.BacklogBytes
	}
	return bytes
}

func TestDeadPeersBacklogKeepsNoStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMesh(t).region("eu").startWithBudgets(largeBudget, largeBudget, largeBudget)
		c := createLong(t, r.first())
		r.nodes[2].unlink()

		const writes = 300
		wantGrowthBelow(t, 1000, writes, func() {
			for range writes {
				c.do(setN("A", 1))
			}
		})
		if r.nodes[0].backlog() == 0 {
			t.Error("the dead peer has no backlog")
		}
	})
}

func TestCallbacksKeepNoEvictedCart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers)) // the replicator keeps every callback
		c := createLong(t, s)

		const writes = 30
		var callbacks []func(uint64)
		wantGrowthBelow(t, 2000, writes, func() {
			for range writes {
				add := c.begin("", setN("A", 1))
				_, held, _ := s.State(t.Context(), c.id)
				callbacks = append(callbacks, held)
				if a := <-add; a.err != nil {
					t.Fatal(a.err)
				}
				synctest.Wait()
				makeAllIdle(s)
			}
		})
		runtime.KeepAlive(callbacks)
	})
}

// A cart keeps the one new line of each whole state, which must not keep the others.
func TestJoinedStatesAreReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := createLong(t, start(t, sharedOptions(newFakeStore(), newFakeReplicator())))
		state := c.read()

		const writes = 30
		wantGrowthBelow(t, 3000, writes, func() {
			for range writes {
				state = author{t, 78, time.Now()}.apply(state, addLines(len(state.Lines), 1)...)
				deliver(t, c.s, c.id, whole(state))
			}
		})
	})
}

func TestChangesBehindASlowWriteKeepNoStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := New(sharedOptions(db, peers))
		defer closeWithoutWaiting(t, s)
		c := createLong(t, s)
		state := c.read()
		db.hangCommits()
		slow := c.begin("", addN("A", 1))

		const writes = 100
		quantity := int64(0)
		wantGrowthBelow(t, 2000, writes, func() {
			for range writes {
				var d *crdt.Delta
				quantity++
				d, state = author{t, 78, time.Now()}.step(state, setN("B", quantity))
				deliver(t, s, c.id, payload(d))
			}
		})

		peers.acknowledge(len(peers.sent) - 1)
		if a := <-slow; a.err != nil {
			t.Fatal(a.err)
		}
		if got := quantityOf(c.read(), "B"); got != quantity {
			t.Errorf("the cart shows %d units of B, want %d", got, quantity)
		}
	})
}

func TestUnsavedRemovalsDoNotPileUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db, Replicator: &promptPeers{fakeReplicator: newFakeReplicator()}})
		c := create(t, s, addN("A", 1), addN("B", 1))
		synctest.Wait()

		const writes = 3000
		db.failCommits(store.ErrUnavailable)
		c.do(addN("A", 1))
		synctest.Wait()
		c.do(remove("B"))
		for range writes {
			c.do(setN("A", 5))
		}

		db.hookCommit(func(_ context.Context, changes []store.Change) error {
			if removals := len(changes[0].Delta.Cancelled); removals > writes/2 {
				t.Errorf("the unsaved delta lists %d removals", removals)
			}
			return nil
		})
		synctest.Sleep(commitsFail)
		if got := linesOf(db.state(c.id)); got != "A=5" {
			t.Errorf("the store has %s, want A=5", got)
		}
	})
}

// startWithFullPeers returns a region without a database, and a long cart at the only node that has room.
func startWithFullPeers(t *testing.T) (*meshRegion, *client) {
	r := newMesh(t).region("eu").startWithBudgets(largeBudget, 1<<10, 1<<10)
	c := createLong(t, r.first())
	synctest.Sleep(commitsFail)

	r.db.set(databaseDead)
	create(t, r.first(), addLines(0, 100)...)
	return r, c
}

func TestFullPeersDoNotGrowANodeWithRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := startWithFullPeers(t)
		const writes = 200
		wantGrowthBelow(t, 1000, writes, func() { c.failWrites(writes) })
	})
}

func TestCopiesOfABlockedCartDoNotPileUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c := startWithFullPeers(t)
		r.nodes[2].unlink()
		c.failWrites(1)

		synctest.Sleep(5 * resendAfter)
		copySize := len(whole(inspect(c.s, c.id).Latest))
		if backlog := r.nodes[0].backlog(); backlog > 2*copySize {
			t.Errorf("the backlog has %d bytes, and a copy of the cart %d", backlog, copySize)
		}
	})
}
