package storetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Database is an instance of the implementation's storage, created for one test.
type Database interface {
	// Open opens a store on the database. The suite closes the store, except before Crash.
	Open(tb TB) store.Store

	// Crash makes the next Open see the data as a process would after a crash at this moment. Stores that are already
	// open may be closed later. Unless the database is Shared, that must not affect the data that the next Open sees.
	Crash(tb TB)

	// Shared reports whether several stores may be open on the database at once.
	Shared() bool
}

// TB is the subset of testing.TB that the suite uses. *rapid.T implements it too.
type TB interface {
	Helper()
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
	Logf(format string, args ...any)
}

// Filler is an optional interface of a [Database] that can simulate a full disk. After Fill, commits that need more
// space must fail until release is called.
type Filler interface {
	Fill(tb TB, s store.Store) (release func())
}

// Counter is an optional interface of a [Database]. CountLeft returns the number of carts for which the store keeps
// deltas that it cannot join yet. The suite calls it after a purge.
type Counter interface {
	CountLeft(tb TB, s store.Store) int
}

// Run runs the suite. create must return an empty database that is removed when the test ends.
func Run(t *testing.T, create func(t *testing.T) Database) {
	for _, test := range []struct {
		name string
		run  func(*testing.T, Database)
	}{
		{"NothingStored", nothingStored},
		{"RoundTrip", roundTrip},
		{"OneBatchManyChanges", oneBatchManyChanges},
		{"StaleAuthor", staleAuthor},
		{"TwoHandles", twoHandles},
		{"Fragment", fragment},
		{"Gap", gap},
		{"GapFromAnotherAuthor", gapFromAnotherAuthor},
		{"GapAtTheStart", gapAtTheStart},
		{"WholeStates", wholeStates},
		{"CommittedTwice", committedTwice},
		{"Reopen", reopen},
		{"Crash", crash},
		{"Erased", erased},
		{"Purge", purge},
		{"PurgePages", purgePages},
		{"PurgeOfFragments", purgeOfFragments},
		{"PurgeTimers", purgeTimers},
		{"Scrub", scrub},
		{"Bookmarks", bookmarks},
		{"Versions", versions},
		{"List", list},
		{"ListLarge", listLarge},
		{"ListDuringWrites", listDuringWrites},
		{"ConcurrentCreation", concurrentCreation},
		{"MergeOfManyReplicas", mergeOfManyReplicas},
		{"Tombstones", tombstones},
		{"PurgeOfCustomers", purgeOfCustomers},
		{"ReviewQueues", reviewQueues},
		{"ReviewQueuesOfBusyCarts", reviewQueuesOfBusyCarts},
		{"ReviewOfARange", reviewOfARange},
		{"StartAfterACrash", startAfterACrash},
		{"ManyCarts", manyCarts},
		{"LargeCart", largeCart},
		{"ConcurrentLoads", concurrentLoads},
		{"CanceledContext", canceledContext},
		{"FullStore", fullStore},
		{"Closed", closed},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t, create(t)) })
	}
	t.Run("AnyHistory", func(t *testing.T) { anyHistory(t, create) })
}

// start is the creation time of the suite's carts.
var start = time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)

// author is a replica of one cart, which generates changes for the suite.
type author struct {
	id      rules.ID
	replica crdt.ReplicaID
	state   *crdt.State
}

var replicas struct {
	sync.Mutex
	last crdt.ReplicaID
}

// newAuthor returns a replica of the cart id with a unique replica id. It starts from state, or from an empty state if
// that is nil.
func newAuthor(id rules.ID, state *crdt.State) *author {
	replicas.Lock()
	defer replicas.Unlock()
	replicas.last++
	if state == nil {
		state = new(crdt.State)
	}
	return &author{id, replicas.last, state}
}

func (a *author) event() crdt.Event {
	return crdt.Event{Replica: a.replica, At: a.state.Lifetime.Updated.Next(start)}
}

// change applies the author's own delta to its state, and returns the delta and the new state as a change.
func (a *author) change(tb TB, d *crdt.Delta) store.Change {
	tb.Helper()
	state, err := a.state.Apply(d)
	if err != nil {
		tb.Fatalf("apply an author's own delta: %v", err)
	}
	a.state = state
	return store.Change{ID: a.id, Delta: d, State: state}
}

