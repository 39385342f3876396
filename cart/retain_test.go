package cart

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// laggingStore is a database with an asynchronous standby. A failover loses all carts, and Replication reports the
// standby as behind unless caughtUp is set.
type laggingStore struct {
	*fakeStore
	caughtUp atomic.Bool
	unlisted bool // the standby is not connected to the primary and has no slot
}

func newLaggingStore() *laggingStore {
	return &laggingStore{fakeStore: newFakeStore()}
}

func (db *laggingStore) Replication(ctx context.Context) (store.Replication, error) {
	if db.unlisted {
		return store.Replication{Written: 2}, ctx.Err()
	}
	status := store.Replication{Standbys: true, Written: 2, Copied: 1}
	if db.caughtUp.Load() {
		status.Copied = status.Written
	}
	return status, ctx.Err()
}

func (db *laggingStore) failOver() {
	db.Lock()
	defer db.Unlock()
	clear(db.Carts)
	db.Server.Add(1)
}

// node starts a Service on db with a database lag of a minute. It is standalone if peers is nil.
func (db *laggingStore) node(t *testing.T, peers *fakeReplicator) *Service {
	o := Options{Store: db, Shared: db, DatabaseLag: time.Minute}
	if peers != nil {
		o.Replicator = peers
	}
	defer synctest.Wait()
	return start(t, o)
}

func (db *laggingStore) want(t *testing.T, id rules.ID, lines string) {
	t.Helper()
	if got := db.state(id); got == nil || linesOf(got) != lines {
		t.Fatalf("the database has %v, want %s", got, lines)
	}
}

func evict(t *testing.T, s *Service, id rules.ID) {
	t.Helper()
	synctest.Wait()
	for s.table.Wake(id) {
		if !evictOne(s, id) {
			t.Fatal("the cart cannot be evicted")
		}
	}
}

// savedByPeer gives s the fragments of a cart that it never loads, and that another node saves.
func savedByPeer(t *testing.T, s *Service, db *laggingStore) peerCart {
	x := newPeerCart(t, time.Now(), 2)
	for i, d := range x.deltas {
		deliver(t, s, x.id, payload(d))
		db.put(x.id, x.states[i])
		s.Mark(1, x.id, watermark{stored: extentOf(x.states[i])}.encode())
	}
	return x
}

func TestRetainedCartsOutliveAFailover(t *testing.T) {
	for name, peers := range map[string]func() *fakeReplicator{"standalone": func() *fakeReplicator { return nil }, "in a cluster": newFakeReplicator} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := newLaggingStore()
				s := db.node(t, peers())
				evicted, read := create(t, s, addN("A", 1)), create(t, s, addN("B", 1))
				evict(t, s, evicted.id)
				synctest.Sleep(30 * time.Second)
				evicted.want("A=1")
				evict(t, s, evicted.id)
				evict(t, s, read.id) // idle by now
				kept := create(t, s, addN("C", 1))
				synctest.Sleep(30 * time.Second)
				db.setUnreachable(true)
				synctest.Sleep(3 * time.Minute)
				db.failOver()
				read.want("B=1") // before the node has noticed the failover
				if !s.Stats().Recovering {
					t.Error("the node does not report that it is recovering")
				}
				db.setUnreachable(false)
				for range 2 {
					synctest.Sleep(5 * time.Second)
					db.want(t, evicted.id, "A=1")
					db.want(t, read.id, "B=1")
					db.want(t, kept.id, "C=1")
					db.failOver()
				}
				synctest.Sleep(90 * time.Second)
				evict(t, s, kept.id)
				if stats := s.Stats(); stats.Retained != (Retained{Resaved: 9}) || stats.Recovering || stats.Unsaved > 0 {
					t.Errorf("after the lag: got %+v, want 9 resaved carts and nothing retained or unsaved", stats)
				}
				checkMemory(t, s)
			})
		})
	}
}

