package sqlite

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil/property"
)

// deltaOnly removes the full state from a change, as if it came from a node that does not have the cart in memory.
func deltaOnly(c store.Change) store.Change {
	c.State = nil
	return c
}

func round(tb testing.TB, s *Store) {
	tb.Helper()
	if err := s.round(); err != nil {
		tb.Fatal(err)
	}
}

func wantNone(tb testing.TB, s *Store, b *basket) {
	tb.Helper()
	if _, err := s.Load(background, b.id); !errors.Is(err, rules.ErrNotFound) {
		tb.Fatalf("got %v, want %v", err, rules.ErrNotFound)
	}
}

// TestGapStaysInJournal checks that deltas with a missing base are carried in a single journal row, and cause no
// further snapshot writes.
func TestGapStaysInJournal(t *testing.T) {
	dir := t.TempDir()
	var log bytes.Buffer
	s := openWith(t, dir, Options{SnapshotEvery: 24 * time.Hour, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	b, other := newBasket(), newBasket()
	commit(t, s, b.add(t, "apples"))
	shown := &basket{b.id, b.state}
	lost := deltaOnly(b.add(t, "lost"))
	commit(t, s, deltaOnly(b.remove(t, "apples")))
	for i := range 5 {
		commit(t, s, deltaOnly(b.add(t, "pears")), other.add(t, "plums"))
		round(t, s)
		round(t, s)
		want := Stats{JournalBatches: 1, Pending: 1, Snapshots: int64(2 + i)}
		if got := s.Stats(); got.JournalBatches != want.JournalBatches || got.Pending != want.Pending || got.Snapshots != want.Snapshots || got.Damaged != 0 {
			t.Fatalf("after round %d: got %+v, want %+v", i, got, want)
		}
		wantState(t, s, shown)
	}
	if n := strings.Count(log.String(), b.id.String()); n != 1 {
		t.Errorf("the cart is logged %d times, want once:\n%s", n, &log)
	}
	closeStore(t, s)
	s = open(t, dir)
	if got := s.Stats(); got.JournalBatches != 1 || len(s.pending[b.id].deltas) != 1 {
		t.Errorf("after a restart: %+v, %d deltas", got, len(s.pending[b.id].deltas))
	}
	wantState(t, s, shown)
	commit(t, s, lost)
	wantState(t, s, b)
	round(t, s)
	if got := s.Stats(); got.JournalBatches != 0 || got.Pending != 0 {
		t.Errorf("after the missing change arrived: %+v", got)
	}
	wantState(t, s, b)
}

// TestCartWithoutFirstEvent checks that a cart counts as damaged until one of its deltas can be joined.
func TestCartWithoutFirstEvent(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	b := newBasket()
	first, second := deltaOnly(b.add(t, "apples")), b.state
	lost := deltaOnly(b.add(t, "lost"))
	commit(t, s, deltaOnly(b.add(t, "pears")))
	wantDamaged(t, s, b)
	closeStore(t, s)
	s = open(t, dir)
	round(t, s)
	wantDamaged(t, s, b)
	if got := s.Stats(); got.JournalBatches != 1 || got.Pending != 1 || got.Damaged != 1 {
		t.Fatalf("got %+v", got)
	}
	commit(t, s, first)
	round(t, s)
	wantState(t, s, &basket{b.id, second})
	if got := s.Stats(); got.JournalBatches != 1 || got.Pending != 1 || got.Damaged != 0 {
		t.Fatalf("got %+v", got)
	}
	commit(t, s, lost)
	wantState(t, s, b)
	closeStore(t, s)
	wantState(t, open(t, dir), b)
}

// TestFullStateClosesGap checks that a full state supplies the missing base of pending deltas.
func TestFullStateClosesGap(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	lost := b.add(t, "lost")
	commit(t, s, deltaOnly(b.remove(t, "apples")))
	round(t, s)
	commit(t, s, store.Change{ID: b.id, State: lost.State})
	wantState(t, s, b)
	closeStore(t, s)
	s = open(t, dir)
	if got := s.Stats(); got.JournalBatches != 0 || got.Pending != 0 {
		t.Errorf("got %+v", got)
	}
	wantState(t, s, b)
}

// TestPurgeOfUnjoinedDeltas checks that unjoined deltas are purged once they and their cart's snapshot have all
// expired.
func TestPurgeOfUnjoinedDeltas(t *testing.T) {
	dir, after := t.TempDir(), t.TempDir()
	s := open(t, dir)
	old, young, headless := newBasket(), newBasket(), newBasket()
	commit(t, s, old.add(t, "apples"), young.add(t, "apples"))
	shown := &basket{young.id, young.state}
	for _, b := range []*basket{old, young, headless} {
		b.add(t, "lost")
		c := deltaOnly(b.add(t, "pears"))
		if b == young {
			c.Delta.Lifetime.Expires = crdt.TimestampAt(at.AddDate(0, 0, 60))
		}
		commit(t, s, c)
	}
	wantPurged := func(want, days int) {
		t.Helper()
		if n, err := s.Purge(t.Context(), crdt.TimestampAt(at.AddDate(0, 0, days))); n != want || err != nil {
			t.Fatalf("got %d, %v, want %d", n, err, want)
		}
	}
	wantPurged(0, 29)
	wantPurged(1, 31)
	wantPurged(0, 31)
	check := func() {
		t.Helper()
		wantNone(t, s, old)
		wantNone(t, s, headless)
		wantState(t, s, shown)
		if got := s.Stats(); got.JournalBatches != 1 || got.Pending != 1 || got.Damaged != 0 {
			t.Fatalf("got %+v", got)
		}
	}
	check()
	copyDatabase(t, after, dir)
	s = open(t, after)
	check()
	wantPurged(1, 61)
	wantNone(t, s, young)
	if got := s.Stats(); got.JournalBatches != 0 || got.Pending != 0 {
		t.Errorf("got %+v", got)
	}
}

// A purge reads a cart's row without blocking commits, and only then drops its expired deltas.
func TestPurgeKeepsDeltasThatChangeMeanwhile(t *testing.T) {
	s := open(t, t.TempDir())
	for name, next := range map[string]func(*basket) store.Change{
		"an adjacent delta": func(b *basket) store.Change { return deltaOnly(b.add(t, "plums")) },
		"a full state":      func(b *basket) store.Change { return b.add(t, "plums") },
	} {
		b := newBasket()
		base := deltaOnly(b.add(t, "apples"))
		commit(t, s, deltaOnly(b.add(t, "pears")))

		s.mu.Lock()
		expired := s.pending[b.id]
		s.mu.Unlock()
		commit(t, s, next(b))
		if s.dropPending(b.id, expired) {
			t.Errorf("%s was dropped with the expired delta", name)
		}

		commit(t, s, base)
		wantState(t, s, b)
	}
}

// drawChanges generates changes to one cart by three authors, who sometimes join each other's states.
func drawChanges(t *rapid.T, id rules.ID) []store.Change {
	var authors [3]crdt.State
	changes := make([]store.Change, rapid.IntRange(1, 14).Draw(t, "changes"))
	for i := range changes {
		author := rapid.IntRange(0, len(authors)-1).Draw(t, "author")
		s := &authors[author]
		if from := rapid.IntRange(-3, len(authors)-1).Draw(t, "learns from"); from >= 0 {
			s = crdt.Join(s, &authors[from])
		}
		e := crdt.Event{Replica: crdt.ReplicaID(author + 1), At: s.Lifetime.Updated.Next(at)}
		line := fmt.Sprint("line ", rapid.IntRange(0, 1).Draw(t, "line"))
		var d *crdt.Delta
		switch rapid.IntRange(0, 3).Draw(t, "kind") {
		case 0, 1:
			d = e.Add(s, line, 1)
		case 2:
			d = e.Remove(s, line)
		case 3:
			d = e.Assign(s, line, 2)
		}
		s, err := s.Apply(d)
		if err != nil {
			t.Fatal(err)
		}
		authors[author] = *s
		changes[i] = store.Change{ID: id, Delta: d}
		if rapid.IntRange(0, 9).Draw(t, "whole") == 0 {
			changes[i] = store.Change{ID: id, State: s}
		}
	}
	return changes
}

// joined is the reference model. It applies as many changes as possible, one by one, and returns nil if none applies.
func joined(changes []store.Change) *crdt.State {
	state := new(crdt.State)
	for range changes { // each pass applies at least one more change, or none ever will
		for _, c := range changes {
			d := c.Delta
			if d == nil {
				d = &crdt.Delta{State: *c.State}
			}
			if next, err := state.Apply(d); err == nil {
				state = next
			}
		}
	}
	if len(state.VV) == 0 && !state.Erased {
		return nil
	}
	return state
}

func same(a, b *crdt.State) bool {
	return a == nil && b == nil || a != nil && b != nil && bytes.Equal(crdt.AppendState(nil, a), crdt.AppendState(nil, b))
}

// TestMergingPreservesJoinability checks that merging deltas does not change the joined state, for any order and with
// gaps.
func TestMergingPreservesJoinability(t *testing.T) {
	property.Check(t, func(rt *rapid.T) {
		changes := rapid.Permutation(drawChanges(rt, rules.ID{1})).Draw(rt, "order")
		before := joined(changes[:rapid.IntRange(0, len(changes)).Draw(rt, "before")])
		if before != nil {
			changes = append(changes, store.Change{State: before})
		}
		changes = changes[rapid.IntRange(0, len(changes)-1).Draw(rt, "lost"):]
		var f fold
		var gathered []*crdt.Delta
		for _, c := range changes {
			d := c.Delta
			if d == nil {
				d = &crdt.Delta{State: *c.State}
			}
			f.push(d)
			gathered = mergeInto(gathered, d)
		}
		want := joined(changes)
		if got, _ := stored.Apply(nil, f.deltas()); !same(got, want) {
			rt.Errorf("fold: got %+v, want %+v", got, want)
		}
		if got, _ := stored.Apply(nil, gathered); !same(got, want) {
			rt.Errorf("mergeInto: got %+v, want %+v", got, want)
		}
	})
}

// TestAnyOrder commits changes in a random order. A load must always return the join of the applicable changes so far,
// and finally the join of all.
func TestAnyOrder(t *testing.T) {
	root := t.TempDir()
	property.Check(t, func(rt *rapid.T) {
		h := &orders{t: rt, root: root, id: rules.NewID()}
		h.open()
		defer func() { _ = h.s.Close() }()
		changes := rapid.Permutation(drawChanges(rt, h.id)).Draw(rt, "order")
		for n := 0; n < len(changes); {
			more := rapid.IntRange(1, min(3, len(changes)-n)).Draw(rt, "batch")
			if err := h.s.Commit(background, changes[n:n+more]); err != nil {
				rt.Fatal(err)
			}
			n += more
			for range 2 {
				h.check(joined(changes[:n]))
				h.act()
			}
			h.check(joined(changes[:n]))
		}
		if err := h.s.round(); err != nil {
			rt.Fatal(err)
		}
		if got := h.s.Stats(); got.JournalBatches != 0 || got.Pending != 0 || got.Damaged != 0 {
			rt.Errorf("in the end: %+v", got)
		}
	})
}

type orders struct {
	t    *rapid.T
	root string
	dir  string
	id   rules.ID
	s    *Store
}

// open opens the store in h.dir, or in a new directory if h.dir is empty.
func (h *orders) open() {
	var err error
	if h.dir == "" {
		h.dir, err = os.MkdirTemp(h.root, "")
		if err != nil {
			h.t.Fatal(err)
		}
	}
	h.s, err = Open(background, h.dir, Options{SnapshotEvery: 24 * time.Hour})
	if err != nil {
		h.t.Fatal(err)
	}
}

// act randomly performs a snapshot round, a restart, a crash or nothing.
func (h *orders) act() {
	var err error
	switch rapid.IntRange(0, 3).Draw(h.t, "then") {
	case 1:
		err = h.s.round()
	case 2:
		err = h.s.Close()
		h.open()
	case 3:
		crashed := h.s
		from := h.dir
		h.dir = ""
		h.dir, err = os.MkdirTemp(h.root, "")
		if err == nil {
			err = os.CopyFS(h.dir, os.DirFS(from))
		}
		_ = crashed.Close()
		h.open()
	}
	if err != nil {
		h.t.Fatal(err)
	}
}

// check compares the loaded cart and its version with want.
func (h *orders) check(want *crdt.State) {
	got, err := h.s.Load(background, h.id)
	if err != nil && (want != nil || !errors.Is(err, store.ErrDamaged)) {
		h.t.Fatalf("got %v, want %+v", err, want)
	}
	if err == nil && !same(got, want) {
		h.t.Fatalf("got %+v, want %+v", got, want)
	}
	page, err := h.s.Versions(background, rules.ID{}, rules.LastID, 2)
	if err != nil || want == nil && len(page) > 0 ||
		want != nil && (len(page) != 1 || page[0] != store.StoredVersion{ID: h.id, Version: store.VersionHash(h.id, want)}) {
		h.t.Fatalf("got versions %v, %v of %+v", page, err, want)
	}
}
