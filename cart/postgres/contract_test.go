package postgres_test

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"cartd/cart"
	"cartd/cart/postgres"
	"cartd/cart/storetest"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

func TestMain(m *testing.M) {
	testutil.LimitChecks(10) // a history takes most of a second
	pgtest.RaiseParallelism()
	pgtest.AnnounceSkip("cart/postgres")
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		if err := pgtest.Close(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
		os.Exit(code)
	}))
}

func TestContract(t *testing.T) {
	t.Parallel()
	// The histories of one test share a schema, with the carts of those before in it: to migrate
	// one for each takes longer than all the rest.
	schemas := make(map[*testing.T]database)
	storetest.Run(t, func(t *testing.T) storetest.Database {
		if _, ok := schemas[t]; !ok {
			schemas[t] = database{pgtest.New(t)}
		}
		return schemas[t]
	})
}

// TestContractPooled: a connection pooler that gives each transaction another session changes nothing.
func TestContractThroughPooler(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	server := pgtest.Start(t)
	bouncer := server.Bouncer(t, "pool_mode=transaction")
	databases := make(map[*testing.T]database)
	storetest.Run(t, func(t *testing.T) storetest.Database {
		if _, ok := databases[t]; !ok {
			name := fmt.Sprint("carts", len(databases))
			server.Database(t, name)
			databases[t] = database{bouncer.URL(name)}
		}
		return databases[t]
	})
}

type database struct{ url string }

func (d database) Open(tb storetest.TB) cart.Store {
	tb.Helper()
	opts := postgres.Options{ConnectTimeout: time.Minute, StatementTimeout: time.Minute} // of a machine that is busy
	s, err := postgres.Open(context.Background(), d.url, opts)
	if err != nil {
		tb.Fatalf("open: %v", err)
	}
	return s
}

func (d database) CountLeft(tb storetest.TB, s cart.Store) int {
	tb.Helper()
	n, err := s.(*postgres.Store).CountFragmented()
	if err != nil {
		tb.Fatalf("%v", err)
	}
	return n
}

// Crash does nothing: the process keeps nothing that was committed, and a crash of the server is a
// test of its own.
func (d database) Crash(storetest.TB) {}

func (d database) Shared() bool { return true }
