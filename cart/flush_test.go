package cart

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// createUnsaved creates a cart with two units of A that are durable but not saved. A peer adds the first, and s the
// second.
func createUnsaved(t *testing.T, s *Service, peers *fakeReplicator) *client {
	t.Helper()
	x := newPeerCart(t, time.Now(), 1)
	deliver(t, s, x.id, payload(x.deltas[0]), payload(x.deltas[1]))
	c := x.client(t, s)
	c.want("A=1")
	n := len(peers.sent)
	add := c.begin("", addN("A", 1))
	peers.acknowledge(n)
	wantResponse(t, add, "A=2")
	return c
}

// The first owner saves a cart after the flush pause, and further owners later. No owner saves a cart that a peer has
// saved.
func TestOwnersFlushInRankOrder(t *testing.T) {
	for rank, want := range []time.Duration{250 * time.Millisecond, time.Second, 1750 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			db, peers := newFakeStore(), newFakeReplicator()
			peers.rank = rank
			s := start(t, sharedOptions(db, peers))
			c, other := createUnsaved(t, s, peers), createUnsaved(t, s, peers)
			time.Sleep(want - flushTick)
			synctest.Wait()
			if db.state(c.id) != nil {
				t.Errorf("owner %d saved before %v", rank, want)
			}
			s.Mark(9, other.id, watermark{stored: extentOf(other.read())}.encode())
			time.Sleep(3 * flushTick)
			synctest.Wait()
			if got := db.state(c.id); got == nil || linesOf(got) != "A=2" {
				t.Errorf("owner %d did not save within %v", rank, want)
			}
			if db.state(other.id) != nil {
				t.Error("a cart that a peer saved was saved again")
			}
			if r := s.shard(other.id).get(other.id); !r.cleanLocked() {
				t.Error("a cart that a peer saved is not clean")
			}
			time.Sleep(5 * time.Second)
			synctest.Wait()
			wantNothingUnsaved(t, s)
		})
	}
}

// Carts that become due within flushEarly are saved together, so that they share a commit.
func TestCartsShareACommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		var times sync.Map
		db.hookCommit(func(context.Context, []store.Change) error { times.Store(time.Now(), true); return nil })
		s := start(t, sharedOptions(db, peers))
		for range 10 {
			createUnsaved(t, s, peers)
			time.Sleep(flushEarly / 10)
		}
		time.Sleep(minPause)
		synctest.Wait()
		wantNothingUnsaved(t, s)
		n := 0
		times.Range(func(any, any) bool { n++; return true })
		if n != 1 {
			t.Errorf("got commits at %d different times, want 1", n)
		}
	})
}

// A cart stays dirty after a watermark that covers only part of it, or whose base is not known to be saved.
func TestPartialWatermarks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		c := createUnsaved(t, s, peers)
		r := s.shard(c.id).get(c.id)
		state := c.read()
		s.Mark(9, c.id, watermark{base: state.VV[:1], stored: extentOf(state)}.encode())
		if !r.dirtyLocked() {
			t.Error("a watermark with an unsaved base marked the cart as saved")
		}
		s.Mark(9, c.id, watermark{stored: extent{vv: state.VV[:1]}}.encode())
		if !r.dirtyLocked() {
			t.Error("a watermark for part of the cart marked all of it as saved")
		}
		s.Mark(9, c.id, watermark{base: state.VV[:1], stored: extentOf(state)}.encode())
		if r.dirtyLocked() {
			t.Error("a watermark that adjoins the saved part was ignored")
		}
		checkQueues(t, s)
	})
}

// A change that is made during a commit of its cart stays unsaved.
func TestChangesDuringACommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		c := createUnsaved(t, s, peers)
		entered, release := db.blockCommits()
		<-entered
		add := c.begin("", addN("A", 1))
		peers.acknowledge(1)
		wantResponse(t, add, "A=3")
		release()
		synctest.Wait()
		r := s.shard(c.id).get(c.id)
		if got := linesOf(db.state(c.id)); got != "A=2" || !r.dirtyLocked() {
			t.Errorf("the store has %q and dirty is %v, want A=2 and true", got, r.dirtyLocked())
		}
		checkQueues(t, s)
		time.Sleep(minPause + 2*flushTick)
		synctest.Wait()
		if got := linesOf(db.state(c.id)); got != "A=3" || r.dirtyLocked() {
			t.Errorf("the store has %q and dirty is %v, want A=3 and false", got, r.dirtyLocked())
		}
	})
}

// When a holder is lost, the owners save everything without the pause, lossStagger apart. That includes changes to a
// cart that is being committed.
func TestLostHolderExpeditesFlushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		s.flusher.pause = maxPause
		peers.rank = 1
		c := createUnsaved(t, s, peers)
		x := newPeerCart(t, time.Now(), 1)
		deliver(t, s, x.id, payload(x.deltas[0]))
		busy := createUnsaved(t, s, peers)
		entered, release := db.blockCommits()
		r := s.shard(busy.id).get(busy.id)
		r.mu.Lock()
		s.saveLocked(r, required)
		r.mu.Unlock()
		<-entered
		n := len(peers.sent)
		add := busy.begin("", addN("A", 1))
		peers.acknowledge(n)
		wantResponse(t, add, "A=3")
		s.Lost(9)
		release()
		checkQueues(t, s)
		time.Sleep(lossStagger - flushTick)
		synctest.Wait()
		if db.state(c.id) != nil {
			t.Error("the second owner saved before lossStagger had passed")
		}
		time.Sleep(3 * flushTick)
		synctest.Wait()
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
		time.Sleep(time.Second)
		synctest.Wait()
		if done.Load() {
			t.Fatal("Flush returned before the commit")
		}
		release()
		time.Sleep(5 * flushTick) // for both commits, and for Flush to notice them
		synctest.Wait()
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
		time.Sleep(10 * giveUpAfter)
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