func (a *author) add(tb TB, line string, n int64) store.Change {
	tb.Helper()
	e := a.event()
	d := e.Add(a.state, line, n)
	e.WriteLine(d, line, "price", "1299", false)
	return a.change(tb, d)
}

func (a *author) remove(tb TB, line string) store.Change {
	tb.Helper()
	return a.change(tb, a.event().Remove(a.state, line))
}

func (a *author) expire(tb TB, at time.Time) store.Change {
	tb.Helper()
	d := a.event().Touch(a.state)
	d.Lifetime.Expires = crdt.TimestampAt(at)
	return a.change(tb, d)
}

func (a *author) erase(tb TB) store.Change {
	tb.Helper()
	return a.change(tb, &crdt.Delta{State: crdt.State{Erased: true}})
}

// open opens a store that is closed when the test ends.
func open(t *testing.T, db Database) store.Store {
	t.Helper()
	s := db.Open(t)
	t.Cleanup(func() { _ = s.Close() }) // usually already closed
	return s
}

func commit(tb TB, s store.Store, changes ...store.Change) {
	tb.Helper()
	if err := s.Commit(context.Background(), changes); err != nil {
		tb.Fatalf("commit: %v", err)
	}
}

func wantState(tb TB, s store.Store, id rules.ID, want *crdt.State) {
	tb.Helper()
	got, err := s.Load(context.Background(), id)
	if err != nil {
		tb.Fatalf("load %v: %v", id, err)
	}
	if !bytes.Equal(crdt.AppendState(nil, got), crdt.AppendState(nil, want)) {
		tb.Fatalf("load %v: got %+v, want %+v", id, got, want)
	}
}

func wantNone(tb TB, s store.Store, id rules.ID) {
	tb.Helper()
	if _, err := s.Load(context.Background(), id); !errors.Is(err, rules.ErrNotFound) {
		tb.Fatalf("load %v: got %v, want %v", id, err, rules.ErrNotFound)
	}
}

func nothingStored(t *testing.T, db Database) {
	s := open(t, db)
	wantNone(t, s, rules.NewID())
	commit(t, s)
	if expired, all, err := s.Expired(t.Context(), crdt.TimestampAt(start)); expired != 0 || all != 0 || err != nil {
		t.Fatalf("expired: got %d of %d, %v", expired, all, err)
	}
	n, err := s.Purge(t.Context(), crdt.TimestampAt(start))
	if n != 0 || err != nil {
		t.Fatalf("purge: got %d, %v", n, err)
	}
}

func roundTrip(t *testing.T, db Database) {
	s := open(t, db)
	a := newAuthor(rules.NewID(), nil)
	for _, line := range []string{"apples", "pears", "apples"} {
		commit(t, s, a.add(t, line, 2))
		wantState(t, s, a.id, a.state)
	}
	commit(t, s, a.remove(t, "apples"))
	wantState(t, s, a.id, a.state)
	wantNone(t, s, rules.NewID())
}

func oneBatchManyChanges(t *testing.T, db Database) {
	s := open(t, db)
	a, b := newAuthor(rules.NewID(), nil), newAuthor(rules.NewID(), nil)
	commit(t, s, a.add(t, "apples", 1), b.add(t, "pears", 1), a.remove(t, "apples"), a.add(t, "apples", 3))
	wantState(t, s, a.id, a.state)
	wantState(t, s, b.id, b.state)
	db.Crash(t)
	s = open(t, db)
	wantState(t, s, a.id, a.state)
	wantState(t, s, b.id, b.state)
}

