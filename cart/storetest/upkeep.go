package storetest

import (
	"bytes"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// purgeTimers checks that the last timers saved survive a purge and a crash, and are not counted as a cart.
func purgeTimers(t *testing.T, db Database) {
	s := open(t, db)
	if timers, err := s.PurgeTimers(t.Context()); timers != nil || err != nil {
		t.Fatalf("PurgeTimers of a new store = %q, %v; want nil, nil", timers, err)
	}
	for _, timers := range []string{"first", "second"} {
		if err := s.PutPurgeTimers(t.Context(), []byte(timers)); err != nil {
			t.Fatal(err)
		}
	}
	if n, err := s.Purge(t.Context(), crdt.TimestampAt(time.Now().AddDate(100, 0, 0))); n != 0 || err != nil {
		t.Fatalf("Purge = %d, %v", n, err)
	}
	db.Crash(t)
	if timers, err := open(t, db).PurgeTimers(t.Context()); string(timers) != "second" || err != nil {
		t.Errorf("PurgeTimers after a crash = %q, %v; want the last saved value", timers, err)
	}
}

// scrub checks that a scrub keeps carts and tombstones.
func scrub(t *testing.T, db Database) {
	s := open(t, db)
	kept, gone := newAuthor(rules.NewID(), nil), newAuthor(rules.NewID(), nil)
	commit(t, s, kept.add(t, "apples", 1), gone.add(t, "pears", 1))
	commit(t, s, gone.erase(t))

	if err := s.Scrub(t.Context()); err != nil {
		t.Fatal(err)
	}
	db.Crash(t)
	s = open(t, db)
	wantState(t, s, kept.id, kept.state)
	wantState(t, s, gone.id, gone.state)
}

func bookmarks(t *testing.T, db Database) {
	s := open(t, db)
	other := s
	if db.Shared() {
		other = open(t, db)
	}
	read := func(name string, want []byte) store.Bookmark {
		t.Helper()
		b, err := other.Bookmark(t.Context(), name)
		if err != nil || b.Name != name || !bytes.Equal(b.Value, want) || (b.Value == nil) != (want == nil) {
			t.Fatalf("Bookmark(%q) = %+v, %v; want the value %q", name, b, err, want)
		}
		return b
	}
	swap := func(old store.Bookmark, value []byte, want bool) store.Bookmark {
		t.Helper()
		next, swapped, err := s.SwapBookmark(t.Context(), old, value)
		if err != nil || swapped != want {
			t.Fatalf("SwapBookmark(%+v, %q) = %v, %v; want %v", old, value, swapped, err, want)
		}
		return next
	}
	none := swap(read("eu", nil), nil, true)
	first := swap(none, []byte("first"), true)
	swap(none, []byte("lost"), false)
	swap(none, nil, false)
	second := swap(first, []byte("second"), true)
	swap(first, []byte("lost"), false)
	swap(first, nil, false)
	read("us", nil)

	elsewhere := read("eu", []byte("second"))
	if db.Shared() { // a local store has no server that could change
		elsewhere.Server++
		swap(elsewhere, []byte("lost"), false)
	}
	swap(second, nil, true)
	swap(second, []byte("lost"), false)
	read("eu", nil)
}
