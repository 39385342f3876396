package cart

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// wantTakes checks that f takes exactly want on the clock of a synctest bubble.
func wantTakes(t *testing.T, want time.Duration, f func()) {
	t.Helper()
	began := time.Now()
	f()
	if took := time.Since(began); took != want {
		t.Errorf("took %v, want %v", took, want)
	}
}

// serveFetch makes the peers answer fetches of one cart with state, and of other carts with nothing.
func (f *fakeReplicator) serveFetch(of rules.ID, state *crdt.State) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fetch = func(id rules.ID) ([][]byte, bool) {
		if id != of {
			return nil, true
		}
		return [][]byte{whole(state)}, true
	}
}

func TestPeersStandInForASlowDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		synctest.Wait()
		x, cold := newPeerCart(t, time.Now(), 3), newPeerCart(t, time.Now(), 1)
		db.put(x.id, x.states[2])
		db.put(cold.id, cold.states[1])
		db.hookLoad(func(context.Context, rules.ID) error { time.Sleep(time.Second); return nil })
		peers.serveFetch(x.id, x.states[1])
		c := x.client(t, s)
		wantTakes(t, slowAfter, func() { c.want("A=1") })
		wantTakes(t, time.Second, func() { cold.client(t, s).want("A=1") })
		c.want("A=2") // the store's late result has been joined
		if n := db.loadsOf(x.id); n != 1 {
			t.Errorf("got %d loads, want 1", n)
		}
		peers.serveFetch(x.id, x.states[3])
		if _, err := s.Read(t.Context(), x.id, c.access(), c.contextOf(x.states[3])); err != nil {
			t.Errorf("the node did not catch up with a peer's state: %v", err)
		}
	})
}

// A read with a context waits for an unknown cart to arrive. It waits equally long for a cart that the caller may not
// access.
func TestReadWaitsForACartInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, sharedOptions(newFakeStore(), newFakeReplicator()))
		x := newPeerCart(t, time.Now(), 1)
		c := x.client(t, s)
		read := func(a Access) error {
			_, err := s.Read(t.Context(), x.id, a, c.contextOf(x.states[1]))
			return err
		}
		wantTakes(t, contextWait, func() { wantReason(t, read(c.access()), rules.ContextUnavailable) })
		time.AfterFunc(20*time.Millisecond, func() { deliver(t, s, x.id, payload(x.deltas[1])) })
		time.AfterFunc(40*time.Millisecond, func() { deliver(t, s, x.id, payload(x.deltas[0])) })
		wantTakes(t, 40*time.Millisecond, func() {
			if err := read(c.access()); err != nil {
				t.Error(err)
			}
		})
		wantTakes(t, contextWait, func() { wantReason(t, read(Access{}), rules.ContextUnavailable) })
	})
}

func TestTokenWithoutContextWaitsToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, sharedOptions(newFakeStore(), newFakeReplicator()))
		x := newPeerCart(t, time.Now(), 1)
		guess := func(id rules.ID) {
			if _, err := s.Read(t.Context(), id, Access{Token: new(rules.NewToken())}, nil); !isNotFound(err) {
				t.Error(err)
			}
		}
		wantTakes(t, contextWait, func() { guess(x.id) })
		time.AfterFunc(40*time.Millisecond, func() { deliver(t, s, x.id, whole(x.states[1])) })
		wantTakes(t, 40*time.Millisecond, func() { x.client(t, s).want("A=1") })
		wantTakes(t, contextWait, func() { guess(x.id) })

		var guessers sync.WaitGroup
		for range maxAwaiting {
			guessers.Go(func() { guess(rules.NewID()) })
		}
		synctest.Wait()
		wantTakes(t, 0, func() { guess(rules.NewID()); guess(x.id) })
		guessers.Wait()
	})
}

// detectingStore is a store.RollbackDetector and store.EmptinessDetector that the test controls.
type detectingStore struct {
	*fakeStore
	emptied  atomic.Bool
	restarts atomic.Int64
}

