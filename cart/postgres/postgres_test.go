package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/pg"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/migrations/additions"
)

var background = context.Background()

// basket is one replica of a cart, which generates changes for tests.
type basket struct {
	id      rules.ID
	replica crdt.ReplicaID
	state   *crdt.State
}

func newBasket() *basket { return &basket{rules.NewID(), 7, new(crdt.State)} }

var at = time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)

func (b *basket) change(tb testing.TB, command func(e crdt.Event) *crdt.Delta) store.Change {
	tb.Helper()
	d := command(crdt.Event{Replica: b.replica, At: b.state.Lifetime.Updated.Next(at)})
	d.Lifetime.Expires = crdt.TimestampAt(at.AddDate(0, 0, 30))
	state, err := b.state.Apply(d)
	if err != nil {
		tb.Fatal(err)
	}
	b.state = state
	return store.Change{ID: b.id, Delta: d, State: state}
}

func (b *basket) add(tb testing.TB, line string) store.Change {
	tb.Helper()
	return b.change(tb, func(e crdt.Event) *crdt.Delta { return e.Add(b.state, line, 1) })
}

func (b *basket) remove(tb testing.TB, line string) store.Change {
	tb.Helper()
	return b.change(tb, func(e crdt.Event) *crdt.Delta { return e.Remove(b.state, line) })
}

func deltaOnly(c store.Change) store.Change {
	c.State = nil
	return c
}

func open(tb testing.TB, url string, opts Options) *Store {
	tb.Helper()
	s, err := Open(background, url, opts)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = s.Close() })
	return s
}

func commit(tb testing.TB, s *Store, changes ...store.Change) {
	tb.Helper()
	if err := s.Commit(background, changes); err != nil {
		tb.Fatal(err)
	}
}

func wantState(tb testing.TB, s *Store, b *basket) {
	tb.Helper()
	got, err := s.Load(background, b.id)
	if err != nil {
		tb.Fatal(err)
	}
	if !bytes.Equal(crdt.AppendState(nil, got), crdt.AppendState(nil, b.state)) {
		tb.Fatalf("got %+v, want %+v", got, b.state)
	}
}

func wantDamaged(tb testing.TB, s *Store, b *basket) {
	tb.Helper()
	_, err := s.Load(background, b.id)
	if !errors.Is(err, store.ErrDamaged) || !strings.Contains(err.Error(), b.id.String()) {
		tb.Fatalf("got %v, want an error that wraps %v and names %v", err, store.ErrDamaged, b.id)
	}
}

func execute(tb testing.TB, url, statement string, args ...any) {
	tb.Helper()
	if err := pgtest.Exec(url, statement, args...); err != nil {
		tb.Fatal(err)
	}
}

// fragments returns the number of fragments of all carts.
func fragments(tb testing.TB, s *Store) (n int) {
	tb.Helper()
	if err := s.readers.QueryRow(background, "SELECT count(*) FROM fragments WHERE length(id) = 16").Scan(&n); err != nil {
		tb.Fatal(err)
	}
	return n
}

const flipByte = "UPDATE carts SET state = set_byte(state, length(state)/2, get_byte(state, length(state)/2) # 1) WHERE id = $1"

