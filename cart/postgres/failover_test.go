package postgres

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"cartd/cart/store"
	"cartd/internal/base/pg"
	"cartd/internal/testutil/pgtest"
)

// wantNoWrites checks that err wraps pg.ErrNoWrites and includes its message.
func wantNoWrites(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, pg.ErrNoWrites) || !strings.Contains(err.Error(), "the server does not accept writes (standby or read-only)") {
		t.Fatalf("got %v, want %v", err, pg.ErrNoWrites)
	}
}

// await polls until holds returns true. After 20 s, it fails the test with the message what.
func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	deadline := time.After(20 * time.Second)
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for !holds() {
		select {
		case <-ticker.C:
		case <-deadline:
			t.Fatal(what)
		}
	}
}

// endSessions terminates the store's sessions, and waits until they have exited. Until then a pooler can hand out one dying
// connection after another, which the store rightly takes for an outage.
func endSessions(t *testing.T, url string) {
	t.Helper()
	execute(t, url, `DO $$
		DECLARE
			pids int[] := ARRAY(SELECT pid FROM pg_stat_activity WHERE application_name = 'cartd');
		BEGIN
			PERFORM pg_terminate_backend(pid) FROM unnest(pids) AS pid;
			PERFORM pg_terminate_backend(pid, 20000) FROM unnest(pids) AS pid;
		END $$`)
}

// TestReadOnlyForAWhile makes the database read-only, as providers do when its disk is nearly full. Reads must
// continue, reconnection attempts must be rate-limited, and commits must succeed once it is writable again.
func TestReadOnlyForAWhile(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	direct := newProxy(t, server.URL)
	pooled := server.Bouncer(t, "pool_mode=transaction").URL("postgres")
	for name, change := range map[string]struct{ url, of string }{
		"existing sessions": {direct.url, "SYSTEM"},
		"new sessions":      {direct.url, "DATABASE postgres"},
		"pooled sessions":   {pooled, "DATABASE postgres"},
	} {
		t.Run(name, func(t *testing.T) {
			s := open(t, change.url, Options{})
			b := newBasket()
			first := b.add(t, "apples")
			commit(t, s, first)
			stored := *b
			next := b.add(t, "pears")
			execute(t, server.URL, "ALTER "+change.of+" SET default_transaction_read_only = on")
			execute(t, server.URL, "SELECT pg_reload_conf()")
			if change.of != "SYSTEM" {
				endSessions(t, server.URL)
			}
			await(t, "the server still accepts writes", func() bool { return errors.Is(s.Commit(background, []store.Change{first}), pg.ErrNoWrites) })
			connections, begin := direct.connections(), time.Now()
			for time.Since(begin) < 2*pg.ReadOnlyRetryDelay { // like the committer, but without backoff
				err := s.Commit(background, []store.Change{next})
				wantNoWrites(t, err)
				if !errors.Is(err, store.ErrUnavailable) {
					t.Fatalf("got %v, want %v", err, store.ErrUnavailable)
				}
				wantState(t, s, &stored)
			}
			// The slack allows for reader connections. The driver opens each of them twice, because it first looks for
			// a better server.
			if n, limit := direct.connections()-connections, int(time.Since(begin)/pg.ReadOnlyRetryDelay)+5; n > limit {
				t.Errorf("got %d connections in %v, want at most %d", n, time.Since(begin), limit)
			}
			other := open(t, change.url, Options{}) // a node that starts while the database is read-only
			wantState(t, other, &stored)

			execute(t, server.URL+"&default_transaction_read_only=off", "ALTER "+change.of+" RESET default_transaction_read_only")
			execute(t, server.URL, "SELECT pg_reload_conf()")
			commitWithRetry(t, s, next)
			wantState(t, s, b)
			commitWithRetry(t, other, next)
			if stats := s.Stats(); stats.Outages != 0 {
				t.Errorf("a readable server was counted as an outage: %v", stats.LastError)
			}
		})
	}
}

// TestFailover checks that a store waits while only a standby is left, and then moves to the promoted server,
// regardless of its position in the URL.
func TestFailover(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	standby := primary.Standby(t)
	url := standby.Either(primary)
	var log lockedBuffer
	s := open(t, url, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	wantState(t, s, b)

	// A read-only store accepts any server. Other stores accept only the primary.
	copied := open(t, standby.URL, Options{ReadOnly: true})
	await(t, "the standby did not catch up", func() bool {
		state, err := copied.Load(background, b.id)
		return err == nil && store.VersionHash(b.id, state) == store.VersionHash(b.id, b.state)
	})
	_, err := Open(background, standby.URL, Options{})
	wantNoWrites(t, err)
	_, err = Migrate(background, standby.URL, pg.Options{})
	wantNoWrites(t, err)
	if m, err := Migrate(background, url, pg.Options{}); err != nil || m.To != 1 {
		t.Errorf("got %+v, %v", m, err)
	}
	early := open(t, standby.URL, Options{Lazy: true})
	wantNoWrites(t, early.Reachable())

	primary.Stop(t)
	next := b.add(t, "pears")
	if err := s.Commit(background, []store.Change{next}); !errors.Is(err, store.ErrUnavailable) {
		t.Fatalf("got %v, want %v", err, store.ErrUnavailable)
	}
	wantUnavailable(t, s, b, next)
	await(t, "Reachable does not return pg.ErrNoWrites", func() bool { return errors.Is(s.Reachable(), pg.ErrNoWrites) })
	standby.Promote(t)
	awaitReachable(t, s)
	commitWithRetry(t, s, next)
	wantState(t, s, b)
	awaitReachable(t, early)
	wantState(t, early, b)
	if got := log.String(); strings.Count(got, "cannot reach the database") != 1 || strings.Count(got, "reachable again") != 1 {
		t.Errorf("logged:\n%s", got)
	}
}
