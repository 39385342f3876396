package database

import (
	"net/url"
	"testing"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

func TestOwnerDropsADatabaseThatAutovacuumIsIn(t *testing.T) {
	testutil.SkipUnlessLong(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	admin, text := pgtest.StartOnTCP(t, "autovacuum=on", "autovacuum_naptime=1s")
	must(pgtest.Exec(admin.URL, "CREATE ROLE visitor LOGIN CREATEDB"))
	address, err := url.Parse(text)
	must(err)
	address.User = url.User("visitor")

	set, err := mustParse(t, address.String()).Create([]string{"eu"})
	must(err)

	// These settings keep autovacuum in the table for minutes.
	address.Path = set.Names()[0]
	must(pgtest.Exec(address.String(), `CREATE TABLE slow (x INT) WITH (autovacuum_vacuum_cost_delay = 100, autovacuum_vacuum_cost_limit = 1);
		INSERT INTO slow SELECT generate_series(1, 200000)`))
	for deadline := time.Now().Add(time.Minute); retry.Sleep(t.Context(), 100*time.Millisecond); {
		workers, err := pgtest.Count(admin.URL, "pg_stat_activity WHERE query LIKE 'autovacuum%slow%'")
		must(err)
		if workers > 0 {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("autovacuum has not started")
		}
	}

	must(set.Drop())
}
