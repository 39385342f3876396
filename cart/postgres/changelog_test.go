package postgres

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/postgres/logpos"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

func openLogging(tb testing.TB, url string) *Store {
	tb.Helper()
	s := open(tb, url, Options{ConnectTimeout: time.Minute, StatementTimeout: time.Minute}) // the machine may be busy
	s.EnableLog()
	return s
}

// newCart commits a new cart.
func newCart(tb testing.TB, s *Store) *basket {
	tb.Helper()
	b := newBasket()
	commit(tb, s, b.add(tb, "apples"))
	return b
}

// readChanges reads a page of the log. It waits for the end of an outage.
func readChanges(t *testing.T, s *Store, after store.LogPosition) (page store.LogPage) {
	t.Helper()
	await(t, "cannot read the log", func() bool {
		var err error
		page, err = s.Changes(background, after, 1000)
		if err != nil {
			t.Log(err)
		}
		return err == nil
	})
	return page
}

// wantPage checks a page's flags, and that it lists exactly the given carts. It returns the next position.
func wantPage(t *testing.T, s *Store, after store.LogPosition, flags store.LogPage, carts ...*basket) store.LogPosition {
	t.Helper()
	page := readChanges(t, s, after)
	same := slices.EqualFunc(page.Changes, carts, func(v store.StoredVersion, b *basket) bool {
		return v == store.StoredVersion{ID: b.id, Version: store.VersionHash(b.id, b.state)}
	})
	if !same || page.Gap != flags.Gap || page.Rewound != flags.Rewound || page.More {
		t.Fatalf("got %+v, want %+v with %d carts", page, flags, len(carts))
	}
	return page.Next
}

var continued, gap, rewound = store.LogPage{}, store.LogPage{Gap: true}, store.LogPage{Rewound: true}

// logRows returns the number of rows of the log, including its header and erasures.
func logRows(t *testing.T, url string) int {
	t.Helper()
	n, err := pgtest.Count(url, fmt.Sprintf("fragments WHERE id > %s OR id = '' AND checksum = %d", bookmarkID, logNote))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func trimLog(t *testing.T, s *Store, age time.Duration) {
	t.Helper()
	if err := s.TrimLog(background, age); err != nil {
		t.Fatal(err)
	}
}

// beginWith starts a transaction that writes each cart in its own statement.
func beginWith(t *testing.T, s *Store, carts ...*basket) pgx.Tx {
	t.Helper()
	tx, err := s.writers.Pool.Begin(background) // without the limit on idle time
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = tx.Rollback(background) })
	for _, b := range carts {
		if _, err := s.planAndWriteLocked(background, tx, groupByCart([]store.Change{b.add(t, "apples")}), func() error { return nil }); err != nil {
			t.Fatal(err)
		}
	}
	return tx
}

// TestLateCommit checks that open transactions delay neither reading nor trimming, and are read once they commit.
func TestLateCommit(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s, slow := openLogging(t, url), openLogging(t, url)
	start := wantPage(t, s, nil, gap)
	first, second := newBasket(), newBasket()
	late, aborted := beginWith(t, slow, first, second), beginWith(t, slow, newBasket())
	at := wantPage(t, s, start, continued, newCart(t, s), newCart(t, s))
	meanwhile := wantPage(t, s, nil, gap)
	trimLog(t, s, 0)
	wantPage(t, s, start, gap)
	at = wantPage(t, s, at, continued)

	if err := errors.Join(aborted.Rollback(background), late.Commit(background)); err != nil {
		t.Fatal(err)
	}
	last := newCart(t, s)
	trimLog(t, s, 0)
	wantPage(t, s, meanwhile, continued, first, second, last)
	wantPage(t, s, wantPage(t, s, at, continued, first, second, last), continued)
}

