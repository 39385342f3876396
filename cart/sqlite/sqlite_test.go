package sqlite

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	sqlite3 "modernc.org/sqlite/lib"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

var background = context.Background()

// basket is the only replica of a cart, which generates changes for tests.
type basket struct {
	id    rules.ID
	state *crdt.State
}

func newBasket() *basket { return &basket{rules.NewID(), new(crdt.State)} }

var at = time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)

func (b *basket) change(tb testing.TB, command func(e crdt.Event) *crdt.Delta) store.Change {
	tb.Helper()
	d := command(crdt.Event{Replica: 7, At: b.state.Lifetime.Updated.Next(at)})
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

// open opens a store without periodic snapshot rounds, and closes it when the test ends.
func open(tb testing.TB, dir string) *Store {
	tb.Helper()
	return openWith(tb, dir, Options{SnapshotEvery: 24 * time.Hour})
}

func openWith(tb testing.TB, dir string, opts Options) *Store {
	tb.Helper()
	s, err := Open(background, dir, opts)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = s.Close() })
	return s
}

func closeStore(tb testing.TB, s *Store) {
	tb.Helper()
	if err := s.Close(); err != nil {
		tb.Fatal(err)
	}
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

// waitForLocks makes a test's own connection wait for an open store, which writes in the background.
const waitForLocks = "?_pragma=busy_timeout(30000)"

// execute runs a statement on a separate connection, and fails the test if it affects no row.
func execute(tb testing.TB, dir, statement string, args ...any) {
	tb.Helper()
	db, err := sql.Open("sqlite", filepath.Join(dir, databaseName)+waitForLocks)
	if err != nil {
		tb.Fatal(err)
	}
	defer db.Close()
	result, err := db.Exec(statement, args...)
	if err != nil {
		tb.Fatal(err)
	}
	if n, err := result.RowsAffected(); n == 0 || err != nil {
		tb.Fatalf("%s: %d rows, %v", statement, n, err)
	}
}

// damageSnapshot changes a byte in the middle of a cart's snapshot.
func damageSnapshot(tb testing.TB, dir string, id rules.ID) {
	tb.Helper()
	execute(tb, dir, `UPDATE carts SET state = CAST(substr(state, 1, length(state)/2)
		|| CASE substr(state, length(state)/2 + 1, 1) WHEN x'00' THEN x'01' ELSE x'00' END
		|| substr(state, length(state)/2 + 2) AS BLOB) WHERE id = ?`, id[:])
}

func TestDamagedSnapshot(t *testing.T) {
	dir := t.TempDir()
	corrupted, whole := newBasket(), newBasket()
	s := open(t, dir)
	commit(t, s, corrupted.add(t, "apples"), whole.add(t, "pears"))
	closeStore(t, s)
	damageSnapshot(t, dir, corrupted.id)

	var log bytes.Buffer
	s = openWith(t, dir, Options{SnapshotEvery: 24 * time.Hour, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	wantDamaged(t, s, corrupted)
	wantDamaged(t, s, corrupted)
	wantState(t, s, whole)
	if n := strings.Count(log.String(), corrupted.id.String()); n != 2 { // once as an attribute and once in the error
		t.Errorf("the damaged cart is logged %d/2 times:\n%s", n, &log)
	}
	closeStore(t, s)
	wantDamaged(t, open(t, dir), corrupted)
}

// TestDamagedSnapshotKeepsChanges checks that the deltas of a cart with a damaged snapshot stay in the journal, across
// rounds and restarts, until a full state is committed.
func TestDamagedSnapshotKeepsChanges(t *testing.T) {
	dir := t.TempDir()
	corrupted, whole := newBasket(), newBasket()
	s := open(t, dir)
	commit(t, s, corrupted.add(t, "apples"))
	closeStore(t, s)
	damageSnapshot(t, dir, corrupted.id)

	fragment := func(c store.Change) store.Change {
		c.State = nil
		return c
	}
	s = open(t, dir)
	commit(t, s, fragment(corrupted.add(t, "pears")), whole.add(t, "pears"))
	commit(t, s, fragment(corrupted.remove(t, "apples")))
	for range 3 {
		if err := s.round(); err != nil {
			t.Fatal(err)
		}
		if got := s.Stats(); got.JournalBatches != 1 || got.Pending != 1 || got.Damaged != 1 {
			t.Fatalf("after a round: %+v", got)
		}
		wantDamaged(t, s, corrupted)
	}
	seq := s.journal.last
	commit(t, s, whole.add(t, "apples"))
	closeStore(t, s)

	s = open(t, dir)
	if got := s.Stats(); got.JournalBatches != 1 || s.journal.last <= seq {
		t.Fatalf("after a restart: %+v, row %d", got, s.journal.last)
	}
	wantDamaged(t, s, corrupted)
	wantState(t, s, whole)

	// If the row is restored from a backup, the later changes are still there.
	closeStore(t, s)
	repaired := t.TempDir()
	copyDatabase(t, repaired, dir)
	first := &basket{corrupted.id, new(crdt.State)}
	encoded := crdt.AppendState(nil, first.add(t, "apples").State)
	execute(t, repaired, "UPDATE carts SET state = ?, checksum = ? WHERE id = ?",
		encoded, int64(stored.Checksum(corrupted.id, encoded)), corrupted.id[:])
	s = open(t, repaired)
	wantState(t, s, corrupted)
	closeStore(t, s)

	// Alternatively, another holder of the cart commits its full state.
	s = open(t, dir)
	commit(t, s, corrupted.add(t, "plums"))
	wantState(t, s, corrupted)
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	if got := s.Stats(); got.JournalBatches != 0 || got.Pending != 0 || got.Damaged != 0 {
		t.Fatalf("after the repair: %+v", got)
	}
	closeStore(t, s)
	wantState(t, open(t, dir), corrupted)
}

// TestDamagedWhileResident checks that the next commit of a resident cart replaces its damaged row.
func TestDamagedWhileResident(t *testing.T) {
	dir := t.TempDir()
	b := newBasket()
	s := open(t, dir)
	commit(t, s, b.add(t, "apples"))
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	damageSnapshot(t, dir, b.id)
	wantDamaged(t, s, b)
	commit(t, s, b.add(t, "pears"))
	wantState(t, s, b)
	closeStore(t, s)
	wantState(t, open(t, dir), b)
}

func copyDatabase(tb testing.TB, to, from string) {
	tb.Helper()
	for _, name := range []string{databaseName, databaseName + "-wal", "cartd.journal-1", "cartd.journal-2"} {
		content, err := os.ReadFile(filepath.Join(from, name))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err == nil {
			err = os.WriteFile(filepath.Join(to, name), content, 0o600)
		}
		if err != nil {
			tb.Fatal(err)
		}
	}
}

func TestNewerSchema(t *testing.T) {
	dir := t.TempDir()
	closeStore(t, open(t, dir))
	execute(t, dir, "INSERT INTO goose_db_version (version_id, is_applied) VALUES (99, 1)")
	if _, err := Open(background, dir, Options{}); !errors.Is(err, ErrNewerSchema) || !strings.Contains(err.Error(), "99") {
		t.Fatalf("got %v, want %v", err, ErrNewerSchema)
	}
	execute(t, dir, "DELETE FROM goose_db_version WHERE version_id = 99")
	open(t, dir)
}

func TestSecondOpener(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	if _, err := Open(background, dir, Options{}); !errors.Is(err, ErrInUse) || !strings.Contains(err.Error(), fmt.Sprint(os.Getpid())) {
		t.Fatalf("got %v, want %v by process %d", err, ErrInUse, os.Getpid())
	}
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	closeStore(t, s)
	wantState(t, open(t, dir), b)
}

func TestFilesArePrivate(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a b?c#d%41", "deeper")
	s := open(t, dir)
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	for _, name := range []string{"", databaseName, databaseName + "-wal", databaseName + "-shm", lockName} {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		if info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%q has mode %v", name, info.Mode())
		}
	}
}

// TestCloseLeavesOneFile checks that Close closes every connection. SQLite removes the write-ahead log only when the
// last one is closed.
func TestCloseLeavesOneFile(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	wantState(t, s, b)
	closeStore(t, s)
	for _, name := range []string{databaseName + "-wal", databaseName + "-shm"} {
		if _, err := os.Stat(filepath.Join(dir, name)); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s still exists: %v", name, err)
		}
	}
}

// TestFailedCommit checks that no commit succeeds after a fatal error, even if the disk recovers, and that earlier
// commits survive a restart.
func TestFailedCommit(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	commit(t, s, b.add(t, "apples"))

	before := b.state
	next := b.add(t, "apples")
	restore := s.replaceJournal(func(f file) file { return unsyncedFile{f} })
	err := s.Commit(background, []store.Change{next})
	if !errors.Is(err, syscall.EIO) || errors.Is(err, store.ErrUnavailable) {
		t.Fatalf("got %v", err)
	}
	restore()
	wantFailed(t, s, err)
	b.state = before
	wantState(t, s, b)

	log, statErr := os.Stat(filepath.Join(dir, databaseName+"-wal"))
	if statErr != nil {
		t.Fatal(statErr)
	}
	if got := s.Close(); !errors.Is(got, err) {
		t.Errorf("close: got %v, want %v", got, err)
	}
	if left, err := os.Stat(filepath.Join(dir, databaseName+"-wal")); err != nil || left.Size() != log.Size() {
		t.Errorf("the log of a store that failed was checkpointed: %v", err)
	}
	s = open(t, dir)
	b.state = next.State // the failed commit was written, though not synced, so the new store sees it
	wantState(t, s, b)
	commit(t, s, b.add(t, "pears"))
}

// unsyncedFile is a file whose Sync fails with EIO.
type unsyncedFile struct{ file }

func (unsyncedFile) Sync() error { return syscall.EIO }

func exec(tb testing.TB, db interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}, statement string,
) {
	tb.Helper()
	if _, err := db.ExecContext(background, statement); err != nil {
		tb.Fatal(err)
	}
}

