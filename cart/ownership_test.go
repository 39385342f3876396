package cart

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/slots"
)

// The saved carts of a lost slot leave memory and the index, unless the slot is kept for a handover. When the slot is
// regained, the index covers all its stored carts, including those saved meanwhile.
func TestSlotsThatAreLostAndGained(t *testing.T) {
	for _, shared := range []bool{true, false} {
		t.Run(fmt.Sprint("shared ", shared), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := newFakeStore()
				o := sharedOptions(db, newFakeReplicator())
				o.Shared = sharedIf(shared, db)
				s := start(t, o)
				bring := func(even bool) {
					for i := range 40 {
						x := newPeerCartIn(t, even, time.Now(), 2)
						deliver(t, s, x.id, whole(x.states[2]))
						if i%2 == 0 {
							x.client(t, s).want("A=2")
						}
					}
					if err := s.Flush(t.Context()); err != nil {
						t.Fatal(err)
					}
					synctest.Wait()
				}
				bring(true)
				memory, of := s.Stats().Memory, *s.Digests()
				bring(false)
				both, ofBoth := s.Stats().Memory, *s.Digests()

				s.Keep(evenSlots, slotsWhere(func(slot int) bool { return slot%2 == 1 }))
				synctest.Sleep(3 * tick)
				if got := s.Stats().Memory; got != both || *s.Digests() != ofBoth {
					t.Errorf("during the handover, memory is %d bytes; want %d and unchanged digests", got, both)
				}
				s.Keep(evenSlots, noSlots)
				if got := s.Stats().Memory; got != memory || *s.Digests() != of {
					t.Errorf("after the handover, memory is %d bytes; want %d and only the owned slots' digests", got, memory)
				}
				if s.Seeded() != evenSlots || !s.Indexed() {
					t.Error("the remaining slots are not indexed")
				}
				checkMemory(t, s)
				checkIndex(t, s)
				if len(db.Carts) != 80 {
					t.Errorf("got %d stored carts, want 80", len(db.Carts))
				}

				late := newPeerCartIn(t, false, time.Now(), 1)
				db.put(late.id, late.states[1])
				s.Keep(allSlots, noSlots)
				synctest.Wait()
				ofBoth[slots.Of(late.id)] ^= store.VersionHash(late.id, late.states[1])
				if *s.Digests() != ofBoth || s.Seeded() != allSlots || !s.Indexed() {
					t.Error("the slots that were gained are not indexed")
				}
			})
		})
	}
}

// An operation that is in progress when its slot is lost completes, and its cart is then dropped from memory.
func TestSlotIsLostDuringAnOperation(t *testing.T) {
	type world struct {
		t     *testing.T
		store *fakeStore
		peers *fakeReplicator
		s     *Service
		x     peerCart
	}
	for _, tc := range []struct {
		name  string
		lines string // the stored cart at the end
		begin func(w *world) (end func())
	}{
		{"a fragment waits", "A=2", func(w *world) func() {
			deliver(w.t, w.s, w.x.id, payload(w.x.deltas[2]))
			return func() {}
		}},
		{"a fragment is being saved", "A=2", func(w *world) func() {
			entered, release := w.store.blockCommits()
			deliver(w.t, w.s, w.x.id, payload(w.x.deltas[2]))
			<-entered
			return release
		}},
		{"a cart is dirty", "A=2", func(w *world) func() {
			w.x.client(w.t, w.s).want("A=1")
			deliver(w.t, w.s, w.x.id, payload(w.x.deltas[2]))
			return func() {}
		}},
		{"a cart is being saved", "A=2", func(w *world) func() {
			w.x.client(w.t, w.s).want("A=1")
			entered, release := w.store.blockCommits()
			deliver(w.t, w.s, w.x.id, payload(w.x.deltas[2]))
			<-entered
			return release
		}},
		{"the store is unavailable", "A=2", func(w *world) func() {
			w.x.client(w.t, w.s).want("A=1")
			w.store.failCommits(store.ErrUnavailable)
			deliver(w.t, w.s, w.x.id, payload(w.x.deltas[2]))
			time.Sleep(time.Minute)
			return func() { w.store.failCommits(nil) }
		}},
		{"a cart is being loaded", "A=1", func(w *world) func() {
			gate := make(chan struct{})
			w.store.hookLoad(func(context.Context, rules.ID) error { <-gate; return nil })
			done := make(chan struct{})
			go func() { defer close(done); w.x.client(w.t, w.s).want("A=1") }()
			synctest.Wait()
			return func() { close(gate); <-done }
		}},
		{"a cart is being loaded, and a fragment waits for it", "A=2", func(w *world) func() {
			gate := make(chan struct{})
			w.store.hookLoad(func(context.Context, rules.ID) error { <-gate; return nil })
			done := make(chan struct{})
			go func() { defer close(done); w.x.client(w.t, w.s).want("A=2") }()
			synctest.Wait()
			deliver(w.t, w.s, w.x.id, payload(w.x.deltas[2]))
			return func() { close(gate); <-done }
		}},
		{"a write waits for the store", "A=5", func(w *world) func() {
			w.peers.setPeers(0)
			_, release := w.store.blockCommits()
			responses := w.x.client(w.t, w.s).begin("", addN("A", 4))
			return func() {
				release()
				wantResponse(w.t, responses, "A=5")
			}
		}},
		{"a write waits for the peers", "A=5", func(w *world) func() {
			responses := w.x.client(w.t, w.s).begin("", addN("A", 4))
			return func() {
				w.peers.acknowledge(0)
				wantResponse(w.t, responses, "A=5")
			}
		}},
		{"a read waits for its context", "A=2", func(w *world) func() {
			c := w.x.client(w.t, w.s)
			done := make(chan struct{})
			go func() {
				defer close(done)
				state, err := w.s.Read(w.t.Context(), c.id, c.access(), c.contextOf(w.x.states[2]))
				if err != nil || linesOf(state) != "A=2" {
					w.t.Errorf("the read did not return A=2; error: %v", err)
				}
			}()
			synctest.Wait()
			return func() {
				deliver(w.t, w.s, w.x.id, payload(w.x.deltas[2]))
				<-done
			}
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, peers := newFakeStore(), newFakeReplicator()
				w := &world{t, db, peers, start(t, sharedOptions(db, peers)), newPeerCart(t, time.Now(), 2)}
				db.put(w.x.id, w.x.states[1])
				synctest.Wait()
				end := tc.begin(w)
				w.s.Keep(noSlots, noSlots)
				check := func() { checkQueues(t, w.s); checkIndex(t, w.s) }
				check()
				end()
				check()
				synctest.Sleep(20 * time.Second)
				if got := linesOf(db.state(w.x.id)); got != tc.lines {
					t.Errorf("the store has %q, want %q", got, tc.lines)
				}
				wantNothingLeft(t, w.s)
			})
		})
	}
}

