package additions_test

import (
	"bytes"
	"context"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"cartd/internal/base/pg"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/migrations/additions"
)

// startMigration runs a migration of one statement. Its result is sent on ended.
func startMigration(t *testing.T, url, statement string) (cancel func(), ended <-chan error) {
	src, err := pg.NewSource(url, pg.Options{})
	if err != nil {
		t.Fatal(err)
	}
	schema := fstest.MapFS{"00001_test.sql": {Data: []byte("-- +goose Up\n" + statement + ";\n")}}
	result := make(chan error, 1)
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		_, err := additions.MigrateNumbered(ctx, src, schema, "cartd_test_versions")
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
	cancel, ended := startMigration(t, server.URL, "SELECT pg_sleep(600)")
	server.AwaitSleepers(t, 1, "the migration does not start")
	cancel()
	if err := <-ended; err == nil {
		t.Error("the canceled migration succeeded")
	}
	if held, err := pgtest.Count(server.URL, "goose_lock WHERE locked"); held != 0 || err != nil {
		t.Errorf("got %d held locks and error %v, want 0", held, err)
	}
}

// TestCanceledMigrationEndsDuringAnOutage checks that a node can stop after the server has gone down in the middle of a migration.
func TestCanceledMigrationEndsDuringAnOutage(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	server := pgtest.Start(t)
	src, err := pg.NewSource(server.URL, pg.Options{})
	if err != nil {
		t.Fatal(err)
	}

	schema := fstest.MapFS{"00001_slow.sql": {Data: []byte("-- +goose Up\nSELECT pg_sleep(600);\n")}}
	ended := make(chan error, 1)
	var migrating sync.WaitGroup
	defer migrating.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	migrating.Go(func() {
		_, err := additions.MigrateNumbered(ctx, src, schema, "cartd_test_versions")
		ended <- err
	})
	server.AwaitSleepers(t, 1, "the migration does not start")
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
