package pg

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

func openDB(t *testing.T, url string, opts DBOptions) *DB {
	t.Helper()
	opts.FsyncElsewhere = true
	opts.StatementTimeout = time.Minute
	s, err := Open(url, opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// selectValue returns the text of a query's only value.
func selectValue(s *DB, sql string, args ...any) (string, error) {
	var value any
	err := s.Read(background, func(b *pgx.Batch) {
		b.Queue(sql, args...).QueryRow(func(row pgx.Row) error { return row.Scan(&value) })
	})
	return fmt.Sprint(value), err
}

func expectValue(t *testing.T, s *DB, want, sql string, args ...any) {
	t.Helper()
	if got, err := selectValue(s, sql, args...); got != want || err != nil {
		t.Errorf("%s: got %s, %v, want %s", sql, got, err, want)
	}
}

// oneConnection opens a DB with FewRoundTrips and one connection. parameters are added to its URL.
func oneConnection(t *testing.T, parameters string) (*DB, *pgtest.Counter) {
	t.Helper()
	counter := pgtest.NewCounter(t, pgtest.New(t))
	s := openDB(t, counter.URL+"&pool_max_conns=1"+parameters, DBOptions{FewRoundTrips: true})
	expectValue(t, s, "1", "SELECT 1")
	counter.Take()
	return s, counter
}

func TestArgumentsKeepTheirValuesInOneRoundTrip(t *testing.T) {
	s, counter := oneConnection(t, "&DateStyle=German")
	at := time.UnixMicro(1_700_000_000_000_001)
	tests := []struct {
		sqlType   string
		arg, want any
	}{
		{"BIGINT", int64(-1 << 63), int64(-1 << 63)},
		{"BOOLEAN", true, true},
		{"TEXT", `ä'\x00`, `ä'\x00`},
		{"BYTEA", []byte(nil), nil},
		{"BYTEA", []byte{0, '\\'}, []byte{0, '\\'}},
		{"BYTEA[]", [][]byte{{0}, {}}, [][]byte{{0}, {}}},
		{"TEXT[]", []string{"a,b", `"`}, []string{"a,b", `"`}},
		{"TIMESTAMPTZ", nil, nil},
		{"TIMESTAMPTZ", at, at},
	}
	for _, test := range tests {
		for range 2 {
			expectValue(t, s, fmt.Sprint(test.want), "SELECT $1::"+test.sqlType, test.arg)
		}
	}
	if trips, _ := counter.Take(); trips != 2*len(tests) {
		t.Errorf("%d statements took %d round trips", 2*len(tests), trips)
	}
}

func TestFailedBatchLeavesItsStatementsUsable(t *testing.T) {
	errCallback := errors.New("rejected by the callback")
	for name, test := range map[string]struct {
		queue func(*pgx.Batch)
		want  string
	}{
		"syntax":    {func(b *pgx.Batch) { b.Queue("SELEC") }, "42601"},
		"execution": {func(b *pgx.Batch) { b.Queue("SELECT 1 / n FROM generate_series(-1, 0) AS n") }, "22012"},
		"no rows": {func(b *pgx.Batch) {
			b.Queue("SELECT 1 WHERE FALSE").QueryRow(func(row pgx.Row) error { return row.Scan(nil) })
		}, pgx.ErrNoRows.Error()},
		"callback": {func(b *pgx.Batch) {
			b.Queue("SELECT 2").Exec(func(pgconn.CommandTag) error { return errCallback })
		}, errCallback.Error()},
	} {
		t.Run(name, func(t *testing.T) {
			s, counter := oneConnection(t, "")
			for range 2 {
				err := s.Read(background, func(b *pgx.Batch) {
					b.Queue("SELECT 'before'")
					b.Queue("SELECT 'before'")
					test.queue(b)
					b.Queue("SELECT 'after'").Query(func(pgx.Rows) error {
						t.Error("a callback ran after the error")
						return nil
					})
				})
				if err == nil || !strings.Contains(err.Error(), test.want) {
					t.Errorf("got %v, want %s", err, test.want)
				}
			}
			expectValue(t, s, "before", "SELECT 'before'")
			expectValue(t, s, "after", "SELECT 'after'")
			expectValue(t, s, "0", "SELECT count(*) - count(DISTINCT statement) FROM pg_prepared_statements")
			if trips, _ := counter.Take(); trips != 5 {
				t.Errorf("5 batches took %d round trips", trips)
			}
		})
	}
}

func TestUnsupportedArgumentWritesNothing(t *testing.T) {
	s, _ := oneConnection(t, "")
	err := s.Write(background, func(b *pgx.Batch) {
		b.Queue("CREATE TABLE written ()")
		b.Queue("SELECT $1", struct{}{})
	})
	if err == nil || !strings.Contains(err.Error(), "no PostgreSQL type") {
		t.Errorf("got %v", err)
	}
	expectValue(t, s, "true", "SELECT to_regclass('written') IS NULL")
}

func TestStaleStatementsFailOnce(t *testing.T) {
	for _, change := range []string{"ALTER TABLE items ALTER n TYPE BIGINT", "DEALLOCATE ALL"} {
		t.Run(change, func(t *testing.T) {
			s, _ := oneConnection(t, "")
			write := func(sql string) {
				if err := s.Write(background, func(b *pgx.Batch) { b.Queue(sql) }); err != nil {
					t.Fatal(err)
				}
			}
			expectValues := func() {
				expectValue(t, s, "7", "SELECT n FROM items")
				expectValue(t, s, "7", "SELECT max(n) FROM items")
			}
			write("CREATE TABLE items AS SELECT 7 AS n")
			expectValues()
			write(change)
			if _, err := selectValue(s, "SELECT n FROM items"); err == nil {
				t.Fatal("the statement is not stale")
			}
			expectValues()
		})
	}
}

func TestPreparedStatementsAreLimited(t *testing.T) {
	s, _ := oneConnection(t, "&statement_cache_capacity=3")
	for i := range 20 {
		expectValue(t, s, fmt.Sprint(i), fmt.Sprint("SELECT ", i))
		expectValue(t, s, "true", "SELECT count(*) <= 4 FROM pg_prepared_statements WHERE name LIKE 'cartd%'")
	}
}

func TestTransactionTakesAReleasedConnectionBeforeANewOne(t *testing.T) {
	counter := pgtest.NewCounter(t, pgtest.New(t))
	s := openDB(t, counter.URL, DBOptions{ConnectTimeout: 20 * time.Second})
	expectValue(t, s, "1", "SELECT 1")

	var first, second sync.WaitGroup
	resumeFirst := counter.Hold(func() { first.Go(func() { expectValue(t, s, "1", "SELECT 1") }) })
	resumeLogin := counter.Hold(func() { second.Go(func() { expectValue(t, s, "2", "SELECT 2") }) })
	resumeFirst()
	first.Wait()
	second.Wait()
	resumeLogin()
}

func TestRejectedSpareIsRetriedRarely(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	server := pgtest.Start(t)
	execute(t, server.URL, "CREATE ROLE limited LOGIN CONNECTION LIMIT 1")
	counter := pgtest.NewCounter(t, strings.Replace(server.URL, "cartd@", "limited@", 1))
	synctest.Test(t, func(t *testing.T) {
		s := openDB(t, counter.URL, DBOptions{FewRoundTrips: true})
		const period = 3 * spareRetryDelay
		for range period / time.Second {
			expectValue(t, s, "1", "SELECT 1")
			synctest.Sleep(time.Second)
		}
		if _, conns := counter.Take(); conns < 3 || conns > 4 {
			t.Errorf("%d connections in %v, want the first and one attempt a minute", conns, period)
		}
	})
}
