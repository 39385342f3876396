package sqlite

import (
	"encoding/binary"
	"slices"
	"testing"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// wantChanges reads the log, and returns the next position.
func wantChanges(t *testing.T, s *Store, after store.LogPosition, wantGap bool, want ...rules.ID) store.LogPosition {
	t.Helper()
	page, err := s.Changes(t.Context(), after, 100)
	isOf := func(v store.StoredVersion, id rules.ID) bool { return v.ID == id }
	if err != nil || page.Gap != wantGap || !slices.EqualFunc(page.Changes, want, isOf) {
		t.Fatalf("got %+v, %v; want the gap %v and %v", page, err, wantGap, want)
	}
	return page.Next
}

func TestChangesForTwoReaders(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	a, b := newBasket(), newBasket()
	commit(t, s, a.add(t, "apples"))
	slow := wantChanges(t, s, nil, true)

	commit(t, s, a.add(t, "pears"), b.add(t, "pears"))
	commit(t, s, a.add(t, "plums"))
	fast := wantChanges(t, s, slow, false, a.id, b.id)
	commit(t, s, a.add(t, "figs"))
	fast = wantChanges(t, s, fast, false, a.id)
	wantChanges(t, s, slow, false, a.id, b.id, a.id)

	closeStore(t, s)
	wantChanges(t, open(t, dir), fast, true)
}

func TestFullChangeLogReportsAGap(t *testing.T) {
	l := &changeLog{id: 1}
	start := l.read(nil, 1).Next
	var added uint64
	add := func(n int) {
		for range n {
			var id rules.ID
			binary.BigEndian.PutUint64(id[:], added)
			l.add(id)
			added++
		}
	}

	add(trimmedAtOnce)
	recent := l.read(start, trimmedAtOnce).Next
	add(maxLogEntries - trimmedAtOnce + 1)

	if page := l.read(start, 1); !page.Gap || len(l.carts) > maxLogEntries {
		t.Errorf("got %+v from a log of %d entries, want a gap", page, len(l.carts))
	}
	if page := l.read(recent, 1); page.Gap || !page.More || binary.BigEndian.Uint64(page.Changes[0].ID[:]) != trimmedAtOnce {
		t.Errorf("got %+v, want the first entry that was not read", page)
	}
}

func TestStatesOfDamagedAndMissingCarts(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	damaged, sound := newBasket(), newBasket()
	commit(t, s, damaged.add(t, "apples"), sound.add(t, "apples"))
	closeStore(t, s)
	damageSnapshot(t, dir, damaged.id)

	states, err := open(t, dir).States(t.Context(), []rules.ID{damaged.id, rules.NewID(), sound.id, sound.id}, 1)
	if err != nil || len(states) != 3 || states[0] != nil || states[1] != nil || states[2] == nil {
		t.Errorf("got %v, %v; want two without a state, and then the one that reaches the size", states, err)
	}
}