// TestDamagedRow checks that a damaged row is logged once and left unchanged, that deltas are stored as fragments
// meanwhile, and that a full state replaces the row.
func TestDamagedRow(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	var log bytes.Buffer
	s := open(t, url, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	corrupted, whole := newBasket(), newBasket()
	commit(t, s, corrupted.add(t, "apples"), whole.add(t, "pears"))
	execute(t, url, flipByte, corrupted.id[:])
	wantDamaged(t, s, corrupted)
	wantDamaged(t, s, corrupted)
	wantState(t, s, whole)
	if v, err := s.Versions(background, rules.ID{}, rules.LastID, 3); err != nil || len(v) != 2 ||
		!slices.Contains(v, store.StoredVersion{ID: corrupted.id, Version: store.VersionHash(corrupted.id, corrupted.state)}) {
		t.Errorf("got %x, %v", v, err)
	}
	if n := strings.Count(log.String(), "cart="+corrupted.id.String()); n != 1 {
		t.Errorf("the damaged cart is logged %d times:\n%s", n, &log)
	}

	other := open(t, url, Options{})
	wantDamaged(t, other, corrupted)
	wantReported := func(s *Store, n int) {
		t.Helper()
		if got := s.Stats().Damaged; got != n {
			t.Errorf("got %d damaged carts, want %d", got, n)
		}
	}
	wantReported(other, 1)

	pears := deltaOnly(corrupted.add(t, "pears"))
	commit(t, s, pears, whole.add(t, "apples"))
	commit(t, s, pears, deltaOnly(corrupted.remove(t, "apples")), pears)
	wantDamaged(t, s, corrupted)
	wantState(t, s, whole)
	if n := fragments(t, s); n != 2 {
		t.Errorf("got %d fragments, want 2", n)
	}

	other.recheck(background)
	wantReported(other, 1)
	elsewhere := &basket{corrupted.id, 8, corrupted.state} // does not see the next change
	commit(t, s, deltaOnly(corrupted.add(t, "plums")))
	elsewhere.add(t, "figs")
	commit(t, s, store.Change{ID: corrupted.id, Delta: nil, State: elsewhere.state})
	corrupted.state = crdt.Join(corrupted.state, elsewhere.state)
	wantReported(s, 0)
	other.recheck(background) // notices that the first store replaced the row
	wantReported(other, 0)
	wantState(t, s, corrupted)
	if n := fragments(t, s); n != 0 {
		t.Errorf("got %d fragments, want 0", n)
	}
}

// TestDamagedFragment checks that an unreadable fragment makes its cart damaged until a full state replaces it.
func TestDamagedFragment(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, Options{})
	b := newBasket()
	b.add(t, "apples")
	remove := b.remove(t, "apples") // its base is never committed
	commit(t, s, deltaOnly(remove))
	wantDamaged(t, s, b)
	execute(t, url, "UPDATE fragments SET delta = delta || '\\x00'")
	wantDamaged(t, s, b)
	commit(t, s, deltaOnly(remove)) // overwrites the damaged fragment
	if n := fragments(t, s); n != 1 {
		t.Errorf("got %d fragments, want 1", n)
	}
	execute(t, url, "UPDATE fragments SET delta = delta || '\\x00'")
	commit(t, s, b.add(t, "pears"))
	wantState(t, s, b)
	if n := fragments(t, s); n != 0 {
		t.Errorf("got %d fragments, want 0", n)
	}
}

// TestFragmentBeforeItsBase checks that an out-of-order delta is joined once its base arrives.
func TestFragmentBeforeItsBase(t *testing.T) {
	t.Parallel()
	s := open(t, pgtest.New(t), Options{})
	b := newBasket()
	add, remove := deltaOnly(b.add(t, "apples")), deltaOnly(b.remove(t, "apples"))
	commit(t, s, remove)
	wantDamaged(t, s, b)
	commit(t, s, add)
	wantState(t, s, b)
	if n := fragments(t, s); n != 0 {
		t.Errorf("got %d fragments, want 0", n)
	}
}

// The node that saves the base has the row cached, and so does not read the fragment.
func TestFragmentIsFoldedSoon(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	owner, other := open(t, url, Options{}), open(t, url, Options{foldAfter: 500 * time.Millisecond})
	b := newBasket()
	commit(t, owner, b.add(t, "apples"))
	base := b.add(t, "pears")
	commit(t, other, deltaOnly(b.remove(t, "pears")))
	commit(t, owner, base)
	for deadline := time.Now().Add(foldAfter); fragments(t, owner) > 0 && time.Now().Before(deadline); {
		<-time.After(20 * time.Millisecond)
	}
	if n := fragments(t, owner); n != 0 {
		t.Errorf("got %d fragments, want 0", n)
	}
	wantState(t, owner, b)
}

