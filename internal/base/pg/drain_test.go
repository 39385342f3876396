package pg

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/internal/testutil/pgtest"
)

// abandonStatement gives up on a long statement once it runs on the server. It calls before just ahead of that.
func abandonStatement(t *testing.T, server *pgtest.Server, s *DB, before func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- s.Read(ctx, func(b *pgx.Batch) { b.Queue("SELECT pg_sleep(600)") }) }()
	server.AwaitSleepers(t, 1, "the statement does not start")

	before()
	cancel()
	if err := <-done; err == nil {
		t.Fatal("the statement succeeded")
	}
}

// behindFirewall runs a test on a DB with one connection, with and without a pooler.
func behindFirewall(t *testing.T, test func(*testing.T, *pgtest.Server, *pgtest.Firewall, *DB)) {
	server := pgtest.Start(t)
	for route, url := range map[string]string{"direct": server.URL, "pooler": server.Bouncer(t, "pool_mode=transaction").URL("postgres")} {
		t.Run(route, func(t *testing.T) {
			firewall := pgtest.NewFirewall(t, url)
			test(t, server, firewall, openDB(t, firewall.URL+"&pool_max_conns=1", DBOptions{}))
		})
	}
}

func TestDeadConnectionLeavesThePool(t *testing.T) {
	t.Parallel()
	behindFirewall(t, func(t *testing.T, server *pgtest.Server, firewall *pgtest.Firewall, s *DB) {
		abandonStatement(t, server, s, firewall.Forget)

		ctx, cancel := context.WithTimeout(background, 12*time.Second) // the driver alone would wait 15 s
		defer cancel()
		if err := s.Read(ctx, func(b *pgx.Batch) { b.Queue("SELECT 1") }); err != nil {
			t.Errorf("no new connection: %v", err)
		}
		server.AwaitSleepers(t, 0, "the statement keeps running")
	})
}

func TestSlowCancellationStillArrives(t *testing.T) {
	t.Parallel()
	behindFirewall(t, func(t *testing.T, server *pgtest.Server, firewall *pgtest.Firewall, s *DB) {
		abandonStatement(t, server, s, func() { firewall.DelayNew(4 * drainLimit) })
		server.AwaitSleepers(t, 0, "the statement keeps running")
	})
}

// uncancelable behaves like a commit that waits for a stalled disk.
const uncancelable = `DO $$ BEGIN LOOP
	BEGIN PERFORM pg_sleep(600); EXCEPTION WHEN query_canceled THEN END;
	END LOOP; END $$`

func TestStalledSessionsPileUpSlowly(t *testing.T) {
	t.Parallel()
	const poolSize, rounds = 8, 4
	server := pgtest.Start(t)
	overTCP := pgtest.NewFirewall(t, server.URL).URL
	s := openDB(t, fmt.Sprint(overTCP, "&pool_max_conns=", poolSize), DBOptions{})

	began := time.Now()
	for range rounds {
		ctx, cancel := context.WithTimeout(background, time.Second)
		var callers sync.WaitGroup
		for range poolSize {
			callers.Go(func() { _ = s.Read(ctx, func(b *pgx.Batch) { b.Queue(uncancelable) }) })
		}
		callers.Wait()
		cancel()
	}

	sessions, err := pgtest.Count(server.URL, "pg_stat_activity WHERE wait_event = 'PgSleep'")
	periods := 1 + int(time.Since(began)/driverDrain)
	if limit := periods * (poolSize + maxShortDrains); sessions == 0 || sessions > limit || err != nil {
		t.Errorf("got %d stalled sessions and error %v, want 1 to %d", sessions, err, limit)
	}
}

func TestShortDrainsAreAvailableAgainLater(t *testing.T) {
	d := newDrainer()
	now := time.Now()
	for range 3 {
		for range maxShortDrains {
			if !d.allowShortDrain(now) {
				t.Fatal("a connection within the limit keeps its place")
			}
		}

		now = now.Add(driverDrain)
		if d.allowShortDrain(now.Add(-time.Millisecond)) {
			t.Fatal("a connection above the limit frees its place")
		}
	}
}

func TestCloseDoesNotWaitForDeadConnections(t *testing.T) {
	t.Parallel()
	behindFirewall(t, func(t *testing.T, server *pgtest.Server, firewall *pgtest.Firewall, s *DB) {
		for range maxShortDrains {
			s.pool.drainer.allowShortDrain(time.Now())
		}
		abandonStatement(t, server, s, firewall.Forget)

		ctx, cancel := context.WithTimeout(background, 12*time.Second) // the driver alone would wait 15 s
		defer cancel()
		s.Close()
		if ctx.Err() != nil {
			t.Error("Close waited for the driver's timeout")
		}
		server.AwaitSleepers(t, 0, "the statement keeps running")
	})
}