func (w *detectingStore) Incarnation() int64 { return 1 + w.restarts.Load() }
func (w *detectingStore) Emptied() bool      { return w.emptied.Load() }

func (w *detectingStore) RuleOut(context.Context, rules.ID) error {
	if w.Emptied() {
		return store.ErrEmptied
	}
	return nil
}

func TestEmptiedStoreRulesNothingOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := &detectingStore{fakeStore: newFakeStore()}, newFakeReplicator()
		s := start(t, Options{Store: db, Shared: true, Replicator: peers})
		db.emptied.Store(true)
		x := newPeerCart(t, time.Now(), 1)
		x.client(t, s).wantError(rules.Unavailable, addN("A", 1))
		if _, more := s.Recall(x.id); !more {
			t.Error("Recall rules out a cart although the database was emptied")
		}
		if _, known, err := s.Vector(t.Context(), x.id); known || err != nil {
			t.Errorf("Vector: got known %v, %v; want false and nil, so that repair can restore the cart", known, err)
		}
		peers.remoteStates = [][]byte{whole(x.states[1])}
		x.client(t, s).want("A=1")
	})
}

func TestRecoveryEndsWhenAllIsSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := &detectingStore{fakeStore: newFakeStore()}, newFakeReplicator()
		s := start(t, Options{Store: db, Shared: true, Replicator: peers})
		want := func(after time.Duration, recovering bool) {
			t.Helper()
			time.Sleep(after)
			if s.Stats().Recovering != recovering {
				t.Fatalf("want Recovering to be %v", recovering)
			}
		}
		want(0, false)
		c := createUnsaved(t, s, peers)
		want(10*time.Second, false)
		db.rollBack(c.id, nil)
		release := db.failUnavailable("not yet")
		db.restarts.Add(1)
		want(0, true)
		want(2*scanEvery, true)
		release()
		want(10*time.Second, false)
		if db.state(c.id) == nil {
			t.Error("the cart is not saved")
		}
	})
}

// A node without slots has not read its store yet, so the incarnation is unknown. Learning it is not a recovery, but a
// later change is.
func TestRecoveryInTheFirstMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := &detectingStore{fakeStore: newFakeStore()}, newFakeReplicator()
		db.restarts.Store(-1)
		s := start(t, Options{Store: db, Shared: true, Replicator: peers, Placed: true})
		synctest.Wait()
		db.restarts.Add(1)
		s.Keep(slotsWhere(func(int) bool { return true }), noSlots)
		time.Sleep(10 * time.Second)
		if s.Stats().Recovering {
			t.Error("the node reports a recovery after a normal start")
		}
		if db.restarts.Add(1); !s.Stats().Recovering {
			t.Error("the node reports no recovery after the incarnation changed")
		}
	})
}

func TestIncompleteCartIsDamagedOnlyIfNoNodeHasIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		db.hookLoad(func(context.Context, rules.ID) error { return store.ErrIncomplete })
		s := start(t, Options{Store: db, Replicator: peers})
		wantDamaged := func(want int) {
			t.Helper()
			time.Sleep((maxFailedSearches + 1) * searchTicks * tick)
			if got := s.Stats().Incomplete; got != want {
				t.Errorf("got %d damaged carts, want %d", got, want)
			}
		}
		remote, x := newPeerCart(t, time.Now(), 1), newPeerCart(t, time.Now(), 1)
		peers.remoteStates = [][]byte{whole(remote.states[1])}
		remote.client(t, s).want("A=1")
		peers.remoteStates = nil
		peers.setPeers(0)
		x.client(t, s).wantError(rules.Unavailable, addN("A", 1))
		wantDamaged(0)
		peers.setPeers(2)
		wantDamaged(1)
		peers.serveFetch(x.id, x.states[1])
		wantDamaged(0)
	})
}
