package storetest

import (
	"bytes"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// loggingStore is a store whose log is enabled.
type loggingStore struct{ store.Shared }

func openLogging(t *testing.T, db Database) loggingStore {
	t.Helper()
	s := openShared(t, db)
	s.EnableLog()
	return loggingStore{s}
}

// create commits n new carts together, and returns their authors.
func (s loggingStore) create(t *testing.T, n int) []*author {
	t.Helper()
	authors, changes := make([]*author, n), make([]store.Change, n)
	for i := range authors {
		authors[i] = newAuthor(rules.NewID(), nil)
		changes[i] = authors[i].add(t, "apples", 1)
	}
	commit(t, s, changes...)
	return authors
}

// wantGap checks that reading after a position reports a gap, and returns the end of the log.
func (s loggingStore) wantGap(t *testing.T, after store.LogPosition) store.LogPosition {
	t.Helper()
	page, err := s.Changes(t.Context(), after, 100)
	if err != nil || !page.Gap || len(page.Changes) > 0 || len(page.Next) == 0 {
		t.Fatalf("Changes = %+v, %v; want a gap", page, err)
	}
	return page.Next
}

// page reads a page that must continue its position.
func (s loggingStore) page(t *testing.T, after store.LogPosition, limit int) store.LogPage {
	t.Helper()
	page, err := s.Changes(t.Context(), after, limit)
	if err != nil || page.Gap || page.Rewound {
		t.Fatalf("Changes = %+v, %v; want neither a gap nor a rewind", page, err)
	}
	return page
}

// wantChanges checks that the rest of the log has exactly the authors' current versions, and returns its end.
func (s loggingStore) wantChanges(t *testing.T, after store.LogPosition, authors ...*author) store.LogPosition {
	t.Helper()
	page := s.page(t, after, 1000)
	wantVersions(t, page.Changes, authors)
	if page.More {
		t.Fatal("the last page announces more")
	}
	return page.Next
}

func wantVersions(t *testing.T, got []store.StoredVersion, authors []*author) {
	t.Helper()
	missing := make(map[store.StoredVersion]bool)
	for _, a := range authors {
		missing[store.StoredVersion{ID: a.id, Version: store.VersionHash(a.id, a.state)}] = true
	}
	for _, v := range got {
		delete(missing, v)
	}
	if len(got) != len(authors) || len(missing) > 0 {
		t.Fatalf("got %d versions, want %d; missing: %v", len(got), len(authors), slices.Collect(maps.Keys(missing)))
	}
}

// logsWrites checks that exactly the snapshots that are written get an entry, and that positions suit every store.
func logsWrites(t *testing.T, db Database) {
	s, other := openLogging(t, db), openLogging(t, db)
	s.create(t, 1)
	at := s.wantChanges(t, s.wantGap(t, nil))

	carts := s.create(t, 3)
	other.wantChanges(t, at, carts...)
	at = s.wantChanges(t, at, carts...)

	a := carts[0]
	b := newAuthor(a.id, a.state)
	change := b.add(t, "pears", 1)
	commit(t, other, change)
	at = s.wantChanges(t, at, b)
	commit(t, openLogging(t, db), change) // nothing new
	at = s.wantChanges(t, at)

	commit(t, s, a.add(t, "plums", 1), carts[1].add(t, "plums", 1)) // s has not seen b's change
	a.state = crdt.Join(a.state, b.state)
	at = s.wantChanges(t, at, a, carts[1])

	commit(t, open(t, db), a.add(t, "figs", 1)) // its log is not enabled
	s.wantChanges(t, at)
}

func logPages(t *testing.T, db Database) {
	s := openLogging(t, db)
	at := s.wantGap(t, nil)
	commits := [][]*author{s.create(t, 2), s.create(t, 2), s.create(t, 200), s.create(t, 1)}
	for i, want := range [][]*author{slices.Concat(commits[:2]...), commits[2], commits[3]} {
		page := s.page(t, at, 3)
		wantVersions(t, page.Changes, want)
		if page.More != (i < 2) {
			t.Fatalf("page %d: More = %v", i, page.More)
		}
		at = page.Next
	}
	s.wantChanges(t, at)
}

// concurrentLogging checks that a reader gets every entry once while several stores commit.
func concurrentLogging(t *testing.T, db Database) {
	const writers, commits = 3, 25
	s := openLogging(t, db)
	at := s.wantGap(t, nil)
	var authors []*author
	var writing sync.WaitGroup
	defer writing.Wait()
	finished := make(chan struct{}, writers*commits)
	for range writers {
		w := openLogging(t, db)
		var changes []store.Change
		for range commits {
			a := newAuthor(rules.NewID(), nil)
			authors, changes = append(authors, a), append(changes, a.add(t, "apples", 1))
		}
		writing.Go(func() {
			for _, c := range changes {
				if err := w.Commit(t.Context(), []store.Change{c}); err != nil {
					t.Error(err)
				}
				finished <- struct{}{}
			}
		})
	}
	var got []store.StoredVersion
	for range writers * commits {
		<-finished
		page := s.page(t, at, 2)
		got, at = append(got, page.Changes...), page.Next
	}
	wantVersions(t, got, authors)
}

func invalidPositions(t *testing.T, db Database) {
	s := openLogging(t, db)
	s.create(t, 1)
	valid := s.wantGap(t, nil)
	for _, invalid := range [][]byte{{0}, []byte("garbage"), valid[:len(valid)-1], bytes.Repeat([]byte{0xff}, store.MaxLogPosition+1)} {
		s.wantChanges(t, s.wantGap(t, invalid))
	}
	s.wantChanges(t, valid)
}

func trimmedLog(t *testing.T, db Database) {
	s := openLogging(t, db)
	trim := func(age time.Duration) {
		t.Helper()
		if err := s.TrimLog(t.Context(), age); err != nil {
			t.Fatal(err)
		}
	}
	trim(0)
	start := s.wantGap(t, nil)
	trim(0)
	old := slices.Concat(s.create(t, 1), s.create(t, 1))
	middle := s.wantChanges(t, start, old...)
	newest := s.create(t, 1)
	end := s.wantChanges(t, middle, newest...)

	trim(time.Hour)
	s.wantChanges(t, start, slices.Concat(old, newest)...)
	for range 2 {
		trim(0)
		s.wantChanges(t, s.wantGap(t, start))
		s.wantChanges(t, middle, newest...)
		s.wantChanges(t, end)
	}
	later := s.create(t, 1)
	trim(0)
	s.wantGap(t, middle)
	s.wantChanges(t, end, later...)
}

// droppedLog checks that a drop ends all positions, and keeps the erasures.
func droppedLog(t *testing.T, db Database) {
	s := openLogging(t, db)
	start := s.wantGap(t, nil)
	gone := s.create(t, 1)[0]
	commit(t, s, gone.erase(t))
	end := s.page(t, start, 100).Next

	if err := s.DropLog(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.wantGap(t, start)
	at := s.wantGap(t, end)
	s.wantChanges(t, at, s.create(t, 1)...)
	if ids, _, err := s.Erasures(t.Context(), nil, 10); err != nil || !slices.Equal(ids, []rules.ID{gone.id}) {
		t.Errorf("Erasures = %v, %v; want %v", ids, err, gone.id)
	}
}

func erasures(t *testing.T, db Database) {
	s := openLogging(t, db)
	carts := s.create(t, 7)
	at := s.wantGap(t, nil)
	commit(t, s, carts[0].erase(t), carts[1].erase(t), carts[2].erase(t), carts[6].add(t, "pears", 1))
	for _, a := range carts[3:6] {
		commit(t, s, deltaOnly(a.erase(t)))
	}
	s.wantChanges(t, at, carts...)
	if err := s.TrimLog(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	var got []store.StoredVersion
	var after store.LogPosition
	for first := true; first || len(after) > 0; first = false {
		ids, next, err := s.Erasures(t.Context(), after, 2)
		if err != nil || len(ids) > 4 || len(got) > len(carts) {
			t.Fatalf("Erasures = %v, %v, after %d others", ids, err, len(got))
		}
		for _, id := range ids {
			got = append(got, store.StoredVersion{ID: id, Version: store.VersionHash(id, &crdt.State{Erased: true})})
		}
		after = next
	}
	wantVersions(t, got, carts[:6])
}

func states(t *testing.T, db Database) {
	s := openLogging(t, db)
	carts := s.create(t, 3)
	commit(t, s, carts[2].erase(t))
	ids := []rules.ID{carts[1].id, rules.NewID(), carts[0].id, carts[2].id}
	want := []*crdt.State{carts[1].state, nil, carts[0].state, carts[2].state}
	size := len(crdt.AppendState(nil, want[0]))
	for maxBytes, n := range map[int]int{0: 1, size: 1, size + 1: 3, 1 << 20: 4} {
		got, err := s.States(t.Context(), ids, maxBytes)
		if err != nil || !slices.EqualFunc(got, want[:n], func(a, b *crdt.State) bool {
			return a == b || a != nil && b != nil && bytes.Equal(crdt.AppendState(nil, a), crdt.AppendState(nil, b))
		}) {
			t.Errorf("States within %d bytes = %v, %v; want %v", maxBytes, got, err, want[:n])
		}
	}
	versions, err := s.VersionsOf(t.Context(), ids)
	if err != nil {
		t.Fatal(err)
	}
	wantVersions(t, versions, carts)
}