// staleAuthor commits states from replicas that have not seen earlier commits.
func staleAuthor(t *testing.T, db Database) {
	s := open(t, db)
	a := newAuthor(rules.NewID(), nil)
	commit(t, s, a.add(t, "apples", 1))
	b, c := newAuthor(a.id, a.state), newAuthor(a.id, nil)
	commit(t, s, a.add(t, "apples", 1))
	commit(t, s, b.remove(t, "apples"))
	want := crdt.Join(a.state, b.state)
	wantState(t, s, a.id, want)

	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, db) // a restart may change how the cart is stored
	change := c.add(t, "pears", 5)
	change.New = true // deliberately wrong
	commit(t, s, change)
	want = crdt.Join(want, c.state)
	wantState(t, s, a.id, want)
	db.Crash(t)
	s = open(t, db)
	wantState(t, s, a.id, want)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	wantState(t, open(t, db), a.id, want)
}

func twoHandles(t *testing.T, db Database) {
	if !db.Shared() {
		t.Skip("the database allows only one handle at a time")
	}
	s, r := open(t, db), open(t, db)
	a := newAuthor(rules.NewID(), nil)
	commit(t, s, a.add(t, "apples", 1))
	b := newAuthor(a.id, a.state)
	commit(t, r, b.add(t, "apples", 1))
	commit(t, s, a.remove(t, "apples"))
	want := crdt.Join(a.state, b.state)
	wantState(t, s, a.id, want)
	wantState(t, r, a.id, want)
}

// deltaOnly removes the full state from a change, as if it came from a node that does not have the cart in memory.
func deltaOnly(c store.Change) store.Change {
	c.State = nil
	return c
}

// fragment commits deltas without full states.
func fragment(t *testing.T, db Database) {
	s := open(t, db)
	a := newAuthor(rules.NewID(), nil)
	commit(t, s, deltaOnly(a.add(t, "apples", 1)))
	wantState(t, s, a.id, a.state)
	commit(t, s, deltaOnly(a.add(t, "pears", 1)), deltaOnly(a.remove(t, "apples")))
	wantState(t, s, a.id, a.state)
	db.Crash(t)
	s = open(t, db)
	wantState(t, s, a.id, a.state)
	commit(t, s, a.add(t, "plums", 1))
	commit(t, s, deltaOnly(a.remove(t, "pears")))
	wantState(t, s, a.id, a.state)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, db)
	wantState(t, s, a.id, a.state)
	commit(t, s, deltaOnly(a.add(t, "pears", 1)))
	wantState(t, s, a.id, a.state)
}

// gap commits deltas whose base is missing, and later commits the missing delta.
func gap(t *testing.T, db Database) {
	s := open(t, db)
	a := newAuthor(rules.NewID(), nil)
	first, want := deltaOnly(a.add(t, "apples", 1)), a.state
	missing := deltaOnly(a.add(t, "pears", 1))
	later := []store.Change{deltaOnly(a.add(t, "plums", 1)), deltaOnly(a.remove(t, "apples")), deltaOnly(a.add(t, "figs", 1))}
	b, c := newAuthor(a.id, nil), newAuthor(a.id, nil)
	reopened := func() store.Store {
		t.Helper()
		wantState(t, s, a.id, want)
		wantVersion(t, s, a.id, want)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s = open(t, db)
		wantState(t, s, a.id, want)
		db.Crash(t)
		s = open(t, db)
		wantState(t, s, a.id, want)
		wantVersion(t, s, a.id, want)
		return s
	}
	commit(t, s, first, later[0])
	s = reopened()
	commit(t, s, deltaOnly(b.add(t, "figs", 2)))
	want = crdt.Join(want, b.state)
	s = reopened()
	commit(t, s, later[1:]...)
	s = reopened()
	commit(t, s, c.add(t, "apples", 3))
	want = crdt.Join(want, c.state)
	s = reopened()
	commit(t, s, missing)
	want = crdt.Join(want, a.state)
	s = reopened()
	commit(t, s, deltaOnly(a.remove(t, "figs")))
	want = crdt.Join(want, a.state)
	reopened()
}

