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

// TestEmptyBookmark checks that an empty value differs from none, which depends on how the driver reads an empty BLOB.
func TestEmptyBookmark(t *testing.T) {
	s, err := sqlite.Open(t.Context(), t.TempDir(), sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	none := store.Bookmark{Name: "a"}
	if _, swapped, err := s.SwapBookmark(t.Context(), none, []byte{}); err != nil || !swapped {
		t.Fatalf("storing an empty value: %v, %v", swapped, err)
	}
	empty, err := s.Bookmark(t.Context(), "a")
	if err != nil || empty.Value == nil || len(empty.Value) > 0 {
		t.Fatalf("Bookmark = %#v, %v; want an empty value", empty, err)
	}
	if _, swapped, err := s.SwapBookmark(t.Context(), none, []byte("stale")); err != nil || swapped {
		t.Errorf("swapping as if there were no value: %v, %v", swapped, err)
	}
	if _, swapped, err := s.SwapBookmark(t.Context(), empty, []byte("next")); err != nil || !swapped {
		t.Errorf("swapping the empty value: %v, %v", swapped, err)
	}
}