// TestPurgeOfFragments checks that a cart without a snapshot is purged once all its fragments have expired.
func TestPurgeOfFragments(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, Options{})
	orphan := func() (b *basket, remove store.Change) {
		b = newBasket()
		b.add(t, "apples")
		return b, deltaOnly(b.remove(t, "apples"))
	}
	_, old := orphan()
	b, older := orphan()
	b.add(t, "pears")
	younger := deltaOnly(b.remove(t, "pears"))
	younger.Delta.Lifetime.Expires = crdt.TimestampAt(at.AddDate(0, 0, 60))
	corrupted := newBasket()
	commit(t, s, old, older, younger, corrupted.add(t, "apples"))
	execute(t, url, flipByte, corrupted.id[:])
	commit(t, s, deltaOnly(corrupted.add(t, "pears")))

	wantLeft := func(purgedAt time.Time, purged, want int) {
		t.Helper()
		if n, err := s.Purge(background, crdt.TimestampAt(purgedAt)); n != purged || err != nil {
			t.Errorf("got %d, %v, want %d", n, err, purged)
		}
		if n := fragments(t, s); n != want {
			t.Errorf("got %d fragments, want %d", n, want)
		}
	}
	wantLeft(at.AddDate(0, 0, 30), 0, 4)
	wantLeft(at.AddDate(0, 0, 31), 1, 2) // the damaged cart's fragment goes too; older stays because younger may need it
	wantLeft(at.AddDate(0, 0, 61), 0, 0)
}

// TestErasedWithFragments checks that erasing a cart deletes its fragments, whether or not its row is cached.
func TestErasedWithFragments(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s, other := open(t, url, Options{}), open(t, url, Options{})
	for _, eraser := range []*Store{s, other} {
		b, stays := newBasket(), newBasket()
		commit(t, s, b.add(t, "apples"), stays.add(t, "apples"))
		for _, b := range []*basket{b, stays} {
			b.add(t, "lost")
			commit(t, other, deltaOnly(b.add(t, "pears")))
		}
		if n := fragments(t, s); n != 2 {
			t.Fatalf("got %d fragments, want 2", n)
		}
		commit(t, eraser, store.Change{ID: b.id, State: &crdt.State{Erased: true}}, newBasket().add(t, "figs"))
		if n := fragments(t, s); n != 1 {
			t.Errorf("got %d fragments, want only the other cart's", n)
		}
		commit(t, s, store.Change{ID: stays.id, State: &crdt.State{Erased: true}})
	}
}

// TestPurgeOfErasedCartFragments checks that a purge deletes the fragments of erased carts, which earlier releases left
// behind.
func TestPurgeOfErasedCartFragments(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, Options{})
	b, damaged := newBasket(), newBasket()
	for _, b := range []*basket{b, damaged} {
		b.add(t, "lost")
		commit(t, s, deltaOnly(b.add(t, "pears")))
	}
	execute(t, url, "CREATE TABLE kept AS SELECT * FROM fragments")
	commit(t, s, store.Change{ID: b.id, State: &crdt.State{Erased: true}}, store.Change{ID: damaged.id, State: &crdt.State{Erased: true}})
	execute(t, url, "INSERT INTO fragments SELECT * FROM kept")
	execute(t, url, "UPDATE fragments SET delta = '' WHERE id = $1", damaged.id[:])
	if n, err := s.Purge(background, crdt.TimestampAt(at)); n != 0 || err != nil {
		t.Errorf("got %d, %v", n, err)
	}
	if n := fragments(t, s); n != 0 {
		t.Errorf("got %d fragments, want 0", n)
	}
}

// TestPurgeSkipsLockedRow checks that a purge leaves only the locked row for the next purge.
func TestPurgeSkipsLockedRow(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, Options{})
	all, changes := someCarts(t, 20)
	commit(t, s, changes...)
	unlock := keepLocked(t, url, "SELECT * FROM carts WHERE id = $1 FOR UPDATE", all[3].id[:])
	later := crdt.TimestampAt(at.AddDate(0, 0, 60))
	if n, err := s.Purge(background, later); n != len(all)-1 || err != nil {
		t.Errorf("got %d, %v", n, err)
	}
	unlock()
	if n, err := s.Purge(background, later); n != 1 || err != nil {
		t.Errorf("got %d, %v", n, err)
	}
}