// gapFromAnotherAuthor commits a delta that depends on another author's uncommitted change. The changes before it must
// stay visible.
func gapFromAnotherAuthor(t *testing.T, db Database) {
	s := open(t, db)
	a := newAuthor(rules.NewID(), nil)
	b := newAuthor(a.id, nil)
	commit(t, s, deltaOnly(a.add(t, "apples", 1)))
	want := a.state
	missing := deltaOnly(b.add(t, "pears", 1))
	a.state = crdt.Join(a.state, b.state)
	commit(t, s, deltaOnly(a.remove(t, "pears")), deltaOnly(a.add(t, "plums", 1)))
	for range 2 {
		wantState(t, s, a.id, want)
		wantVersion(t, s, a.id, want)
		db.Crash(t)
		s = open(t, db)
	}
	commit(t, s, missing)
	wantState(t, s, a.id, a.state)
	wantVersion(t, s, a.id, a.state)
	db.Crash(t)
	wantState(t, open(t, db), a.id, a.state)
}

// gapAtTheStart commits deltas of which none can be joined until the cart's first change arrives.
func gapAtTheStart(t *testing.T, db Database) {
	s := open(t, db)
	a := newAuthor(rules.NewID(), nil)
	first := deltaOnly(a.add(t, "apples", 1))
	commit(t, s, deltaOnly(a.add(t, "pears", 1)), deltaOnly(a.remove(t, "apples")))
	for range 2 {
		if _, err := s.Load(t.Context(), a.id); !errors.Is(err, store.ErrDamaged) {
			t.Fatalf("load: got %v, want %v", err, store.ErrDamaged)
		}
		if page, err := s.Versions(t.Context(), rules.ID{}, rules.LastID, 2); len(page) > 0 || err != nil {
			t.Fatalf("versions: got %v, %v", page, err)
		}
		db.Crash(t)
		s = open(t, db)
	}
	commit(t, s, first)
	wantState(t, s, a.id, a.state)
	wantVersion(t, s, a.id, a.state)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	wantState(t, open(t, db), a.id, a.state)
}

// wantVersion checks that the store has exactly one cart, with the version of state.
func wantVersion(tb TB, s store.Store, id rules.ID, state *crdt.State) {
	tb.Helper()
	want := store.StoredVersion{ID: id, Version: store.VersionHash(id, state)}
	if page, err := s.Versions(context.Background(), rules.ID{}, rules.LastID, 2); err != nil || len(page) != 1 || page[0] != want {
		tb.Fatalf("versions: got %v, %v, want %v", page, err, want)
	}
}

// wholeStates commits large batches of full states without deltas, as a node does when it flushes other nodes' writes.
func wholeStates(t *testing.T, db Database) {
	s := open(t, db)
	whole := func(c store.Change) store.Change {
		c.Delta = nil
		return c
	}
	var authors []*author
	var changes []store.Change
	for range 1100 {
		a := newAuthor(rules.NewID(), nil)
		authors, changes = append(authors, a), append(changes, whole(a.add(t, "apples", 1)))
	}
	commit(t, s, changes...)
	changes = changes[:0]
	for i, a := range authors {
		switch i % 4 {
		case 0:
			changes = append(changes, whole(a.remove(t, "apples")))
		case 1: // from a replica with an empty state
			b := newAuthor(a.id, nil)
			changes = append(changes, whole(b.add(t, "pears", 1)))
			a.state = crdt.Join(a.state, b.state)
		case 2:
			changes = append(changes, whole(a.erase(t)))
		}
	}
	commit(t, s, changes...)
	commit(t, s, changes...)
	check := func() {
		t.Helper()
		for _, a := range authors {
			wantState(t, s, a.id, a.state)
		}
	}
	check()
	db.Crash(t)
	s = open(t, db)
	check()
	last := authors[0].add(t, "plums", 1)
	last.State = nil // its base was committed only as a full state
	commit(t, s, last)
	wantState(t, s, authors[0].id, authors[0].state)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, db)
	check()
}

func committedTwice(t *testing.T, db Database) {
	s := open(t, db)
	a := newAuthor(rules.NewID(), nil)
	add := a.add(t, "apples", 1)
	remove := a.remove(t, "apples")
	commit(t, s, add, remove)
	commit(t, s, add)
	commit(t, s, remove, add, add)
	wantState(t, s, a.id, a.state)
	db.Crash(t)
	wantState(t, open(t, db), a.id, a.state)
}