// Every owner retains saved changes, because the node that saved them may be lost together with the database.
func TestRetainedByAllOwners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newLaggingStore()
		s := db.node(t, newFakeReplicator())
		kept, erased := savedByPeer(t, s, db), savedByPeer(t, s, db)
		deliver(t, s, erased.id, whole(&crdt.State{Erased: true}))
		synctest.Sleep(20 * time.Second)
		for _, c := range s.table.RecentChanges(int(erased.id[0])) {
			if c.ID == erased.id && !c.Delta.Erased {
				t.Error("the content of an erased cart is retained")
			}
		}
		before := *s.Digests()
		db.failOver()
		db.put(erased.id, erased.states[1])
		if _, known := s.Recall(kept.id); !known {
			t.Error("Recall reports a retained cart as unknown")
		}
		synctest.Sleep(3 * time.Second)
		db.want(t, kept.id, "A=2")
		if !db.state(erased.id).Erased || *s.Digests() != before {
			t.Error("an erasure is lost, or the index has changed")
		}
		checkMemory(t, s)
	})
}

// successorPeers is the Replicator of a stopping node whose only peer has just started.
type successorPeers struct {
	*fakeReplicator
	successor *Service
	fullUntil time.Time // the successor rejects payloads until then
}

func (h successorPeers) Replicate(id [16]byte, delta []byte, held func(uint64)) {
	if time.Now().Before(h.fullUntil) {
		return
	}
	if has, _ := h.successor.Deliver(1, id, delta); has {
		go held(2)
	}
}

func TestRetainedIsHandedOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newLaggingStore()
		successor := db.node(t, newFakeReplicator())
		s := start(t, Options{Store: db, Shared: db, DatabaseLag: time.Minute, Replicator: successorPeers{newFakeReplicator(), successor, time.Now().Add(3 * time.Second)}})
		synctest.Wait()
		held, loaded := savedByPeer(t, s, db), savedByPeer(t, s, db)
		loaded.client(t, s).want("A=2")
		loaded.client(t, successor).want("A=2")
		for _, caughtUp := range []bool{true, false} {
			db.caughtUp.Store(caughtUp)
			if err := s.Flush(t.Context()); err != nil || successor.Saved(held.id) != caughtUp {
				t.Fatalf("standby caught up: %t; handed over: %t, %v", caughtUp, !successor.Saved(held.id), err)
			}
		}
		s.env.Tasks.Stop()
		synctest.Sleep(5 * time.Second)
		evict(t, successor, loaded.id)
		db.failOver()
		synctest.Sleep(3 * time.Second)
		db.want(t, held.id, "A=2")
		db.want(t, loaded.id, "A=2")
	})
}

// If the last node stops during a failover, its retained changes become unsaved, so that they go to the spill file.
func TestRetainedByTheLastNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newLaggingStore(), newFakeReplicator()
		s := db.node(t, peers)
		x := savedByPeer(t, s, db)
		peers.setPeers(0)
		db.setUnreachable(true)
		db.failCommits(store.ErrUnavailable)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if err := s.Flush(ctx); err == nil {
			t.Error("Flush succeeded although the database may have lost writes")
		}
		unsaved, err := s.Unsaved(t.Context(), x.id)
		if err != nil {
			t.Fatal(err)
		}
		if got := linesOf(joined(t, new(crdt.State), unsaved...)); got != "A=2" {
			t.Errorf("the unsaved payloads have %q, want A=2", got)
		}
	})
}

// The primary does not list a standby that reads the archive, follows another standby or has lost its connection.
func TestRetainedIsHandedOverWithoutAVisibleStandby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newLaggingStore()
		db.unlisted = true
		successor := db.node(t, newFakeReplicator())
		s := start(t, Options{Store: db, Shared: db, DatabaseLag: time.Minute, Replicator: successorPeers{newFakeReplicator(), successor, time.Now()}})
		synctest.Wait()
		x := savedByPeer(t, s, db)
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.env.Tasks.Stop()
		synctest.Sleep(5 * time.Second)
		db.failOver()
		synctest.Sleep(3 * time.Second)
		db.want(t, x.id, "A=2")
	})
}