// TestTime checks that the store returns the server's time, which nodes use to detect a wrong clock.
func TestTime(t *testing.T) {
	s := open(t, pgtest.New(t), Options{})
	before := time.Now().Add(-time.Minute) // a server on another machine may have some skew
	if now, err := s.Time(background); err != nil || now.Before(before) || now.After(before.Add(5*time.Minute)) {
		t.Errorf("got %v, %v", now, err)
	}
}

// TestRowCache checks that commits are correct with both current and stale cache entries, and that the cache is
// bounded.
func TestRowCache(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s, other := open(t, url, Options{}), open(t, url, Options{})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	commit(t, s, b.add(t, "apples")) // uses the cache
	wantState(t, s, b)
	o := &basket{b.id, 8, new(crdt.State)}
	commit(t, other, o.add(t, "pears"))
	commit(t, s, b.add(t, "apples")) // the cached revision is stale
	b.state = crdt.Join(b.state, o.state)
	wantState(t, s, b)

	execute(t, url, "DELETE FROM carts") // like a purge
	commit(t, s, b.add(t, "plums"))
	wantState(t, s, b)
	execute(t, url, "DELETE FROM carts")
	commit(t, other, o.add(t, "figs"))
	commit(t, s, b.add(t, "plums"))
	b.state = crdt.Join(b.state, o.state)
	wantState(t, s, b)

	erase := store.Change{ID: b.id, Delta: &crdt.Delta{State: crdt.State{Erased: true}}, State: &crdt.State{Erased: true}}
	commit(t, s, erase)
	commit(t, s, b.add(t, "plums"))
	b.state = erase.State
	wantState(t, s, b)

	var m rowCache
	for range 5 * maxCachedRows {
		m.put(rules.NewID(), cachedRow{})
	}
	if n := len(m.young) + len(m.old); n > 2*maxCachedRows {
		t.Errorf("the cache has %d rows, more than its limit", n)
	}
}

// TestRolledBackDatabase rolls the database back, so that revisions are reused. A store that has cached the same
// revision must not overwrite another store's later changes.
func TestRolledBackDatabase(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s, other := open(t, url, Options{}), open(t, url, Options{})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	o := &basket{b.id, 8, b.state}
	execute(t, url, "CREATE TABLE earlier AS SELECT * FROM carts")
	commit(t, s, b.add(t, "plums"))
	commit(t, s, b.add(t, "plums"))

	execute(t, url, "DELETE FROM carts")
	execute(t, url, "INSERT INTO carts SELECT * FROM earlier")
	commit(t, other, o.add(t, "pears"))
	commit(t, other, o.add(t, "pears"))
	wantState(t, other, o)
	commit(t, s, b.add(t, "figs"))
	b.state = crdt.Join(b.state, o.state)
	wantState(t, s, b)
}