// TestOrderOfEntries checks that a cart's newest entry is its last, even if that transaction has the lower txid.
func TestOrderOfEntries(t *testing.T) {
	t.Parallel()
	s := openLogging(t, pgtest.New(t))
	at := wantPage(t, s, nil, gap)
	tx := beginWith(t, s)
	if _, err := tx.Exec(background, "SELECT txid_current()"); err != nil {
		t.Fatal(err)
	}
	b := newCart(t, s)
	older := *b
	if _, err := s.planAndWriteLocked(background, tx, groupByCart([]store.Change{b.add(t, "pears")}), func() error { return tx.Commit(background) }); err != nil {
		t.Fatal(err)
	}
	wantPage(t, s, at, continued, &older, b)
}

func TestLogWithoutLabels(t *testing.T) {
	t.Parallel()
	s := openLogging(t, pgtest.New(t))
	s.hasLabelColumns.Store(false)
	at := wantPage(t, s, nil, gap)
	b := newCart(t, s)
	at = wantPage(t, s, at, continued, b)
	b.state = &crdt.State{Erased: true}
	commit(t, s, store.Change{ID: b.id, State: b.state})
	wantPage(t, s, at, continued, b)
}

func readBookmark(t *testing.T, s *Store, want string) store.Bookmark {
	t.Helper()
	b, err := s.Bookmark(background, "eu")
	if err != nil || string(b.Value) != want {
		t.Fatalf("got %+v, %v; want %q", b, err, want)
	}
	return b
}

func swapBookmark(t *testing.T, s *Store, old store.Bookmark, value string, want bool) store.Bookmark {
	t.Helper()
	next, swapped, err := s.SwapBookmark(background, old, []byte(value))
	if err != nil || swapped != want {
		t.Fatalf("got %v, %v; want %v", swapped, err, want)
	}
	return next
}

// TestLogOfEmptiedDatabase checks that neither positions nor bookmarks outlive the carts.
func TestLogOfEmptiedDatabase(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	for _, statement := range []string{"TRUNCATE carts", "TRUNCATE carts, fragments", "DELETE FROM carts", "DROP TABLE carts, fragments, goose_db_version"} {
		t.Run(statement, func(t *testing.T) {
			t.Parallel()
			url := pgtest.New(t)
			s := openLogging(t, url)
			b := newBasket()
			change := b.add(t, "apples")
			change.State.Lifetime.Expires = crdt.TimestampAt(time.Now().AddDate(0, 0, 30)) // or a purge could explain its absence
			commit(t, s, change)
			at := wantPage(t, s, nil, gap)
			bookmark := swapBookmark(t, s, readBookmark(t, s, ""), "done", true)
			if err := s.Inspect(background); err != nil {
				t.Fatal(err)
			}
			execute(t, url, statement)
			await(t, "the database is not found emptied", func() bool { return s.Inspect(background) == nil && s.Emptied() })
			wantPage(t, s, wantPage(t, s, at, gap), continued, newCart(t, s))
			swapBookmark(t, s, bookmark, "more", false)
			readBookmark(t, s, "")
		})
	}
}

// TestLogAcrossServers follows the log through a restart, and a failover to a standby that lags and reuses txids.
func TestLogAcrossServers(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	s := openLogging(t, primary.URL)
	start := wantPage(t, s, nil, gap)
	first := newCart(t, s)
	at := wantPage(t, s, start, continued, first)
	second := newCart(t, s)
	bookmark := swapBookmark(t, s, readBookmark(t, s, ""), "second", true)

	standby := primary.Standby(t)
	if _, err := open(t, standby.URL, Options{ReadOnly: true}).Changes(background, at, 1); !errors.Is(err, errLogOnStandby) {
		t.Errorf("got %v, want %v", err, errLogOnStandby)
	}
	standby.Stop(t)
	firstRun := wantNewServer(t, s, 0)
	primary.Stop(t)
	primary.Restart(t)
	at = wantPage(t, s, at, continued, second)
	secondRun := wantNewServer(t, s, firstRun)
	at = wantPage(t, s, at, continued, newCart(t, s), newCart(t, s), newCart(t, s))
	primary.Stop(t)

	standby.Restart(t)
	standby.Promote(t)
	s = openLogging(t, standby.URL)
	reused := newCart(t, s)
	at = wantPage(t, s, at, rewound, reused)
	wantNewServer(t, s, secondRun)
	wantPage(t, s, start, continued, first, second, reused)
	swapBookmark(t, s, bookmark, "lost", false)
	swapBookmark(t, s, readBookmark(t, s, "second"), "reused", true)

	last := newCart(t, s)
	execute(t, standby.URL, "ALTER DATABASE postgres SET default_transaction_read_only = on")
	wantPage(t, openLogging(t, standby.URL), at, continued, last)
}