// wantQueuesEmpty checks that neither the flusher nor the committer has a cart queued.
func wantQueuesEmpty(t *testing.T, s *Service) {
	t.Helper()
	if idle, _ := s.flusher.idle(); !idle || !s.committer.Drained() {
		t.Error("the flusher or the committer still has work")
	}
}

// The flush pause grows while commits take a large share of the time, and shrinks otherwise.
func TestFlushPauseAdapts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, sharedOptions(newFakeStore(), newFakeReplicator()))
		step := func(share float64) time.Duration {
			f := &s.flusher
			f.mu.Lock()
			now, busy := f.adaptedAt+int64(minPause), f.busy+int64(share*float64(minPause))
			f.mu.Unlock()
			s.flusher.adaptPause(now, busy)
			return s.Stats().FlushPause
		}
		if got := step(0); got != minPause {
			t.Errorf("the pause is %v without load, want minPause", got)
		}
		last := minPause
		for range 30 {
			if got := step(0.5); got < last || got > maxPause {
				t.Fatalf("the pause went from %v to %v under load", last, got)
			} else {
				last = got
			}
		}
		if last != maxPause || step(0.04) != maxPause {
			t.Errorf("the pause is %v under load, want it to reach and keep maxPause", last)
		}
		for range 30 {
			last = step(0.01)
		}
		if last != minPause {
			t.Errorf("the pause is %v after the load, want minPause", last)
		}
	})
}

// The flusher soon stops watching a safe change. It does not abandon a pending one while the database commits other
// carts.
func TestWatchedChangesAreReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		c := createUnsaved(t, s, peers)
		time.Sleep(hedgeAfter + 2*flushTick)
		synctest.Wait()
		f := &s.flusher
		if len(f.beforeHedge)+len(f.beforeGiveUp)+len(f.extended)+len(f.abandoned) > 0 {
			t.Error("a safe change is still watched")
		}
		entered, release := db.blockCommits()
		peers.setPeers(0)
		late := c.begin("", addN("A", 1))
		<-entered
		s.counters.lastCommit.Store(s.clock.Elapsed() + int64(giveUpAfter)) // simulate commits of other carts
		time.Sleep(giveUpAfter + 2*flushTick)
		synctest.Wait()
		wantPending(t, late)
		began := time.Now()
		a := <-late
		wantReason(t, a.err, rules.NotDurable)
		if took := time.Since(began); took > giveUpAfter+2*flushTick {
			t.Errorf("the write was abandoned only %v after the last commit", took)
		}
		release()
		synctest.Wait()
		c.want("A=3")
	})
}

// Saving a damaged cart normally starts a refresh, but must not do so while the Service closes.
func TestCloseWhileSavingADamagedCart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := New(sharedOptions(db, peers))
		x := newPeerCart(t, time.Now(), 1)
		db.hookLoad(func(context.Context, rules.ID) error { return store.ErrDamaged })
		peers.fetch = func(rules.ID) ([][]byte, bool) { return [][]byte{whole(x.states[1])}, true }
		x.client(t, s).want(linesOf(x.states[1]))
		entered, release := db.blockCommits()
		<-entered
		closed := make(chan error, 1)
		go func() { closed <- s.Close(t.Context()) }()
		synctest.Wait()
		release()
		if err := <-closed; err != nil {
			t.Error(err)
		}
	})
}

// Non-owners hold a write in place of a hung owner, if the stores are local or the shared database is unavailable.
func TestHungOwnerSpreadsTheWrite(t *testing.T) {
	for _, shared := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			db, peers := newFakeStore(), newFakeReplicator()
			o := sharedOptions(db, peers)
			o.Shared = shared
			s := start(t, o)
			if shared {
				db.failCommits(store.ErrUnavailable)
				time.Sleep(time.Second) // so that no commit counts as recent
			}
			x := newPeerCart(t, time.Now(), 2)
			deliver(t, s, x.id, whole(x.states[1]))
			answer := x.client(t, s).begin("", addN("B", 1))
			time.Sleep(spreadAfter - flushTick)
			if len(peers.spreads()) > 0 {
				t.Errorf("shared %t: the cart was spread while its owners may only be busy", shared)
			}
			time.Sleep(3 * flushTick)
			spread := peers.spreads()
			if len(spread) != 1 {
				t.Fatalf("shared %t: got %d spread payloads, want 1", shared, len(spread))
			}
			spread[0].held(7)
			if a := <-answer; a.err != nil || a.result.Reached.Holders != 2 {
				t.Errorf("shared %t: got %+v, want success with two holders", shared, a)
			}
			db.failCommits(nil)
		})
	}
}