// wantFailed checks that the store has failed permanently with err.
func wantFailed(tb testing.TB, s *Store, err error) {
	tb.Helper()
	select {
	case <-s.Failed():
	default:
		tb.Error("Failed is not closed")
	}
	if s.Err() == nil || s.Err().Error() != err.Error() {
		tb.Errorf("Err: got %v, want %v", s.Err(), err)
	}
	got := s.Commit(background, []store.Change{newBasket().add(tb, "apples")})
	if got == nil || got.Error() != err.Error() {
		tb.Errorf("commit: got %v, want %v", got, err)
	}
	if got := s.round(); got == nil {
		tb.Error("a snapshot round succeeded on a failed store")
	}
}

func TestBackgroundFailure(t *testing.T) {
	s := open(t, t.TempDir())
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	exec(t, s.writer.conn, "ALTER TABLE journal RENAME TO moved")
	err := s.round()
	if errorCode(err) != sqlite3.SQLITE_ERROR {
		t.Fatalf("got %v", err)
	}
	exec(t, s.writer.conn, "ALTER TABLE moved RENAME TO journal")
	wantFailed(t, s, err)
	wantState(t, s, b)
}

type coded int

func (c coded) Error() string { return fmt.Sprint("code ", int(c)) }
func (c coded) Code() int     { return int(c) }