// TestTwoWriters checks that concurrent commits of two stores to the same carts result in the join of all changes.
func TestTwoWriters(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	url := pgtest.New(t)
	const carts, rounds = 8, 50
	ids := make([]rules.ID, carts)
	for i := range ids {
		ids[i] = rules.NewID()
	}
	var authors [2][]*basket
	var wg sync.WaitGroup
	for i := range authors {
		s := open(t, url, Options{})
		for _, id := range ids {
			authors[i] = append(authors[i], &basket{id, crdt.ReplicaID(i + 1), new(crdt.State)})
		}
		wg.Go(func() {
			for range rounds {
				var changes []store.Change
				for k := range authors[i] { // each writer uses a different order
					b := authors[i][(k*(i*2+1))%carts]
					c := b.add(t, "apples")
					if k%3 == 0 {
						c = deltaOnly(c)
					}
					changes = append(changes, c)
				}
				if err := s.Commit(background, changes); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	s := open(t, url, Options{})
	for k := range ids {
		wantState(t, s, &basket{id: ids[k], state: crdt.Join(authors[0][k].state, authors[1][k].state)})
	}
}

// TestServerKilled checks that a server crash loses no committed change. A backend that briefly outlives the crash may
// still accept a commit, which must then be durable too.
func TestServerKilled(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	s := open(t, server.URL, Options{})
	b := newBasket()
	for range 3 {
		commit(t, s, b.add(t, "apples"))
		server.Kill(t)
		lost := b.add(t, "pears")
		err := s.Commit(background, []store.Change{lost})
		if err != nil && !errors.Is(err, store.ErrUnavailable) {
			t.Fatalf("got %v, want %v", err, store.ErrUnavailable)
		}
		server.Restart(t)
		if err != nil {
			commitWithRetry(t, s, lost)
		}
		wantState(t, s, b)
	}
}

// commitWithRetry retries a commit until it succeeds, as the committer does.
func commitWithRetry(t *testing.T, s *Store, changes ...store.Change) {
	t.Helper()
	deadline := time.After(20 * time.Second)
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for {
		err := s.Commit(background, changes)
		if err == nil {
			return
		}
		if !errors.Is(err, store.ErrUnavailable) && !errors.As(err, new(store.RefusedError)) {
			t.Fatal(err)
		}
		select {
		case <-ticker.C:
		case <-deadline:
			t.Fatal(err)
		}
	}
}

// TestOpenTimesOut checks that Open gives up on a server that accepts connections but never responds.
func TestOpenTimesOut(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	begin := time.Now()
	if _, err := Open(background, "postgres://cartd@"+silent.Addr().String()+"/x", Options{ConnectTimeout: 200 * time.Millisecond, StatementTimeout: 200 * time.Millisecond}); err == nil {
		t.Fatal("Open succeeded although the server does not respond")
	}
	if took := time.Since(begin); took > 5*time.Second {
		t.Errorf("Open took %v, want at most 5s", took)
	}
}

func TestUnsafeServer(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "fsync=off")
	if _, err := Open(background, server.URL, Options{}); !errors.Is(err, pg.ErrUnsafe) {
		t.Fatalf("got %v, want %v", err, pg.ErrUnsafe)
	}
	if err := pgtest.Exec(server.URL, "SELECT 1 FROM goose_db_version"); err == nil {
		t.Error("Open wrote to a server that it rejected")
	}
}

func TestMigrate(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	var wg sync.WaitGroup
	for range 4 { // concurrently, on an empty schema
		wg.Go(func() {
			if m, err := Migrate(background, url, pg.Options{}); err != nil || m.To != 1 {
				t.Errorf("got %+v, %v", m, err)
			}
		})
	}
	wg.Wait()
	if m, err := Migrate(background, url, pg.Options{}); err != nil || m != (additions.Migration{From: 1, To: 1}) {
		t.Errorf("got %+v, %v", m, err)
	}
	execute(t, url, "INSERT INTO goose_db_version (version_id, is_applied) VALUES (99, true)")
	if _, err := Open(background, url, Options{}); !errors.Is(err, additions.ErrNewerSchema) {
		t.Errorf("got %v, want %v", err, additions.ErrNewerSchema)
	}
	if _, err := Migrate(background, url, pg.Options{}); !errors.Is(err, additions.ErrNewerSchema) {
		t.Errorf("got %v, want %v", err, additions.ErrNewerSchema)
	}
}

// TestErrorClasses checks that every server error is retryable, and which errors may be caused by a single cart.
func TestErrorClasses(t *testing.T) {
	for code, objection := range map[string]bool{
		"53100": false, // disk full
		"53200": false, // out of memory
		"53300": false, // too many connections
		"57P01": false, // shutting down
		"57P03": false, // starting up
		"57014": false, // statement timeout
		"08006": false, // connection failure
		"40001": false, // serialization failure
		"40P01": false, // deadlock
		"25006": false, // read-only transaction
		"58030": false, // I/O error
		"42703": true,  // undefined column
		"42501": true,  // insufficient privilege
		"23502": true,  // not-null violation
		"22P02": true,  // invalid text representation
		"XX001": true,  // data corrupted
		"":      true,
	} {
		err := retryable(fmt.Errorf("write: %w", &pgconn.PgError{Code: code}))
		if pg.IsRejection(err) != objection {
			t.Errorf("%q: got %v", code, !objection)
		}
		if !errors.Is(err, store.ErrUnavailable) {
			t.Errorf("%q is not retryable: %v", code, err)
		}
	}
	if err := retryable(ErrClosed); errors.Is(err, store.ErrUnavailable) {
		t.Error("ErrClosed is retryable")
	}
}

// TestSchemaGone checks that the store reports a missing table, while the schema version is current, until the table is
// back.
func TestSchemaGone(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, Options{})
	execute(t, url, "ALTER TABLE carts RENAME TO lost")
	b := newBasket()
	change := b.add(t, "apples")
	deadline := time.After(20 * time.Second)
	for err := s.Commit(background, []store.Change{change}); !strings.Contains(fmt.Sprint(err), errNoTables.Error()); {
		if !errors.Is(err, store.ErrUnavailable) {
			t.Fatalf("got %v, want %v", err, store.ErrUnavailable)
		}
		select {
		case <-deadline:
			t.Fatal(err)
		case <-time.After(10 * time.Millisecond):
		}
		err = s.Commit(background, []store.Change{change})
	}
	execute(t, url, "ALTER TABLE lost RENAME TO carts")
	commitWithRetry(t, s, change)
	wantState(t, s, b)
}

// TestEmptied checks that the tables are recreated if an empty database replaces the old one, whether or not the store
// noticed the outage.
func TestEmptied(t *testing.T) {
	t.Parallel()
	for _, seen := range []bool{true, false} {
		server := pgtest.Start(t)
		s := open(t, server.URL, Options{})
		b := newBasket()
		commit(t, s, b.add(t, "apples"))
		server.Stop(t)
		next := b.add(t, "pears")
		if seen {
			wantUnavailable(t, s, b, next)
		}
		server.Wipe(t)
		server.Restart(t)
		commitWithRetry(t, s, next)
		wantState(t, s, b)
	}
}

// TestServerRebuilt checks that a running store waits for its database to be created on a replacement server.
func TestServerRebuilt(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	s := open(t, server.Database(t, "carts"), Options{})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	next := b.add(t, "pears")
	server.Stop(t)
	wantUnavailable(t, s, b, next)
	server.Wipe(t)
	server.Restart(t)
	deadline := time.After(20 * time.Second)
	for err := s.Reachable(); err == nil || !strings.Contains(err.Error(), "3D000"); err = s.Reachable() {
		select {
		case <-deadline:
			t.Fatal(err)
		case <-time.After(10 * time.Millisecond):
		}
	}
	execute(t, server.URL, "CREATE DATABASE carts")
	commitWithRetry(t, s, next)
	wantState(t, s, b)
}

// TestSecrets checks that the password appears in no error and no address.
func TestSecrets(t *testing.T) {
	for _, url := range []string{
		"postgres://user:sesame@127.0.0.1:1/db",
		"postgres://user@127.0.0.1:1/db?password=sesame",
		"postgres://user:ses/ame@127.0.0.1:1/db",
		"postgres://user:sesame@127.0.0.1:port/db",
		"postgres://user:sesame@127.0.0.1:1/db?sslmode=maybe",
		"user=user password=sesame host=127.0.0.1",
		"mysql://user:sesame@127.0.0.1:1/db",
	} {
		_, err := Open(background, url, Options{})
		if err == nil {
			t.Fatalf("%s was opened", url)
		}
		address, addressErr := pg.Address(url)
		_, migrateErr := Migrate(background, url, pg.Options{})
		for _, text := range []string{err.Error(), address, fmt.Sprint(addressErr), migrateErr.Error(), fmt.Sprint(pg.CheckURL(url))} {
			if strings.Contains(text, "sesame") || strings.Contains(text, "ses/") || strings.Contains(text, ":ses") {
				t.Errorf("%s: %s", url, text)
			}
		}
	}
}

// TestIncomplete checks that a cart without its first change counts as damaged only if the store is not replicated.
func TestIncomplete(t *testing.T) {
	t.Parallel()
	for replicated, damaged := range map[bool]int{false: 1, true: 0} {
		s, b := open(t, pgtest.New(t), Options{Replicated: replicated}), newBasket()
		b.add(t, "apples")
		commit(t, s, deltaOnly(b.add(t, "pears")))
		if _, err := s.Load(background, b.id); !errors.Is(err, store.ErrIncomplete) || s.Stats().Damaged != damaged {
			t.Errorf("replicated %v: %v, %d damaged", replicated, err, s.Stats().Damaged)
		}
	}
}
