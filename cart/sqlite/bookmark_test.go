package sqlite_test

import (
	"testing"

	"cartd/cart/sqlite"
	"cartd/cart/store"
)

func TestBookmarks(t *testing.T) {
	dir := t.TempDir()
	open := func() *sqlite.Store {
		s, err := sqlite.Open(t.Context(), dir, sqlite.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		return s
	}
	s := open()
	read := func(name, want string) store.Bookmark {
		t.Helper()
		b, err := s.Bookmark(t.Context(), name)
		if err != nil || string(b.Value) != want || (b.Value == nil) != (want == "") {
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
	none := read("a", "")
	first := swap(none, []byte("first"), true)
	swap(none, []byte("stale"), false)
	swap(first, []byte("second"), true)
	swap(first, nil, false)
	read("b", "")
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open()
	swap(read("a", "second"), nil, true)
	read("a", "")
}
