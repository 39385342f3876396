package postgres

import (
	"context"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// TestCanceledMigrationEndsDuringAnOutage checks that a node can stop after the server has gone down in the middle of a migration.
func TestCanceledMigrationEndsDuringAnOutage(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	server := pgtest.Start(t)
	observer := open(t, server.URL, Options{})
	sidecar, err := NewSidecar(server.URL, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer sidecar.Close()

	schema := fstest.MapFS{"00001_slow.sql": {Data: []byte("-- +goose Up\nSELECT pg_sleep(600);\n")}}
	ended := make(chan error, 1)
	var migrating sync.WaitGroup
	defer migrating.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	migrating.Go(func() {
		_, err := sidecar.Migrate(ctx, schema, "cartd_test_versions")
		ended <- err
	})
	await(t, "the migration runs", func() bool {
		return queryText(t, observer, "SELECT count(*)::text FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == "1"
	})
	server.Stop(t)
	cancel()

	select {
	case err := <-ended:
		if err == nil {
			t.Error("the migration succeeded without its server")
		}
	case <-time.After(15 * time.Second): // a node's limit for a step of its shutdown
		t.Error("the canceled migration has not returned")
	}
}
