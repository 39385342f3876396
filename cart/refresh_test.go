package cart

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// A node that lags behind a client's context or a peer's watermark catches up from the store.
func TestNodeCatchesUpFromTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		x := newPeerCart(t, time.Now(), 3)
		db.put(x.id, x.states[0])
		c := x.client(t, s)
		c.want("")
		synctest.Wait()
		db.put(x.id, x.states[1]) // saved by a node that this one never hears from
		c.want("")
		began := time.Now()
		state, err := s.Read(t.Context(), x.id, c.access(), c.contextOf(x.states[1]))
		if err != nil || linesOf(state) != "A=1" || time.Since(began) != refreshAfter {
			t.Errorf("got error %v after %v, want A=1 after refreshAfter", err, time.Since(began))
		}
		db.put(x.id, x.states[3])
		s.Mark(9, x.id, watermark{stored: extentOf(x.states[3])}.encode())
		c.want("A=1")
		synctest.Sleep(idleTicks * tick)
		c.want("A=3")
		_, err = s.Read(t.Context(), x.id, c.access(), rules.ContextOf(crdt.VV{{Replica: 1, Seq: 1}}))
		wantReason(t, err, rules.ContextUnavailable)
		checkIndex(t, s)
	})
}

// A node misses changes while it does not own a slot. An idle cart must remember that, and be refreshed before its next
// use.
func TestIdleCartIsRefreshedAfterItsSlotIsRegained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		x := newPeerCart(t, time.Now(), 4)
		db.put(x.id, x.states[1])
		x.client(t, s).want("A=1")
		synctest.Wait()
		makeAllIdle(s)
		s.Keep(noSlots, allSlots)
		s.Keep(allSlots, noSlots)
		synctest.Wait() // or the scan of the regained slot could find the change, and refresh the cart
		db.put(x.id, x.states[2])
		s.table.Wake(x.id) // wake it as a peer's delta would, without a refresh
		makeAllIdle(s)
		if !isIdle(s, x.id) {
			t.Fatal("the cart is not idle")
		}
		x.client(t, s).want("A=2")
		synctest.Wait()
		makeAllIdle(s)
		s.table.Wake(x.id)
		if inspect(s, x.id).NonOwned {
			t.Error("the cart is still a non-owned copy after its refresh")
		}
		makeAllIdle(s)
		s.Keep(noSlots, noSlots)
		if s.Stats().Resident != 0 || inspect(s, x.id).Indexed {
			t.Error("the cart is still resident or indexed after its slot was lost")
		}
		checkMemory(t, s)
		checkIndex(t, s)
	})
}

// A non-owned copy is refreshed for requests. If neither the store nor the peers respond, it is served only while its
// slot is kept. It is evicted once it is unused.
func TestNonOwnedCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		o := sharedOptions(db, peers)
		o.Placed = true
		s := start(t, o)
		x := newPeerCart(t, time.Now(), 5)
		c := x.client(t, s)
		peersHave := func(state *crdt.State) {
			peers.mu.Lock()
			defer peers.mu.Unlock()
			peers.fetch = func(rules.ID) ([][]byte, bool) {
				if state == nil {
					return nil, false
				}
				return [][]byte{whole(state)}, true
			}
		}
		db.put(x.id, x.states[1])
		peersHave(x.states[2])
		c.want("A=2") // only the peers have this state
		loads := db.loadsOf(x.id)
		for range 100 {
			c.want("A=2")
		}
		if db.loadsOf(x.id) != loads {
			t.Error("the copy was refreshed for each request")
		}
		replica := inspect(s, x.id).Replica // each load gets a new one
		inUse := func() {                   // keeps the cart in use for longer than a refresh stays valid
			for range 8 {
				synctest.Sleep(tick / 2)
				_, _ = s.Read(t.Context(), x.id, c.access(), nil)
			}
			if cart := inspect(s, x.id); !cart.Awake || cart.Replica != replica {
				t.Error("the copy was evicted while in use")
			}
		}
		db.put(x.id, x.states[3])
		inUse()
		c.want("A=3")
		peersHave(x.states[4])
		inUse()
		c.want("A=4")

		db.hookLoad(func(context.Context, rules.ID) error { return errors.New("the database is unreachable") })
		inUse()
		c.want("A=4") // confirmed by the peers
		peersHave(nil)
		s.Keep(noSlots, allSlots)
		inUse()
		c.want("A=4") // served unconfirmed, because the slot is kept
		s.Keep(noSlots, noSlots)
		_, err := s.Read(t.Context(), x.id, c.access(), nil)
		wantReason(t, err, rules.Unavailable)
		db.hookLoad(nil)
		synctest.Sleep(3 * idleTicks * tick)
		wantNothingLeft(t, s)
	})
}

// A cart that was resident when its slot was gained is refreshed once, because it may have missed earlier changes.
func TestCopyIsRefreshedOnceItsSlotIsGained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		x := newPeerCart(t, time.Now(), 3)
		c := x.client(t, s)
		db.put(x.id, x.states[1])
		c.want("A=1")
		s.Keep(noSlots, allSlots)
		db.put(x.id, x.states[2])
		synctest.Sleep(3 * tick)
		db.setUnreachable(true) // so that no scan refreshes the cart
		s.Keep(allSlots, noSlots)
		c.want("A=2")
		loads := db.loadsOf(x.id)
		synctest.Sleep(3 * tick)
		c.want("A=2")
		if db.loadsOf(x.id) != loads {
			t.Error("an owned cart was refreshed again")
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
			synctest.Sleep((maxFailedSearches + 1) * searchTicks * tick)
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
