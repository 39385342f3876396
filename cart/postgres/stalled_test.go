package postgres

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"cartd/cart/store"
	"cartd/internal/base/pg"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/migrations/additions"
)

// maxBlocked bounds how long a stalled node may block another one. It allows for a busy machine.
const maxBlocked = 6 * time.Second

// onEachRoute runs test with the URL of an empty database, directly and behind a pooler.
func onEachRoute(t *testing.T, test func(t *testing.T, url string)) {
	t.Run("direct", func(t *testing.T) {
		t.Parallel()
		test(t, pgtest.New(t))
	})
	t.Run("pooler", func(t *testing.T) {
		t.Parallel()
		test(t, pgtest.Start(t).Bouncer(t, "pool_mode=transaction").URL("postgres"))
	})
}

// afterRowLock returns a trigger for the first message of one of the given types that follows the Bind message of the
// first statement in a transaction.
func afterRowLock(messageTypes string) func(pgtest.Message) bool {
	begun, locked := false, false
	return func(m pgtest.Message) bool {
		if locked {
			return strings.Contains(messageTypes, string(m.Type))
		}
		begun = begun || m.Type == 'Q' && bytes.HasPrefix(bytes.ToUpper(m.Body), []byte("BEGIN"))
		isSettings := bytes.Contains(m.Body, []byte("statement_timeout")) // behind a pooler, these come first
		locked = begun && m.Type == 'B' && !isSettings
		return false
	}
}

func awaitFreeze(t *testing.T, frozen <-chan struct{}) {
	t.Helper()
	select {
	case <-frozen:
	case <-time.After(time.Minute):
		t.Fatal("the node did not send the message at which it should freeze")
	}
}

// awaitRowLock waits until a transaction has locked or changed the row that the query selects.
func awaitRowLock(t *testing.T, s *Store, query string) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); <-time.After(5 * time.Millisecond) {
		tag, err := s.readers.Exec(background, query+" FOR UPDATE SKIP LOCKED")
		if err != nil {
			t.Fatal(err)
		}
		if tag.RowsAffected() == 0 {
			return
		}
	}
	t.Fatal("the row was not locked")
}

// commitSoon fails unless the commit succeeds within maxBlocked, and without a rejection, which would quarantine the cart.
func commitSoon(t *testing.T, s *Store, c store.Change) {
	t.Helper()
	for deadline := time.Now().Add(maxBlocked); ; {
		err := s.Commit(background, []store.Change{c})
		if err == nil {
			return
		}
		if !errors.Is(err, store.ErrUnavailable) || time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

func TestFrozenCommitLosesItsLocksButNoChanges(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	stalls := map[string]string{"between statements": "PB", "within a statement": "S"}
	for name, messageTypes := range stalls {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onEachRoute(t, func(t *testing.T, url string) {
				freezer := pgtest.NewFreezer(t, url)
				live := open(t, url, Options{})
				paused := open(t, freezer.URL, Options{ConnectTimeout: time.Minute}) // its own deadline must not end the attempt
				b := newBasket()
				commit(t, paused, b.add(t, "apples"))
				other := &basket{b.id, 8, b.state}
				commit(t, live, other.add(t, "pears")) // makes the next commit conflict, and lock the row

				frozen := freezer.FreezeBefore(afterRowLock(messageTypes))
				plums := b.add(t, "plums")
				var resumed sync.WaitGroup
				defer resumed.Wait()
				defer freezer.Thaw()
				resumed.Go(func() {
					if err := paused.Commit(background, []store.Change{plums}); err != nil {
						t.Errorf("after the pause: %v", err)
					}
				})
				awaitFreeze(t, frozen)
				awaitRowLock(t, live, "SELECT FROM carts")
				commitSoon(t, live, other.add(t, "figs"))

				freezer.Thaw()
				resumed.Wait()
				got, err := live.Load(background, b.id)
				if err != nil || len(got.Lines) != 4 {
					t.Errorf("got %+v, %v; want four lines", got, err)
				}
			})
		})
	}
}

func TestFrozenLeaseHolderLosesItsLock(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	onEachRoute(t, func(t *testing.T, url string) {
		freezer := pgtest.NewFreezer(t, url)
		live, dead := open(t, url, Options{}), open(t, freezer.URL, Options{ConnectTimeout: time.Minute})
		first := []byte("first")
		if _, err := live.SwapLease(background, nil, first); err != nil {
			t.Fatal(err)
		}
		bound := false
		frozen := freezer.FreezeBefore(func(m pgtest.Message) bool {
			bound = bound || bytes.Contains(m.Body, []byte("renewed"))
			return bound && m.Type == 'S'
		})
		var renewing sync.WaitGroup
		defer renewing.Wait()
		defer freezer.Thaw()
		renewing.Go(func() {
			if swapped, _ := dead.SwapLease(background, first, []byte("renewed")); swapped {
				t.Error("both nodes replaced the same lease")
			}
		})
		awaitFreeze(t, frozen)
		awaitRowLock(t, live, "SELECT FROM fragments WHERE delta = 'first'")
		for deadline := time.Now().Add(maxBlocked); ; {
			swapped, err := live.SwapLease(background, first, []byte("taken"))
			if swapped {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("the lease is still locked: %v", err)
			}
		}
	})
}

// largeResult exceeds the buffers of all sockets between the server and the client.
const largeResult = "SELECT repeat('x', 1 << 16) FROM generate_series(1, 1024)"

func TestNodeThatStopsReadingLosesItsLocks(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	onEachRoute(t, func(t *testing.T, url string) {
		live, b := open(t, url, Options{}), newBasket()
		commit(t, live, b.add(t, "apples"))
		dead := open(t, url, Options{})
		tx, err := dead.writers.Begin(background)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = tx.Rollback(background) }()
		if _, err := tx.Exec(background, lockRows, [][]byte{b.id[:]}); err != nil {
			t.Fatal(err)
		}
		rows, err := tx.Query(background, largeResult)
		if err != nil {
			t.Fatal(err)
		}
		defer rows.Close()
		commitSoon(t, live, b.add(t, "pears"))
	})
}

