package cart

import (
	"context"
	"errors"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/slots"
)

// unsavedOf returns the versions that s.EachUnsaved yields for all slots.
func unsavedOf(s *Service) map[rules.ID]uint64 {
	versions := make(map[rules.ID]uint64)
	for slot := range slots.Count {
		var from rules.ID
		from[0], from[1] = byte(slot>>4), byte(slot<<4)
		s.EachUnsaved(from, func(id [16]byte, version uint64) bool {
			versions[id] = version
			return true
		})
	}
	return versions
}

// While loads fail, a node can still hand its unsaved changes to a new node, which saves them later.
func TestUnsavedNeedsNoLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		clean, part, resident, erased := newPeerCart(t, time.Now(), 3), newPeerCart(t, time.Now(), 3), newPeerCart(t, time.Now(), 3), rules.NewID()
		deliver(t, s, clean.id, whole(clean.states[3]))
		deliver(t, s, part.id, whole(part.states[2]))
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		clean.client(t, s).want("A=3")
		db.failCommits(store.ErrUnavailable)
		deliver(t, s, resident.id, whole(resident.states[3]))
		resident.client(t, s).want("A=3")
		deliver(t, s, part.id, payload(part.deltas[3])) // only the store has its base
		deliver(t, s, erased, whole(&crdt.State{Erased: true}))
		away := errors.New("the database is unreachable")
		db.hookLoad(func(context.Context, rules.ID) error { return away })

		unsaved := unsavedOf(s)
		for _, id := range []rules.ID{part.id, resident.id, erased} {
			if _, found := unsaved[id]; !found {
				t.Errorf("%v is not reported as unsaved", id)
			}
		}
		if len(unsaved) != 3 {
			t.Errorf("got %d unsaved carts, want 3", len(unsaved))
		}
		newcomer := start(t, sharedOptions(db, newFakeReplicator()))
		for id := range maps.Keys(unsaved) {
			payloads, err := s.Unsaved(t.Context(), id)
			if err != nil {
				t.Fatal(err)
			}
			deliver(t, newcomer, id, payloads...)
		}
		given := unsavedOf(newcomer)
		if len(given) != 3 || given[resident.id] != unsaved[resident.id] || given[erased] != unsaved[erased] {
			t.Errorf("the new node has %v, want %v", given, unsaved)
		}

		db.failCommits(nil)
		db.hookLoad(nil)
		if err := newcomer.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		for id, want := range map[rules.ID]*crdt.State{part.id: part.states[3], resident.id: resident.states[3], erased: {Erased: true}} {
			if is := db.state(id); is == nil || !extentOf(is).covers(want) {
				t.Errorf("the store has the incomplete state %v for %v", is, id)
			}
		}
		if left := unsavedOf(newcomer); len(left) > 0 {
			t.Errorf("%d carts are still unsaved", len(left))
		}
		wantNothingUnsaved(t, newcomer)
	})
}

// A peer assumes that a cart equals its own copy if the versions match. The reported version must therefore be that of
// the resident state, without the fragments that cannot be joined into it.
func TestUnsavedVersionBesideFragments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		x := newPeerCart(t, time.Now(), 3)
		db.put(x.id, x.states[1])
		db.failCommits(store.ErrUnavailable)
		deliver(t, s, x.id, payload(x.deltas[3])) // its base, deltas[2], is missing
		x.client(t, s).want("A=1")
		deliver(t, s, x.id, whole((author{t, 78, time.Now()}).apply(x.states[1], addN("B", 1))))
		if fragmentsOf(s, x.id) == 0 {
			t.Fatal("the delta without a base is not kept as a fragment")
		}
		want := store.VersionHash(x.id, inspect(s, x.id).Latest)
		if got := unsavedOf(s)[x.id]; got != want {
			t.Errorf("got version %x, want %x", got, want)
		}
		db.failCommits(nil)
	})
}

// Anti-entropy removes a purged cart from the index, whether or not it is resident.
func TestRepairUnindexesPurgedCarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, clock := newFakeStore(), newClock()
		db.Now = clock.Now
		o := sharedOptions(db, newFakeReplicator())
		o.Now, o.Elapsed = clock.Now, clock.elapsed
		s := start(t, o)
		now := clock.Now()
		x, y := newPeerCart(t, now, 1), newPeerCart(t, now, 1)
		deliver(t, s, x.id, whole(x.states[1]))
		deliver(t, s, y.id, whole(y.states[1]))
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		x.client(t, s).want("A=1")
		clock.advance(rules.TimeToLive + rules.TimeToPurge + time.Second)
		s.purge.Round() // starts the delay for a large purge
		clock.advance(largePurgeDelay)
		s.purge.Round()
		if len(db.Carts) > 0 || *s.Digests() == [slots.Count]uint64{} {
			t.Fatalf("got %d stored carts, want none and a non-empty index", len(db.Carts))
		}
		for _, id := range []rules.ID{x.id, y.id} {
			if p, _, err := s.State(t.Context(), id); p != nil || err != nil {
				t.Errorf("State returned a purged cart or an error: %v", err)
			}
		}
		if *s.Digests() != [slots.Count]uint64{} || s.Stats().Resident != 0 {
			t.Errorf("the index is not empty, or %d carts are resident", s.Stats().Resident)
		}
		checkMemory(t, s)
	})
}
