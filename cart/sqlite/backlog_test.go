package sqlite

import (
	"errors"
	"fmt"
	"testing"

	"cartd/cart/store"
)

func TestLimitBacklog(t *testing.T) {
	s := open(t, t.TempDir())
	limit := func(bytes, wantSnapshots int64) {
		t.Helper()
		if err := s.LimitBacklog(t.Context(), bytes); err != nil {
			t.Fatal(err)
		}
		if got := s.Stats().Snapshots; got != wantSnapshots {
			t.Fatalf("got %d snapshots, want %d", got, wantSnapshots)
		}
	}

	commit(t, s, newBasket().add(t, "apples"))
	oneCart := s.Stats().JournalBytes
	limit(oneCart, 0)
	limit(oneCart-1, 1)

	// Deltas without their base stay in the journal. They must neither block the caller nor cause a round for each commit.
	for range 10 {
		b := newBasket()
		b.add(t, "apples")
		commit(t, s, store.Change{ID: b.id, Delta: b.add(t, "pears").Delta})
	}
	limit(0, 1)
	commit(t, s, newBasket().add(t, "apples"))
	limit(2*oneCart, 1)
	limit(0, 2)
}

func TestLimitBacklogReportsAFullDisk(t *testing.T) {
	s := open(t, t.TempDir())
	var changes []store.Change
	for range 100 {
		b := newBasket()
		for i := range 5 {
			changes = append(changes, b.add(t, fmt.Sprint("line ", i)))
		}
	}
	commit(t, s, changes...)

	release := s.Fill()
	if err := s.LimitBacklog(t.Context(), 0); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("got %v, want %v", err, store.ErrUnavailable)
	}

	release()
	if err := s.LimitBacklog(t.Context(), 0); err != nil || s.Stats().Pending != 0 {
		t.Errorf("with free space: got %v and %d pending carts", err, s.Stats().Pending)
	}
}
