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

// unsavedOf returns the versions of what a Service says that the store lacks.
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

// While nothing can be loaded, a node gives another one what the store lacks, and that saves it.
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
		deliver(t, s, part.id, payload(part.deltas[3])) // what it builds on is in the store alone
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
			if is := db.state(id); is == nil || !extentOf(is).includes(extentOf(want)) {
				t.Errorf("the store has the incomplete state %v for %v", is, id)
			}
		}
		if left := unsavedOf(newcomer); len(left) > 0 {
			t.Errorf("%d carts are still unsaved", len(left))
		}
		wantNothingUnsaved(t, newcomer)
	})
}

// A peer takes what it has itself for the same where the version is: so it has to be that of what is here, beside what cannot be
// joined with it.
func TestUnsavedVersionBesideFragments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		x := newPeerCart(t, time.Now(), 3)
		db.put(x.id, x.states[1])
		db.failCommits(store.ErrUnavailable)
		deliver(t, s, x.id, payload(x.deltas[3])) // which needs the second one
		x.client(t, s).want("A=1")
		deliver(t, s, x.id, whole((author{t, 78, time.Now()}).apply(x.states[1], addN("B", 1))))
		if fragmentsOf(s, x.id) == 0 {
			t.Fatal("the delta without a base is not kept as a fragment")
		}
		r := s.shard(x.id).get(x.id)
		r.mu.Lock()
		want := store.VersionHash(x.id, r.latest)
		r.mu.Unlock()
		if got := unsavedOf(s)[x.id]; got != want {
			t.Errorf("got version %x, want %x", got, want)
		}
		db.failCommits(nil)
	})
}
