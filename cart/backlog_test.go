package cart

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// wantBacklog checks the number of dirty carts in s.Stats, the age of the oldest, and how many are under-replicated.
func wantBacklog(t *testing.T, s *Service, unsaved int, oldest time.Duration, underReplicated int) {
	t.Helper()
	synctest.Wait()
	stats := s.Stats()
	if stats.Unsaved != unsaved || stats.OldestUnsaved < oldest || stats.OldestUnsaved > oldest+time.Duration(ageStep) || stats.UnderReplicated != underReplicated {
		t.Errorf("got %d unsaved carts, the oldest for %v, and %d under-replicated; want %d, %v and %d",
			stats.Unsaved, stats.OldestUnsaved, stats.UnderReplicated, unsaved, oldest, underReplicated)
	}
}

// A cart counts as unsaved from its first write until any node has saved it. A watermark ends that even if this node's
// flush is not due yet, or if the watermark arrives before the write.
func TestBacklogCountsUnsavedCarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		peers.rank = 2
		s := start(t, sharedOptions(db, peers))
		wantBacklog(t, s, 0, 0, 0)
		c := createUnsaved(t, s, peers)
		x := newPeerCart(t, time.Now(), 3)
		deliver(t, s, x.id, payload(x.deltas[0]), payload(x.deltas[1]))
		synctest.Sleep(200 * time.Millisecond)
		wantBacklog(t, s, 2, 200*time.Millisecond, 0)

		s.Mark(9, c.id, watermark{stored: extentOf(c.read())}.encode())
		wantBacklog(t, s, 1, 200*time.Millisecond, 0)
		saved := x.deltas[1].VV
		s.Mark(9, x.id, watermark{stored: extent{vv: saved}}.encode())
		wantBacklog(t, s, 0, 0, 0)

		y := newPeerCart(t, time.Now(), 1)
		deliver(t, s, y.id, payload(y.deltas[0]))
		y.client(t, s).want("")
		s.Mark(9, y.id, watermark{stored: extent{vv: y.deltas[1].VV}}.encode())
		deliver(t, s, y.id, payload(y.deltas[1]))
		wantBacklog(t, s, 0, 0, 0)
		checkQueues(t, s)
	})
}

// During an outage, later writes do not reset the age of a resident cart or of fragments. Stats also reports when and
// why commits stalled.
func TestBacklogDuringAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		release := db.failUnavailable("the disk is full")
		c := createUnsaved(t, s, peers)
		x := newPeerCart(t, time.Now(), 3)
		deliver(t, s, x.id, payload(x.deltas[0]))
		synctest.Sleep(30 * time.Second)
		deliver(t, s, x.id, payload(x.deltas[1]))
		add := c.begin("", addN("A", 1))
		peers.acknowledge(1)
		wantResponse(t, add, "A=3")
		synctest.Sleep(30 * time.Second)
		wantBacklog(t, s, 2, time.Minute, 0)
		stats := s.Stats()
		if since := time.Since(stats.StalledSince); since < 59*time.Second || since > time.Minute || !errors.Is(stats.StalledBy, store.ErrUnavailable) {
			t.Errorf("stalled for %v by %v, want about a minute and ErrUnavailable", since, stats.StalledBy)
		}
		checkQueues(t, s)

		// Changes that a lost peer may have held are under-replicated until they are saved, unless that peer is still
		// alive.
		s.Lost(1)
		wantBacklog(t, s, 2, time.Minute, 0)
		peers.setDead(1)
		wantBacklog(t, s, 2, time.Minute, 2)
		peers.setPeers(0)
		later := newPeerCart(t, time.Now(), 1)
		deliver(t, s, later.id, payload(later.deltas[0]))
		synctest.Sleep(time.Second)
		wantBacklog(t, s, 3, time.Minute+time.Second, 3)
		release()
		synctest.Sleep(time.Second)
		synctest.Sleep(roundEvery + 2*flushTick) // if the stalled commit has the cart's first write, the second needs another flush
		wantBacklog(t, s, 0, 0, 0)
		if stats := s.Stats(); !stats.StalledSince.IsZero() || stats.StalledBy != nil || stats.Commits.Count == 0 {
			t.Errorf("%+v", stats)
		}
	})
}