func reopen(t *testing.T, db Database) {
	a := newAuthor(rules.NewID(), nil)
	for range 3 {
		s := db.Open(t)
		commit(t, s, a.add(t, "apples", 1))
		commit(t, s, a.remove(t, "apples"), a.add(t, "pears", 2))
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s = db.Open(t)
		wantState(t, s, a.id, a.state)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func crash(t *testing.T, db Database) {
	a := newAuthor(rules.NewID(), nil)
	for range 3 {
		s := open(t, db)
		commit(t, s, a.add(t, "apples", 1))
		commit(t, s, a.remove(t, "apples"), a.add(t, "pears", 2))
		db.Crash(t)
		s = open(t, db)
		wantState(t, s, a.id, a.state)
		db.Crash(t)
	}
}

func erased(t *testing.T, db Database) {
	s := open(t, db)
	a := newAuthor(rules.NewID(), nil)
	commit(t, s, a.add(t, "apples", 1), a.expire(t, start))
	late := newAuthor(a.id, a.state)
	commit(t, s, a.erase(t))
	want := &crdt.State{Erased: true}
	wantState(t, s, a.id, want)
	commit(t, s, late.add(t, "pears", 1))
	wantState(t, s, a.id, want)
	db.Crash(t)
	s = open(t, db)
	wantState(t, s, a.id, want)
	if n, err := s.Purge(t.Context(), crdt.TimestampAt(start.Add(time.Hour))); n != 0 || err != nil {
		t.Fatalf("purge: got %d, %v", n, err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, db)
	commit(t, s, late.add(t, "plums", 1))
	wantState(t, s, a.id, want)
}

func purge(t *testing.T, db Database) {
	s := open(t, db)
	at := start.Add(30 * 24 * time.Hour)
	old, older, young, endless := newAuthor(rules.NewID(), nil), newAuthor(rules.NewID(), nil), newAuthor(rules.NewID(), nil), newAuthor(rules.NewID(), nil)
	commit(t, s, older.expire(t, at.Add(-24*time.Hour)), old.expire(t, at), young.expire(t, at), endless.add(t, "pears", 1))
	commit(t, s, young.expire(t, at.Add(time.Millisecond)))

	wantPurged := func(want int, before time.Time) {
		t.Helper()
		if n, _, err := s.Expired(t.Context(), crdt.TimestampAt(before)); n != want || err != nil {
			t.Fatalf("expired: got %d, %v, want %d", n, err, want)
		}
		if n, err := s.Purge(t.Context(), crdt.TimestampAt(before)); n != want || err != nil {
			t.Fatalf("purge: got %d, %v, want %d", n, err, want)
		}
	}
	wantPurged(1, at) // the bound is exclusive
	wantNone(t, s, older.id)
	wantState(t, s, old.id, old.state)
	wantPurged(1, at.Add(time.Millisecond))
	wantPurged(0, at.Add(time.Millisecond))
	wantNone(t, s, old.id)
	db.Crash(t)
	s = open(t, db)
	wantNone(t, s, older.id)
	wantNone(t, s, old.id)
	wantState(t, s, young.id, young.state)
	wantState(t, s, endless.id, endless.state)

	commit(t, s, young.expire(t, at.Add(time.Hour)))
	wantPurged(0, at.Add(time.Hour))
	wantState(t, s, young.id, young.state)
}

func purgePages(t *testing.T, db Database) {
	s := open(t, db)
	const carts = 2500
	var changes []store.Change
	for i := range carts {
		a := newAuthor(rules.NewID(), nil)
		changes = append(changes, a.expire(t, start.Add(time.Duration(i)*time.Minute)))
	}
	commit(t, s, changes...)
	if expired, all, err := s.Expired(t.Context(), crdt.TimestampAt(start.Add(carts/2*time.Minute))); err != nil ||
		!near(expired, carts/2) || !near(all, carts) {
		t.Fatalf("expired: got %d of %d, %v, want about %d of %d", expired, all, err, carts/2, carts)
	}
	if n, err := s.Purge(t.Context(), crdt.TimestampAt(start.Add((carts-1)*time.Minute))); n != carts-1 || err != nil {
		t.Fatalf("purge: got %d, %v, want %d", n, err, carts-1)
	}
	wantNone(t, s, changes[0].ID)
	wantState(t, s, changes[carts-1].ID, changes[carts-1].State)
}

// purgeOfFragments purges carts that have a delta whose base never arrived. The delta must be deleted with its cart, or
// immediately if the cart is erased or its snapshot already includes the delta.
func purgeOfFragments(t *testing.T, db Database) {
	s := open(t, db)
	other := s // another node, which commits deltas for this node's carts
	if db.Shared() {
		other = open(t, db)
	}
	at := start.Add(30 * 24 * time.Hour)
	later := at.Add(30 * 24 * time.Hour)
	old, young, whole, gone, headless := newAuthor(rules.NewID(), nil), newAuthor(rules.NewID(), nil), newAuthor(rules.NewID(), nil),
		newAuthor(rules.NewID(), nil), newAuthor(rules.NewID(), nil)
	for _, a := range []*author{old, young, whole, gone} {
		commit(t, s, a.expire(t, at))
	}
	shown := young.state
	for a, expires := range map[*author]time.Time{old: at, young: later, whole: at, gone: at, headless: at} {
		a.add(t, "lost", 1)
		commit(t, other, deltaOnly(a.expire(t, expires)))
	}
	commit(t, s, store.Change{ID: whole.id, State: whole.state})
	gone.erase(t)
	commit(t, s, store.Change{ID: gone.id, State: gone.state})

	wantPurged := func(want int, before time.Time, left int) {
		t.Helper()
		if n, err := s.Purge(t.Context(), crdt.TimestampAt(before)); n != want || err != nil {
			t.Fatalf("purge: got %d, %v, want %d", n, err, want)
		}
		if counter, ok := db.(Counter); ok {
			if n := counter.CountLeft(t, s); n != left {
				t.Fatalf("got %d carts with unjoined changes, want %d", n, left)
			}
		}
	}
	wantPurged(0, at, 3)
	wantState(t, s, whole.id, whole.state)
	wantPurged(2, at.Add(time.Millisecond), 1)
	check := func() {
		t.Helper()
		for _, a := range []*author{old, whole, headless} {
			wantNone(t, s, a.id)
		}
		wantState(t, s, young.id, shown)
		wantState(t, s, gone.id, &crdt.State{Erased: true})
	}
	check()
	db.Crash(t)
	s = open(t, db)
	check()
	wantPurged(1, later.Add(time.Millisecond), 0)
	wantNone(t, s, young.id)
	wantState(t, s, gone.id, &crdt.State{Erased: true})
}

// near reports whether got is within 25% of want, a safe margin for an estimate from a thousand carts.
func near(got, want int) bool { return max(got, want)-min(got, want) < want/4 }

// versions pages through Versions, for all ids and for ranges, and compares the results with the committed states.
func versions(t *testing.T, db Database) {
	s := open(t, db)
	listed := func(after, last rules.ID, limit int) map[rules.ID]uint64 {
		t.Helper()
		all := make(map[rules.ID]uint64)
		for {
			page, err := s.Versions(t.Context(), after, last, limit)
			if err != nil {
				t.Fatalf("versions: %v", err)
			}
			for _, v := range page {
				if bytes.Compare(v.ID[:], after[:]) <= 0 || bytes.Compare(v.ID[:], last[:]) > 0 {
					t.Fatalf("versions: %v is outside the range (%v, %v]", v.ID, after, last)
				}
				all[v.ID], after = v.Version, v.ID
			}
			switch n := len(page); {
			case n > limit:
				t.Fatalf("versions: got %d, the limit is %d", n, limit)
			case n < limit:
				return all
			}
		}
	}
	want := make(map[rules.ID]uint64)
	check := func() {
		t.Helper()
		bounds := []rules.ID{{}, rules.LastID}
		for id := range want {
			if len(bounds) < 6 {
				bounds = append(bounds, id)
			}
		}
		for _, after := range bounds {
			for _, last := range bounds {
				in := maps.Clone(want)
				maps.DeleteFunc(in, func(id rules.ID, _ uint64) bool {
					return bytes.Compare(id[:], after[:]) <= 0 || bytes.Compare(id[:], last[:]) > 0
				})
				for _, limit := range []int{1, 7, 1000} {
					if got := listed(after, last, limit); !maps.Equal(got, in) {
						t.Fatalf("versions after %v and up to %v, %d at a time: got %x, want %x", after, last, limit, got, in)
					}
				}
			}
		}
	}
	check()
	var authors []*author
	for i := range 20 {
		a := newAuthor(rules.NewID(), nil)
		c := a.add(t, "apples", 1)
		if i%3 == 0 {
			c.State = nil
		}
		commit(t, s, c)
		authors, want[a.id] = append(authors, a), store.VersionHash(a.id, a.state)
	}
	check()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, db)
	check()
	for i, a := range authors {
		switch i % 4 {
		case 0:
			commit(t, s, a.remove(t, "apples"))
		case 1:
			commit(t, s, a.erase(t))
		case 2: // from a replica that has only part of the cart
			b := newAuthor(a.id, nil)
			commit(t, s, b.add(t, "pears", 1))
			a.state = crdt.Join(a.state, b.state)
		}
		want[a.id] = store.VersionHash(a.id, a.state)
	}
	gone := newAuthor(rules.NewID(), nil)
	commit(t, s, gone.expire(t, start))
	want[gone.id] = store.VersionHash(gone.id, gone.state)
	check()
	db.Crash(t)
	s = open(t, db)
	check()
	if n, err := s.Purge(t.Context(), crdt.TimestampAt(start.Add(time.Hour))); n != 1 || err != nil {
		t.Fatalf("purge: got %d, %v", n, err)
	}
	delete(want, gone.id)
	check()
}

func manyCarts(t *testing.T, db Database) {
	s := open(t, db)
	var authors []*author
	for range 20 {
		var changes []store.Change
		for range 50 {
			a := newAuthor(rules.NewID(), nil)
			authors = append(authors, a)
			changes = append(changes, a.add(t, "apples", 1))
		}
		commit(t, s, changes...)
	}
	check := func() {
		t.Helper()
		for _, a := range authors {
			wantState(t, s, a.id, a.state)
		}
	}
	check()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, db)
	check()
}

func largeCart(t *testing.T, db Database) {
	s := open(t, db)
	a := newAuthor(rules.NewID(), nil)
	var changes []store.Change
	for i := range 1000 {
		e := a.event()
		line := fmt.Sprintf("line %d", i)
		d := e.Assign(a.state, line, int64(i+1))
		e.WriteLine(d, line, "title", string(bytes.Repeat([]byte{'a' + byte(i%26)}, 200)), false)
		changes = append(changes, a.change(t, d))
	}
	commit(t, s, changes...)
	wantState(t, s, a.id, a.state)
	db.Crash(t)
	s = open(t, db)
	wantState(t, s, a.id, a.state)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, db)
	wantState(t, s, a.id, a.state)
	commit(t, s, a.change(t, a.event().Clear(a.state)))
	wantState(t, s, a.id, a.state)
}

