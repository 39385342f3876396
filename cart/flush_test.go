package cart

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/source"
	"cartd/cart/store"
)

// The first owner saves a cart after the flush pause, and further owners later. No owner saves a cart that a peer has
// saved.
func TestOwnersFlushInRankOrder(t *testing.T) {
	for rank, want := range []time.Duration{250 * time.Millisecond, time.Second, 1750 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			db, peers := newFakeStore(), newFakeReplicator()
			peers.rank = rank
			s := start(t, sharedOptions(db, peers))
			c, other := createUnsaved(t, s, peers), createUnsaved(t, s, peers)
			synctest.Sleep(want - flushTick)
			if db.state(c.id) != nil {
				t.Errorf("owner %d saved before %v", rank, want)
			}
			s.Mark(9, other.id, watermark{stored: extentOf(other.read())}.encode())
			synctest.Sleep(3 * flushTick)
			if got := db.state(c.id); got == nil || linesOf(got) != "A=2" {
				t.Errorf("owner %d did not save within %v", rank, want)
			}
			if db.state(other.id) != nil {
				t.Error("a cart that a peer saved was saved again")
			}
			if r := inspect(s, other.id); !r.Clean {
				t.Error("a cart that a peer saved is not clean")
			}
			synctest.Sleep(5 * time.Second)
			wantNothingUnsaved(t, s)
		})
	}
}

// When a holder is lost, the owners save everything without the pause, lossStagger apart. That includes changes to a
// cart that is being committed.
func TestLostHolderExpeditesFlushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		peers.rank = 1
		c := createUnsaved(t, s, peers)
		x := newPeerCart(t, time.Now(), 1)
		deliver(t, s, x.id, payload(x.deltas[0]))
		busy := createUnsaved(t, s, peers)
		entered, release := db.blockCommits()
		r, err := s.table.Acquire(t.Context(), busy.id, source.StoreOnly)
		if err != nil {
			t.Fatal(err)
		}
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		r.AwaitDurable(canceled, store.Database) // starts a commit without waiting for it
		r.Unlock()
		<-entered
		n := len(peers.sent)
		add := busy.begin("", addN("A", 1))
		peers.acknowledge(n)
		wantResponse(t, add, "A=3")
		s.Lost(9)
		release()
		checkQueues(t, s)
		synctest.Sleep(lossStagger - flushTick)
		if db.state(c.id) != nil {
			t.Error("the second owner saved before lossStagger had passed")
		}
		synctest.Sleep(3 * flushTick)
		if db.state(c.id) == nil || db.state(x.id) == nil || linesOf(db.state(busy.id)) != "A=3" {
			t.Error("changes that the lost holder may have had are not saved")
		}
	})
}

// Flush returns once everything is saved, including changes that arrive during the call.
func TestFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		peers.rank = 2
		s := start(t, sharedOptions(db, peers))
		c, other := createUnsaved(t, s, peers), createUnsaved(t, s, peers)
		x := newPeerCart(t, time.Now(), 1)
		deliver(t, s, x.id, payload(x.deltas[0]))
		entered, release := db.blockCommits()
		var done atomic.Bool
		go func() {
			if err := s.Flush(t.Context()); err != nil {
				t.Error(err)
			}
			done.Store(true)
		}()
		<-entered
		add := c.begin("", addN("A", 1))
		peers.acknowledge(2)
		wantResponse(t, add, "A=3")
		synctest.Sleep(time.Second)
		if done.Load() {
			t.Fatal("Flush returned before the commit")
		}
		release()
		synctest.Sleep(5 * flushTick) // for both commits, and for Flush to notice them
		if !done.Load() || linesOf(db.state(c.id)) != "A=3" || db.state(other.id) == nil || db.state(x.id) == nil {
			t.Error("Flush has not returned, or not everything is saved")
		}
		wantQueuesEmpty(t, s)
	})
}

// If the store makes no progress, Flush returns ErrLeft, but only once enough peers hold everything.
func TestFlushLeavesChangesToPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		createUnsaved(t, s, peers)
		entered, release := db.blockCommits()
		flushed := make(chan error, 1)
		go func() { flushed <- s.Flush(t.Context()) }()
		<-entered
		peers.handedOver.Store(false)
		synctest.Sleep(10 * giveUpAfter)
		select {
		case err := <-flushed:
			t.Fatalf("Flush returned %v before the write was handed over", err)
		default:
		}
		peers.handedOver.Store(true)
		if err := <-flushed; !errors.Is(err, ErrLeft) {
			t.Errorf("Flush returned %v, want ErrLeft", err)
		}
		release()
	})
}

func TestOnlyAClusterReportsAFlushPause(t *testing.T) {
	if got := start(t, Options{}).Stats().FlushPause; got != 0 {
		t.Errorf("a standalone node reports a pause of %v", got)
	}
	if got := start(t, sharedOptions(newFakeStore(), newFakeReplicator())).Stats().FlushPause; got != roundEvery {
		t.Errorf("an idle cluster reports a pause of %v, want %v", got, roundEvery)
	}
}

// A handover compares the versions of carts, which leave out a change whose base is missing. No peer is known to hold that change.
func TestFlushDoesNotLeaveAChangeAfterAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		x := newPeerCart(t, time.Now(), 3)
		db.put(x.id, x.states[1])
		s := start(t, sharedOptions(db, peers))
		_, release := db.blockCommits()
		defer release()
		deliver(t, s, x.id, payload(x.deltas[3]))
		x.client(t, s).want("A=1")
		peers.handedOver.Store(true)

		ctx, cancel := context.WithTimeout(t.Context(), 3*giveUpAfter)
		defer cancel()
		if err := s.Flush(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Flush with a gap: got %v, want a timeout", err)
		}

		deliver(t, s, x.id, payload(x.deltas[2]))
		if err := s.Flush(t.Context()); !errors.Is(err, ErrLeft) {
			t.Errorf("Flush without a gap: got %v, want ErrLeft", err)
		}
	})
}