func TestErrorClasses(t *testing.T) {
	for _, test := range []struct {
		err         error
		unavailable bool
	}{
		{coded(sqlite3.SQLITE_FULL), true},
		{fmt.Errorf("wrapped: %w", coded(sqlite3.SQLITE_FULL)), true},
		{coded(sqlite3.SQLITE_IOERR_SHMSIZE), true},
		{coded(sqlite3.SQLITE_BUSY), true},
		{coded(sqlite3.SQLITE_BUSY_SNAPSHOT), true},
		{coded(sqlite3.SQLITE_IOERR_WRITE), true},
		{coded(sqlite3.SQLITE_IOERR_TRUNCATE), true},
		{coded(sqlite3.SQLITE_READONLY), true},
		{coded(sqlite3.SQLITE_CANTOPEN), true},
		{coded(sqlite3.SQLITE_IOERR), false},
		{coded(sqlite3.SQLITE_IOERR_FSYNC), false},
		{coded(sqlite3.SQLITE_IOERR_DIR_FSYNC), false},
		{coded(sqlite3.SQLITE_IOERR_SHMMAP), false},
		{coded(sqlite3.SQLITE_CORRUPT), false},
		{coded(sqlite3.SQLITE_READONLY_DBMOVED), false},
		{coded(sqlite3.SQLITE_NOMEM), false},
		{errors.New("no code"), false},
	} {
		s := &Store{failed: make(chan struct{}), log: slog.New(slog.DiscardHandler)}
		err := s.backgroundError("a test", test.err)
		if !errors.Is(err, test.err) || errors.Is(err, store.ErrUnavailable) != test.unavailable {
			t.Errorf("%v: got %v", test.err, err)
		}
		if failed := s.Err() != nil; failed == test.unavailable {
			t.Errorf("%v: the store failed: %v", test.err, failed)
		}
	}
}