// concurrentLoads loads carts during commits. A load must include every change that was committed before it began, and
// no change that had not been passed to Commit when it returned.
func concurrentLoads(t *testing.T, db Database) {
	s := open(t, db)
	const carts, rounds, loaders = 8, 40, 4
	var mu sync.Mutex
	begun, committed := map[rules.ID]*crdt.State{}, map[rules.ID]*crdt.State{}
	var authors []*author
	for range carts {
		a := newAuthor(rules.NewID(), nil)
		authors = append(authors, a)
		begun[a.id], committed[a.id] = a.state, a.state
	}
	finished := make(chan struct{})
	var wg sync.WaitGroup
	defer wg.Wait()
	for i := range loaders {
		wg.Go(func() {
			for k := i; ; k++ {
				select {
				case <-finished:
					return
				default:
				}
				id := authors[k%carts].id
				mu.Lock()
				lower := committed[id]
				mu.Unlock()
				got, err := s.Load(context.Background(), id)
				if errors.Is(err, rules.ErrNotFound) {
					got, err = new(crdt.State), nil
				}
				mu.Lock()
				upper := begun[id]
				mu.Unlock()
				if err != nil {
					t.Errorf("load: %v", err)
				} else if !got.VV.Descends(lower.VV) || !upper.VV.Descends(got.VV) {
					t.Errorf("load: got %v, want from %v to %v", got.VV, lower.VV, upper.VV)
				}
			}
		})
	}
	defer close(finished)
	for range rounds {
		var changes []store.Change
		mu.Lock()
		for _, a := range authors {
			changes = append(changes, a.add(t, "apples", 1))
			begun[a.id] = a.state
		}
		mu.Unlock()
		commit(t, s, changes...)
		mu.Lock()
		for _, a := range authors {
			committed[a.id] = a.state
		}
		mu.Unlock()
	}
}

