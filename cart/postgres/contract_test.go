package postgres_test

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"cartd/cart/postgres"
	"cartd/cart/store"
	"cartd/cart/storetest"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/property"
)

func TestMain(m *testing.M) {
	testutil.LimitChecks(testutil.UnderRace(3, 10)) // one history takes almost a second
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
	testutil.SkipUnlessLong(t)
	t.Parallel()
	// All histories of a test share one schema, including the carts of earlier histories. Migrating a new schema for
	// each would take longer than the rest of the test.
	schemas := make(map[*testing.T]database)
	property.SetSeed(t)
	storetest.Run(t, func(t *testing.T) storetest.Database {
		if _, ok := schemas[t]; !ok {
			schemas[t] = database{pgtest.New(t)}
		}
		return schemas[t]
	})
}

func TestSharedContract(t *testing.T) {
	t.Parallel()
	storetest.RunShared(t, func(t *testing.T) storetest.Database { return database{pgtest.New(t)} })
}

// TestContractThroughPooler runs the contract suite through PgBouncer in transaction mode.
func TestContractThroughPooler(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	server := pgtest.Start(t)
	runContracts(t, server, server.Bouncer(t, "pool_mode=transaction"))
}

func TestContractWithUnusualSettings(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	t.Run("direct", func(t *testing.T) { runContracts(t, pgtest.Start(t, pgtest.UnusualSettings...), nil) })
	t.Run("pooler", func(t *testing.T) {
		server := pgtest.Start(t, pgtest.UnusualSettings...)
		runContracts(t, server, server.Bouncer(t, "pool_mode=transaction"))
	})
}

// runContracts runs the suites on new databases of a server, through bouncer unless that is nil.
func runContracts(t *testing.T, server *pgtest.Server, bouncer *pgtest.Bouncer) {
	databases := make(map[*testing.T]database)
	databaseOf := func(t *testing.T) storetest.Database {
		if _, ok := databases[t]; !ok {
			name := fmt.Sprint("carts", len(databases))
			url := server.Database(t, name)
			if bouncer != nil {
				url = bouncer.URL(name)
			}
			databases[t] = database{url}
		}
		return databases[t]
	}

	property.SetSeed(t)
	storetest.Run(t, databaseOf)
	storetest.RunShared(t, databaseOf)
}

type database struct{ url string }

func (d database) Open(tb storetest.TB) store.Store {
	tb.Helper()
	opts := postgres.Options{ConnectTimeout: time.Minute, StatementTimeout: time.Minute} // the machine may be busy
	s, err := postgres.Open(context.Background(), d.url, opts)
	if err != nil {
		tb.Fatalf("open: %v", err)
	}
	return s
}

func (d database) CountLeft(tb storetest.TB, s store.Store) int {
	tb.Helper()
	n, err := s.(*postgres.Store).CountFragmented()
	if err != nil {
		tb.Fatalf("%v", err)
	}
	return n
}

// Crash does nothing, because the process holds no committed data. TestServerKilled covers a crash of the server.
func (d database) Crash(storetest.TB) {}

func (d database) Shared() bool { return true }
