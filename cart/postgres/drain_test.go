package postgres

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/internal/testutil/pgtest"
)

// abandonStatement gives up on a long statement once it runs on the server. It calls before just ahead of that.
func abandonStatement(t *testing.T, server *pgtest.Server, s *Sidecar, before func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- s.Read(ctx, func(b *pgx.Batch) { b.Queue("SELECT pg_sleep(600)") }) }()
	awaitSleepers(t, server, 1, "the statement does not start")

	before()
	cancel()
	if err := <-done; err == nil {
		t.Fatal("the statement succeeded")
	}
}

func awaitSleepers(t *testing.T, server *pgtest.Server, want int, failure string) {
	t.Helper()
	await(t, failure, func() bool {
		n, err := pgtest.Count(server.URL, "pg_stat_activity WHERE wait_event = 'PgSleep'")
		return err == nil && n == want
	})
}

// behindFirewall runs a test on a sidecar with one connection, with and without a pooler.
func behindFirewall(t *testing.T, test func(*testing.T, *pgtest.Server, *pgtest.Firewall, *Sidecar)) {
	server := pgtest.Start(t)
	for route, url := range map[string]string{"direct": server.URL, "pooler": server.Bouncer(t, "pool_mode=transaction").URL("postgres")} {
		t.Run(route, func(t *testing.T) {
			firewall := pgtest.NewFirewall(t, url)
			test(t, server, firewall, openSidecar(t, firewall.URL+"&pool_max_conns=1", Options{}))
		})
	}
}

func TestDeadConnectionLeavesThePool(t *testing.T) {
	t.Parallel()
	behindFirewall(t, func(t *testing.T, server *pgtest.Server, firewall *pgtest.Firewall, s *Sidecar) {
		abandonStatement(t, server, s, firewall.Forget)

		ctx, cancel := context.WithTimeout(background, 12*time.Second) // the driver alone would wait 15 s
		defer cancel()
		if err := s.Read(ctx, func(b *pgx.Batch) { b.Queue("SELECT 1") }); err != nil {
			t.Errorf("no new connection: %v", err)
		}
		awaitSleepers(t, server, 0, "the statement keeps running")
	})
}

func TestSlowCancellationStillArrives(t *testing.T) {
	t.Parallel()
	behindFirewall(t, func(t *testing.T, server *pgtest.Server, firewall *pgtest.Firewall, s *Sidecar) {
		abandonStatement(t, server, s, func() { firewall.DelayNew(4 * drainLimit) })
		awaitSleepers(t, server, 0, "the statement keeps running")
	})
}