func TestFrozenMigrationLosesItsLocks(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	onEachRoute(t, func(t *testing.T, url string) {
		live, b := open(t, url, Options{}), newBasket()
		freezer := pgtest.NewFreezer(t, url)
		dead, err := pg.NewSource(freezer.URL, pg.Options{})
		if err != nil {
			t.Fatal(err)
		}
		schema := fstest.MapFS{"00001_lock.sql": {Data: []byte("-- +goose Up\nLOCK TABLE carts;\nSELECT 'locked';\n")}}
		frozen := freezer.FreezeBefore(func(m pgtest.Message) bool { return bytes.Contains(m.Body, []byte("'locked'")) })
		var migrating sync.WaitGroup
		defer migrating.Wait()
		defer freezer.Thaw()
		migrating.Go(func() {
			if _, err := additions.MigrateNumbered(background, dead, schema, "cartd_test_versions"); err == nil {
				t.Error("the migration succeeded without its transaction")
			}
		})
		awaitFreeze(t, frozen)
		commitSoon(t, live, b.add(t, "apples"))
	})
}

func TestFrozenAdditionLosesItsLocks(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	onEachRoute(t, func(t *testing.T, url string) {
		live, b := openWithoutLoops(t, url), newBasket() // it must not add the index itself
		defer live.Close()
		execute(t, url, "DROP INDEX carts_by_label")
		freezer := pgtest.NewFreezer(t, url)
		dead, err := pg.NewSource(freezer.URL, pg.Options{})
		if err != nil {
			t.Fatal(err)
		}
		db := dead.OpenDB()
		defer db.Close()
		frozen := freezer.FreezeBefore(func(m pgtest.Message) bool { return bytes.HasPrefix(m.Body, []byte("commit")) })
		var indexing sync.WaitGroup
		defer indexing.Wait()
		defer freezer.Thaw()
		indexing.Go(func() {
			if additions.Carts.Apply(background, db, additions.Postgres, additions.Full).Err() == nil {
				t.Error("the index was added without its transaction")
			}
		})
		awaitFreeze(t, frozen)
		commitSoon(t, live, b.add(t, "apples"))
	})
}

func TestIdleLimitKeepsAStricterSettingAndDoesNotLeak(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	const show = "SHOW idle_in_transaction_session_timeout"
	for setting, want := range map[string]string{"0": "1500ms", "1h": "1500ms", "900ms": "900ms"} {
		t.Run(setting, func(t *testing.T) {
			s := open(t, pgtest.New(t)+"&idle_in_transaction_session_timeout="+setting, Options{})
			tx, err := s.writers.Begin(background)
			if err != nil {
				t.Fatal(err)
			}
			var during, after string
			err = errors.Join(
				tx.QueryRow(background, show).Scan(&during),
				tx.Commit(background),
				s.writers.QueryRow(background, show).Scan(&after), // the pool reuses the connection
			)
			if err != nil || during != want || after != setting {
				t.Errorf("got %s in the transaction and %s after it, want %s and %s: %v", during, after, want, setting, err)
			}
		})
	}
}

// TestReaperSparesOtherSessions stalls sessions that differ in one respect from those of a dead node.
func TestReaperSparesOtherSessions(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url+"&standard_conforming_strings=off", Options{}) // the search has backslashes
	commit(t, s, newBasket().add(t, "apples"))
	execute(t, url, "CREATE TABLE orders AS SELECT 1 AS id")
	otherShop := pgtest.New(t)
	commit(t, open(t, otherShop, Options{}), newBasket().add(t, "apples"))

	const lockCart = "SELECT FROM carts FOR KEY SHARE"
	var pids []uint32
	begin := func(url, application, statement string) *pgconn.PgConn {
		c, err := pgconn.Connect(background, url+"&application_name="+application)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Conn().Close() })
		if _, err := c.Exec(background, "BEGIN; "+statement).ReadAll(); err != nil {
			t.Fatal(err)
		}
		pids = append(pids, c.PID())
		return c
	}
	begin(url, "cartd", lockCart)                                                 // psql with the nodes' URL
	begin(url, "cartd", "SELECT FROM carts").Exec(background, largeResult)        // a backup
	begin(url, "cartd", lockCart).Exec(background, "COPY carts FROM STDIN")       // pg_restore
	begin(url, "shop", lockCart).Exec(background, largeResult)                    // another program
	begin(url, "cartd", "UPDATE orders SET id = 2").Exec(background, largeResult) // another table
	begin(otherShop, "cartd", lockCart).Exec(background, largeResult)             // another schema
	begin(url, "cartd", lockCart).Exec(background, largeResult)                   // a dead node, which stalls last

	running := func() (alive []uint32) {
		rows, _ := s.readers.Query(background, "SELECT pid::OID FROM pg_stat_activity WHERE pid = ANY($1) ORDER BY backend_start", pids)
		alive, err := pgx.CollectRows(rows, pgx.RowTo[uint32])
		if err != nil {
			t.Fatal(err)
		}
		return alive
	}
	want := pids[:len(pids)-1]
	for deadline := time.Now().Add(time.Minute); len(running()) == len(pids) && time.Now().Before(deadline); <-time.After(50 * time.Millisecond) {
		if _, err := s.reaper.Reap(background); err != nil {
			t.Fatal(err)
		}
	}
	if got := running(); !slices.Equal(got, want) {
		t.Errorf("the sessions %v remain, want %v", got, want)
	}
}