// wantNewServer checks that the log's pages name another server than before, and returns it.
func wantNewServer(t *testing.T, s *Store, before int64) int64 {
	t.Helper()
	page, err := s.Changes(background, nil, 1)
	if err != nil || page.Server == before {
		t.Fatalf("got the server %d and the error %v, want another server", page.Server, err)
	}
	return page.Server
}

// TestLogOfRestoredDump restores a dump into the running server, for a role that does not own the tables.
func TestLogOfRestoredDump(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	openLogging(t, server.URL)
	execute(t, server.URL, "CREATE ROLE clerk LOGIN; GRANT SELECT, INSERT, UPDATE, DELETE ON carts, fragments, goose_db_version TO clerk")
	s := openLogging(t, strings.Replace(server.URL, "cartd@", "clerk@", 1))
	run := func(program string, args ...string) {
		server.Run(t, program, append([]string{"-h", server.Dir(), "-U", "cartd", "-d", "postgres"}, args...)...)
	}
	start := wantPage(t, s, nil, gap)
	kept := newCart(t, s)
	bookmark := swapBookmark(t, s, readBookmark(t, s, ""), "kept", true)
	run("pg_dump", "-Fc", "-f", "dump")
	at := wantPage(t, s, start, continued, kept, newCart(t, s))

	before := wantNewServer(t, s, 0)
	run("pg_restore", "--clean", "--section=pre-data", "dump")
	if _, err := s.Changes(background, at, 1); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("during the restore: got %v, want %v", err, store.ErrUnavailable)
	}
	run("pg_restore", "--section=data", "--section=post-data", "dump")
	at = wantPage(t, s, at, rewound)
	wantNewServer(t, s, before)
	later := newCart(t, s)
	wantPage(t, s, start, continued, kept, later)
	swapBookmark(t, s, bookmark, "lost", false)
	trimLog(t, s, 0)
	wantPage(t, s, at, continued, later)
}

// TestRetiredEpochs checks that the rows of earlier epochs are eventually deleted, without a gap.
func TestRetiredEpochs(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	url := pgtest.New(t)
	s := openLogging(t, url)
	start := wantPage(t, s, nil, gap)
	at := start
	for range 9 {
		execute(t, url, "VACUUM FULL fragments") // starts an epoch
		at = wantPage(t, s, at, continued, newCart(t, s), newCart(t, s))
		trimLog(t, s, 0)
	}
	if n := logRows(t, url); n != 2 {
		t.Errorf("got %d rows, want the header and the newest commit", n)
	}
	wantPage(t, s, at, continued)
	wantPage(t, s, start, gap)
}

// TestDropLog checks that a dropped log causes a gap, and that a tool logs only while the log has readers.
func TestDropLog(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s, tool := openLogging(t, url), open(t, url, Options{})
	tool.EnableLogIfRead()
	at := wantPage(t, s, nil, gap)
	at = wantPage(t, s, at, continued, newCart(t, tool))
	fillLog(t, s, 2*maxTrimRows)
	if err := tool.DropLog(background); err != nil {
		t.Fatal(err)
	}
	commit(t, tool, store.Change{ID: rules.NewID(), State: &crdt.State{Erased: true}})
	if n := logRows(t, url); n != 0 {
		t.Errorf("got %d rows, want none", n)
	}
	wantPage(t, s, at, gap)
}