// A change in a non-owned slot stays indexed for a short time, so that the replicator can start a handover.
func TestChangeInANonOwnedSlotStaysIndexed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		o := sharedOptions(db, newFakeReplicator())
		o.Shared, o.Placed = nil, true
		s := start(t, o)
		x := newPeerCart(t, time.Now(), 1)
		want := store.VersionHash(x.id, x.states[1])
		for _, held := range [][slots.Count / 64]uint64{allSlots, noSlots} {
			deliver(t, s, x.id, whole(x.states[1]))
			synctest.Wait()
			if s.Stats().Memory != 0 || db.state(x.id) == nil {
				t.Error("the fragment was not saved")
			}
			s.Keep(noSlots, noSlots) // the replicator has not noticed the change yet
			if got := s.Digests()[slots.Of(x.id)]; got != want {
				t.Errorf("got digest %x, want %x", got, want)
			}
			s.Keep(noSlots, held)
			synctest.Sleep(3 * tick)
			if held == noSlots {
				want = 0
			}
			if got := s.Digests()[slots.Of(x.id)]; got != want {
				t.Errorf("got digest %x, want %x", got, want)
			}
		}
		wantNothingLeft(t, s)
	})
}

// A non-owned copy is evicted only after a tick without use. Otherwise each write would use a new replica id.
func TestNonOwnedCopyStaysWhileItIsWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		peers.setPeers(0)
		o := sharedOptions(db, peers)
		o.Placed = true
		s := start(t, o)
		c := create(t, s)
		for range 30 {
			c.do(addN("A", 1))
			synctest.Sleep(tick / 2)
		}
		if n := len(c.read().VV); n != 1 {
			t.Errorf("got %d replica ids, want 1", n)
		}
		synctest.Sleep(5 * tick)
		wantNothingLeft(t, s)
	})
}

// With Options.Placed, a node scans nothing before the first call to Keep, and then only its own slots.
func TestPlaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		var want [slots.Count]uint64
		for i := range 60 {
			x := newPeerCartIn(t, i%3 == 0, time.Now(), 1)
			db.put(x.id, x.states[1])
			if i%3 == 0 {
				want[slots.Of(x.id)] ^= store.VersionHash(x.id, x.states[1])
			}
		}
		o := sharedOptions(db, newFakeReplicator())
		o.Placed = true
		s := start(t, o)
		synctest.Sleep(2*scanEvery + scanEvery/4)
		if s.Indexed() || s.Seeded() != noSlots || *s.Digests() != [slots.Count]uint64{} || db.versionsRead() > 0 {
			t.Errorf("the node read %d versions or indexed slots before Keep", db.versionsRead())
		}
		s.Keep(evenSlots, noSlots)
		synctest.Wait()
		if !s.Indexed() || s.Seeded() != evenSlots || *s.Digests() != want {
			t.Error("the slots are not indexed")
		}
		rows := db.versionsRead()
		synctest.Sleep(scanEvery / 2)
		if db.versionsRead() != rows {
			t.Error("the slots were scanned again before scanEvery had passed")
		}
	})
}

// A node that is assigned no slots counts as indexed.
func TestPlacedWithoutSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := sharedOptions(newFakeStore(), newFakeReplicator())
		o.Placed = true
		s := start(t, o)
		s.Keep(noSlots, noSlots)
		if !s.Indexed() {
			t.Error("a node without slots is not indexed")
		}
	})
}