// TestSnapshotsOnFullDisk checks that a round on a full disk loses nothing and can be retried.
func TestSnapshotsOnFullDisk(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	var baskets []*basket
	for range 100 {
		b := newBasket()
		for i := range 5 {
			commit(t, s, b.add(t, fmt.Sprint("line ", i)))
		}
		baskets = append(baskets, b)
	}
	release := s.Fill()
	if err := s.round(); !errors.Is(err, store.ErrUnavailable) || s.Err() != nil {
		t.Fatalf("got %v, want %v; %v", err, store.ErrUnavailable, s.Err())
	}
	for _, b := range baskets {
		wantState(t, s, b)
	}
	release()
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	if got := s.Stats(); got.Pending != 0 || got.JournalBatches != 0 {
		t.Fatalf("got %+v", got)
	}
	for _, b := range baskets {
		wantState(t, s, b)
	}
}

// TestLockOfAnotherProcess checks that another process's write lock blocks snapshots but not commits.
func TestLockOfAnotherProcess(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := open(t, dir)
	db, err := sql.Open("sqlite", filepath.Join(dir, databaseName)+waitForLocks)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	conn, err := db.Conn(background)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	exec(t, conn, "BEGIN IMMEDIATE")
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	if err := s.round(); !errors.Is(err, store.ErrUnavailable) {
		t.Fatalf("got %v, want %v", err, store.ErrUnavailable)
	}
	exec(t, conn, "ROLLBACK")
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	wantState(t, s, b)
}

// TestRoundsUnderLoad runs commits, loads, snapshot rounds and checkpoints concurrently.
func TestRoundsUnderLoad(t *testing.T) {
	dir := t.TempDir()
	s := openWith(t, dir, Options{SnapshotEvery: time.Millisecond, JournalBytes: 4 << 10, LogBytes: 256 << 10})
	var baskets []*basket
	for range 50 {
		baskets = append(baskets, newBasket())
	}
	var wg sync.WaitGroup
	stop := make(chan struct{})
	for range 2 {
		wg.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				if _, err := s.Load(background, baskets[i%len(baskets)].id); err != nil && !errors.Is(err, rules.ErrNotFound) {
					t.Error(err)
					return
				}
			}
		})
	}
	for i := range 400 {
		var changes []store.Change
		for k := range 10 {
			b := baskets[(i*7+k)%len(baskets)]
			if i%5 == 4 {
				changes = append(changes, b.remove(t, "line 1"))
			} else {
				changes = append(changes, b.add(t, fmt.Sprint("line ", i%3)))
			}
		}
		commit(t, s, changes...)
	}
	close(stop)
	wg.Wait()
	await(t, func() bool { return s.Stats().Pending == 0 && s.Stats().JournalBatches == 0 })
	for _, b := range baskets {
		wantState(t, s, b)
	}
	if info, err := os.Stat(filepath.Join(dir, databaseName+"-wal")); err != nil || info.Size() > 16<<20 {
		t.Errorf("the log has %d bytes, %v", info.Size(), err)
	}
	closeStore(t, s)
	s = open(t, dir)
	if got := s.Stats(); got.JournalBatches != 0 || got.Pending != 0 {
		t.Errorf("after a clean shutdown: %+v", got)
	}
	for _, b := range baskets {
		wantState(t, s, b)
	}
}

// await polls until condition returns true, and fails the test after 10 s.
func await(tb testing.TB, condition func() bool) {
	tb.Helper()
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	deadline := time.After(10 * time.Second)
	for !condition() {
		select {
		case <-ticker.C:
		case <-deadline:
			tb.Fatal("condition not met within 10 s")
		}
	}
}

func TestPeriodicSnapshots(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		s := openWith(t, dir, Options{SnapshotEvery: 10 * time.Second})
		b := newBasket()
		commit(t, s, b.add(t, "apples"))
		synctest.Sleep(9 * time.Second)
		if got := s.Stats(); got.JournalBatches != 1 || got.Pending != 1 || got.Snapshots != 0 {
			t.Errorf("before: %+v", got)
		}
		synctest.Sleep(2 * time.Second)
		if got := s.Stats(); got.JournalBatches != 0 || got.Pending != 0 || got.Snapshots != 1 {
			t.Errorf("after: %+v", got)
		}
		wantState(t, s, b)
	})
}