func TestDamagedLogHeader(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s := openLogging(t, url)
	at := wantPage(t, s, nil, gap)
	execute(t, url, "UPDATE fragments SET delta = ''")
	wantPage(t, s, wantPage(t, s, at, gap), continued, newCart(t, s))
}

func TestOldErasures(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s := openLogging(t, url)
	old, recent := rules.NewID(), rules.NewID()
	for _, id := range []rules.ID{old, recent} {
		commit(t, s, store.Change{ID: id, State: &crdt.State{Erased: true}})
		execute(t, url, "UPDATE fragments SET checksum = checksum - $1 WHERE id = "+erasureID, store.ErasureLogAge.Microseconds()*2/3)
	}
	if ids, next, err := s.Erasures(background, nil, 10); err != nil || next != nil || !slices.Equal(ids, []rules.ID{recent}) {
		t.Errorf("got %v, %v, %v; want only %v", ids, next, err, recent)
	}
	trimLog(t, s, time.Hour)
	if n, err := pgtest.Count(url, "fragments WHERE id = "+erasureID); n != 1 || err != nil {
		t.Errorf("got %d rows of erasures, %v; want 1", n, err)
	}
}

// fillLog inserts n old commits into an ended epoch.
func fillLog(t *testing.T, s *Store, n int) {
	t.Helper()
	_, err := s.execute(background, `INSERT INTO fragments (id, checksum, delta)
		SELECT `+logStart+` || int8send(1) || int8send(txid), 0, decode(repeat('ab', 24), 'hex') FROM generate_series(1, $1::BIGINT) AS txid`, n)
	if err != nil {
		t.Fatal(err)
	}
}

// TestCostOfLongLog counts the blocks that routine statements read: with statistics from before the log grew, with
// current ones, and after a trim that has not been vacuumed.
func TestCostOfLongLog(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	url := pgtest.New(t)
	s := openLogging(t, url)
	b := newCart(t, s)
	execute(t, url, "ALTER TABLE fragments SET (autovacuum_enabled = off); ANALYZE fragments")
	fillLog(t, s, 20_000) // 130 blocks of the index
	p := logpos.DecodePosition(wantPage(t, s, nil, gap))
	var starts [][]byte
	for _, m := range p.Marks {
		starts = append(starts, logKey(m.Epoch, m.Next))
	}
	newCart(t, s)
	check := func(when string) {
		for name, args := range map[string][]any{
			"changes": {selectLog, starts, [][]byte{logKey(1, 0)}, logKeys(p.Witnesses), 1000},
			"load":    {selectRow, b.id[:]},
			"fold":    {selectFragmented, make([]byte, 16), cartsPerFold},
			"expired": {selectExpired, time.Now().AddDate(1, 0, 0).UnixMilli(), cartsPerPurge, [][]byte{}, 1 << 40},
			"orphans": {selectOrphans, 1 << 50, cartsPerPurge, [][]byte{}},
		} {
			var plans []struct {
				Plan struct {
					Hit  int `json:"Shared Hit Blocks"`
					Read int `json:"Shared Read Blocks"`
				}
			}
			explain := fmt.Sprint("EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) ", args[0])
			if err := s.readers.QueryRow(background, explain, args[1:]...).Scan(&plans); err != nil {
				t.Fatal(name, err)
			}
			if blocks := plans[0].Plan.Hit + plans[0].Plan.Read; blocks == 0 || blocks > 70 {
				t.Errorf("%s, %s: read %d blocks", name, when, blocks)
			}
		}
	}
	check("stale statistics")
	execute(t, url, "ANALYZE fragments")
	check("current statistics")
	trimLog(t, s, time.Hour)
	if n := logRows(t, url); n != 4 {
		t.Errorf("got %d rows, want the header and three commits", n)
	}
	check("trimmed")
}