func canceledContext(t *testing.T, db Database) {
	s := open(t, db)
	a := newAuthor(rules.NewID(), nil)
	first := a.add(t, "apples", 1)
	commit(t, s, first)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	next := a.add(t, "apples", 1)
	if err := s.Commit(ctx, []store.Change{next}); !errors.Is(err, context.Canceled) {
		t.Fatalf("commit: got %v, want %v", err, context.Canceled)
	}
	if _, err := s.Load(ctx, a.id); !errors.Is(err, context.Canceled) {
		t.Fatalf("load: got %v, want %v", err, context.Canceled)
	}
	if _, err := s.Purge(ctx, crdt.TimestampAt(start)); !errors.Is(err, context.Canceled) {
		t.Fatalf("purge: got %v, want %v", err, context.Canceled)
	}
	if _, _, err := s.Expired(ctx, crdt.TimestampAt(start)); !errors.Is(err, context.Canceled) {
		t.Fatalf("expired: got %v, want %v", err, context.Canceled)
	}
	if _, err := s.Versions(ctx, rules.ID{}, rules.LastID, 1); !errors.Is(err, context.Canceled) {
		t.Fatalf("versions: got %v, want %v", err, context.Canceled)
	}
	wantState(t, s, a.id, first.State)
	commit(t, s, next)
	wantState(t, s, a.id, next.State)
}