// TestSnapshotOfARowThatChanged checks that a round joins again if the row has changed since it was read.
func TestSnapshotOfARowThatChanged(t *testing.T) {
	s := open(t, t.TempDir())
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	w, err := s.prepareLocked(b.id, s.pending[b.id])
	if err != nil {
		t.Fatal(err)
	}
	other := &crdt.State{}
	e := crdt.Event{Replica: 9, At: crdt.TimestampAt(at)}
	other, err = other.Apply(e.Add(other, "pears", 1))
	if err != nil {
		t.Fatal(err)
	}
	put := w
	put.state = other
	if ok, err := s.writer.put(&put, crdt.AppendState(nil, other)); !ok || err != nil {
		t.Fatal(ok, err)
	}
	for range 2 {
		changed, err := s.writeLocked([]write{w})
		if err != nil || len(changed) != 1 || s.Stats().Pending != 1 {
			t.Fatalf("got %v, %v, %+v", changed, err, s.Stats())
		}
	}
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	b.state = crdt.Join(b.state, other)
	wantState(t, s, b)

	// The next round has the row cached, and must detect that the entry is stale.
	e.At = e.At.Next(at)
	other, err = other.Apply(e.Add(other, "plums", 1))
	if err != nil {
		t.Fatal(err)
	}
	r, err := readRow(background, s.writer.read, b.id)
	if err != nil {
		t.Fatal(err)
	}
	put = write{id: b.id, before: r, state: crdt.Join(r.state, other)}
	if ok, err := s.writer.put(&put, crdt.AppendState(nil, put.state)); !ok || err != nil {
		t.Fatal(ok, err)
	}
	commit(t, s, b.add(t, "apples"))
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	b.state = crdt.Join(b.state, other)
	wantState(t, s, b)
}

// TestErasedRow checks that a tombstone takes two bytes and never expires.
func TestErasedRow(t *testing.T) {
	s := open(t, t.TempDir())
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	commit(t, s, b.change(t, func(crdt.Event) *crdt.Delta { return &crdt.Delta{State: crdt.State{Erased: true}} }))
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	var length int
	var at, hour sql.NullInt64
	err := s.readers.QueryRow("SELECT length(state), expires_at, expires_hour FROM carts WHERE id = ?", b.id[:]).Scan(&length, &at, &hour)
	if err != nil || length != 2 || at.Valid || hour.Valid {
		t.Errorf("got %d bytes, %v, %v, %v", length, at, hour, err)
	}
}

// TestRoundAfterAStaleAuthor checks that a state which does not descend from the cached row is joined with the row.
func TestRoundAfterAStaleAuthor(t *testing.T) {
	s := open(t, t.TempDir())
	b := newBasket()
	stale := crdt.Event{Replica: 9, At: crdt.TimestampAt(at)}
	d := stale.Add(b.state, "pears", 1)
	other, err := b.state.Apply(d)
	if err != nil {
		t.Fatal(err)
	}
	commit(t, s, b.add(t, "apples"))
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	commit(t, s, store.Change{ID: b.id, Delta: d, State: other})
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	b.state = crdt.Join(b.state, other)
	wantState(t, s, b)
}

// TestPurgeOfACartThatChanges checks that a cart is kept if it changes after the purge has selected it.
func TestPurgeOfACartThatChanges(t *testing.T) {
	dir, after := t.TempDir(), t.TempDir()
	s := open(t, dir)
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	before := at.AddDate(0, 0, 31).UnixMilli()
	ids, _, err := s.expired(background, before, expiryCursor{})
	if err != nil || len(ids) != 1 {
		t.Fatal(ids, err)
	}
	c := b.remove(t, "apples")
	c.State = nil
	commit(t, s, c)
	if n, err := s.purgeLocked(ids, before); n != 0 || err != nil {
		t.Fatal(n, err)
	}
	wantState(t, s, b)
	copyDatabase(t, after, dir)
	wantState(t, open(t, after), b)
}

// TestIncomplete checks that a cart without its first change counts as damaged only if the store is not replicated.
func TestIncomplete(t *testing.T) {
	for replicated, damaged := range map[bool]int{false: 1, true: 0} {
		s, err := Open(background, t.TempDir(), Options{Replicated: replicated})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		b := newBasket()
		b.add(t, "apples")
		commit(t, s, deltaOnly(b.add(t, "pears")))
		if _, err := s.Load(background, b.id); !errors.Is(err, store.ErrIncomplete) || s.Stats().Damaged != damaged {
			t.Errorf("replicated %v: %v, %d damaged", replicated, err, s.Stats().Damaged)
		}
	}
}