// A write that no peer acknowledged makes its cart under-replicated, from the failure until an acknowledgement arrives.
func TestFailedWriteIsUnderReplicated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		c := createUnsaved(t, s, peers)
		release := db.failUnavailable("unreachable")
		add, again := c.begin("", addN("A", 1)), c.begin("", addN("A", 1))
		wantBacklog(t, s, 1, 0, 0)
		synctest.Sleep(giveUpOnPeers + time.Second)
		for _, responses := range []<-chan response{add, again} {
			if a := <-responses; !errors.Is(a.err, &rules.Error{Reason: rules.NotDurable}) {
				t.Errorf("%+v", a)
			}
		}
		wantBacklog(t, s, 1, giveUpOnPeers+time.Second, 1)
		peers.acknowledge(1)
		peers.acknowledge(2)
		wantBacklog(t, s, 1, giveUpOnPeers+time.Second, 0)
		if stats := s.Stats(); stats.AckedByPeers != 1 || stats.AckedByDatabase != 0 || stats.NotDurable != 2 {
			t.Errorf("got %d writes acknowledged by peers, %d by the database and %d failed; want 1, 0 and 2", stats.AckedByPeers, stats.AckedByDatabase, stats.NotDurable)
		}
		release()
	})
}

// A busy peer can take a second to acknowledge or confirm a write. No client has been told that it is safe, so nothing is at risk.
func TestSlowWriteIsNotUnderReplicated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		c := createUnsaved(t, s, peers)
		defer db.failUnavailable("busy")()
		add := c.begin("", addN("A", 1))
		synctest.Sleep(time.Second)
		wantBacklog(t, s, 1, time.Second, 0)
		peers.acknowledge(1)
		wantResponse(t, add, "A=3")
	})
}

// A standalone node reports the writes that wait for a commit as its backlog.
func TestBacklogOfAStandaloneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		c := create(t, s)
		wantBacklog(t, s, 0, 0, 0)
		entered, release := db.blockCommits()
		add := c.begin("", addN("A", 1))
		<-entered
		synctest.Sleep(time.Second)
		wantBacklog(t, s, 1, time.Second, 0)
		release()
		wantResponse(t, add, "A=1")
		wantBacklog(t, s, 0, 0, 0)
		if stats := s.Stats(); stats.AckedByDatabase != 2 || stats.AckedByPeers != 0 || stats.Commits.Count != 2 || stats.Commits.Sum != time.Second {
			t.Errorf("%+v", stats)
		}
	})
}

// Loading a cart keeps the time at which its fragments became unsaved.
func TestLoadKeepsTheAgeOfUnsavedChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		defer db.failUnavailable("unreachable")()
		x := newPeerCart(t, time.Now(), 1)
		deliver(t, s, x.id, payload(x.deltas[0]), payload(x.deltas[1]))
		synctest.Sleep(6 * time.Second)
		s.Lost(9)
		peers.setDead(9)
		wantBacklog(t, s, 1, 6*time.Second, 1)
		x.client(t, s).want(linesOf(x.states[1]))
		wantBacklog(t, s, 1, 6*time.Second, 1)
	})
}

// TakeUp accepts changes that look long expired. The clock is unverified at startup, and the spill file is deleted once
// they are saved.
func TestTakeUpWithAWrongClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: newFakeStore()}), addN("A", 1))
		payload := crdt.AppendDelta(nil, &crdt.Delta{State: *c.read()})
		var clock offsetClock
		clock.set(rules.TimeToLive + rules.TimeToPurge + 24*time.Hour)
		o := sharedOptions(db, newFakeReplicator())
		o.Now = clock.Now
		s := start(t, o)
		if err := s.TakeUp(c.id, payload); err != nil {
			t.Fatal(err)
		}
		clock.set(0)
		for i := 0; !s.Saved(c.id) && i < 100; i++ {
			synctest.Sleep(time.Second)
		}
		if !s.Saved(c.id) || db.state(c.id) == nil {
			t.Errorf("got saved %v, stored %v; want both", s.Saved(c.id), db.state(c.id) != nil)
		}
	})
}