func fullStore(t *testing.T, db Database) {
	filler, ok := db.(Filler)
	if !ok {
		t.Skip("the database does not implement Filler")
	}
	s := open(t, db)
	a := newAuthor(rules.NewID(), nil)
	commit(t, s, a.add(t, "apples", 1))
	release := filler.Fill(t, s)
	stored := a.state
	e := a.event()
	d := e.Add(a.state, "pears", 1)
	for i := range 64 {
		e.Write(d, fmt.Sprint("note ", i), string(bytes.Repeat([]byte{'x'}, 4096)), false)
	}
	big := a.change(t, d)
	for range 3 {
		if err := s.Commit(t.Context(), []store.Change{big}); !errors.Is(err, store.ErrUnavailable) {
			t.Fatalf("commit: got %v, want %v", err, store.ErrUnavailable)
		}
		wantState(t, s, a.id, stored)
	}
	release()
	commit(t, s, big)
	wantState(t, s, a.id, a.state)
	db.Crash(t)
	wantState(t, open(t, db), a.id, a.state)
}

func closed(t *testing.T, db Database) {
	s := db.Open(t)
	a := newAuthor(rules.NewID(), nil)
	change := a.add(t, "apples", 1)
	commit(t, s, change)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatalf("close again: %v", err)
	}
	if err := s.Commit(t.Context(), []store.Change{change}); err == nil {
		t.Fatal("Commit succeeded on a closed store")
	}
	if _, err := s.Load(t.Context(), a.id); err == nil || errors.Is(err, rules.ErrNotFound) {
		t.Fatalf("Load on a closed store: got %v, want an error other than rules.ErrNotFound", err)
	}
	if _, err := s.Versions(t.Context(), rules.ID{}, rules.LastID, 1); err == nil {
		t.Fatal("Versions succeeded on a closed store")
	}
	if _, _, err := s.Expired(t.Context(), 0); err == nil {
		t.Fatal("Expired succeeded on a closed store")
	}
	if _, err := s.Purge(t.Context(), 0); err == nil {
		t.Fatal("Purge succeeded on a closed store")
	}
}