func TestLastNodeLogsThatItDropsRetainedWrites(t *testing.T) {
	for name, test := range map[string]struct {
		unseen bool
		idle   time.Duration // between the last write and the stop
		takes  time.Duration
		level  string
	}{
		"lagging standby":    {false, 0, shortStandbyWait + longStandbyWait, "level=WARN"},
		"no visible standby": {true, 0, 0, "level=INFO"},
		"nothing retained":   {true, 2 * time.Minute, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log bytes.Buffer
				db := newLaggingStore()
				db.unlisted = test.unseen
				s := start(t, Options{Store: db, Shared: db, DatabaseLag: time.Minute, Logger: slog.New(slog.NewTextHandler(&log, nil))})
				synctest.Wait()
				create(t, s, addN("A", 1))
				synctest.Sleep(test.idle)
				began := time.Now()
				if err := s.Flush(t.Context()); err != nil || time.Since(began).Truncate(time.Second) != test.takes {
					t.Errorf("Flush took %v, want %v; error: %v", time.Since(began), test.takes, err)
				}
				if got := log.String(); !strings.Contains(got, test.level) || strings.Contains(got, "dropping retained writes") != (test.level != "") {
					t.Errorf("got the log %q, want %q", got, test.level)
				}
			})
		})
	}
}

// Retained writes have their own memory limit. A load that joins them must not be rejected for their size.
func TestRetainedWritesDoNotBlockALoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newLaggingStore()
		o := sharedOptions(db, newFakeReplicator())
		o.DatabaseLag, o.Memory = time.Minute, 4000
		s := start(t, o)
		synctest.Wait()
		x := newPeerCart(t, time.Now(), 50)
		for i, d := range x.deltas {
			deliver(t, s, x.id, payload(d))
			db.put(x.id, x.states[i])
			s.Mark(1, x.id, watermark{stored: extentOf(x.states[i])}.encode())
		}
		x.client(t, s).want(linesOf(x.states[50]))
		checkMemory(t, s)
	})
}

// The last node stops just after a failover. What it saves again is as exposed to the next failover as any other commit.
func TestLastNodeAwaitsTheStandbyAfterSavingAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newLaggingStore(), newFakeReplicator()
		s := db.node(t, peers)
		x := savedByPeer(t, s, db)
		peers.setPeers(0)
		db.failOver()
		catchUp := time.AfterFunc(3*time.Second, func() { db.caughtUp.Store(true) })
		defer catchUp.Stop()
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		db.want(t, x.id, "A=2")
		if !db.caughtUp.Load() {
			t.Error("Flush returned before the standby had the cart")
		}
	})
}

func TestStandaloneNodeAwaitsTheStandbyAfterSavingAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newLaggingStore()
		s := db.node(t, nil)
		evicted := create(t, s, addN("A", 1))
		evict(t, s, evicted.id)
		kept := create(t, s, addN("B", 1))
		db.failOver()
		catchUp := time.AfterFunc(3*time.Second, func() { db.caughtUp.Store(true) })
		defer catchUp.Stop()
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if !db.caughtUp.Load() {
			t.Fatal("Flush returned before the standby had the carts")
		}
		db.want(t, evicted.id, "A=1")
		db.want(t, kept.id, "B=1")
	})
}

// A standalone node has no spill file, so it leaves what it cannot save to Close, which reports it.
func TestStandaloneFlushEndsWithoutTheDatabase(t *testing.T) {
	for unreachable, want := range map[bool]time.Duration{true: 0, false: shortStandbyWait + longStandbyWait} {
		synctest.Test(t, func(t *testing.T) {
			db := newLaggingStore()
			s := db.node(t, nil)
			create(t, s, addN("A", 1))
			db.setUnreachable(unreachable)
			db.failCommits(store.ErrUnavailable)
			db.failOver()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			began := time.Now()
			if err := s.Flush(ctx); err != nil || time.Since(began) != want {
				t.Errorf("Flush took %v, want %v; error: %v", time.Since(began), want, err)
			}
		})
	}
}
