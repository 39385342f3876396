package postgres

import (
	"bytes"
	"context"
	"testing"
	"testing/fstest"
	"time"

	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// startMigration runs a migration of one statement. Its result is sent on ended.
func startMigration(t *testing.T, url, statement string) (cancel func(), ended <-chan error) {
	sidecar, err := NewSidecar(url, Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(sidecar.Close)
	schema := fstest.MapFS{"00001_test.sql": {Data: []byte("-- +goose Up\n" + statement + ";\n")}}
	result := make(chan error, 1)
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		_, err := sidecar.Migrate(ctx, schema, "cartd_test_versions")
		result <- err
	}()
	return cancel, result
}

func TestCanceledMigrationEndsIfTheServerHangs(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	server := pgtest.Start(t)
	for name, hangsAt := range map[string]string{"migrating": "CREATE TABLE example", "unlocking": "locked_by = NULL"} {
		t.Run(name, func(t *testing.T) {
			freezer := pgtest.NewFreezer(t, server.Database(t, name))
			frozen := freezer.FreezeBefore(func(m pgtest.Message) bool { return bytes.Contains(m.Body, []byte(hangsAt)) })
			cancel, ended := startMigration(t, freezer.URL, "CREATE TABLE example ()")
			select {
			case <-frozen:
			case err := <-ended:
				t.Fatalf("the migration ended before the server hung: %v", err)
			}

			cancel()
			select {
			case err := <-ended:
				if err == nil {
					t.Error("the migration succeeded without its server")
				}
			case <-time.After(15 * time.Second): // a node's limit for a step of its shutdown
				t.Error("the canceled migration has not returned")
			}
		})
	}
}

// The next node must not have to wait for the lease.
func TestCanceledMigrationReleasesItsLock(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	server := pgtest.Start(t)
	observer := open(t, server.URL, Options{})
	cancel, ended := startMigration(t, server.URL, "SELECT pg_sleep(600)")
	await(t, "the migration runs", func() bool {
		return queryText(t, observer, "SELECT count(*)::text FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == "1"
	})
	cancel()
	if err := <-ended; err == nil {
		t.Error("the canceled migration succeeded")
	}
	if held := queryText(t, observer, "SELECT count(*)::text FROM goose_lock WHERE locked"); held != "0" {
		t.Errorf("got %s held locks, want 0", held)
	}
}
