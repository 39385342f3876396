package postgres

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/pg"
	"cartd/internal/testutil/pgtest"
)

// poolers lists PgBouncer configurations that must work without any change to the store's settings.
var poolers = map[string][]string{
	"transaction": {"pool_mode=transaction"},
	"session":     {}, // all defaults
	// These parameters are accepted but never reach the server. The store must detect the pooler anyway.
	"ignoring": {"pool_mode=transaction", "ignore_startup_parameters=statement_timeout,default_transaction_read_only"},
	"crowded":  {"pool_mode=transaction", "default_pool_size=2"},
}

// TestPooler opens several stores concurrently on an empty database behind PgBouncer, so that they share server
// sessions.
func TestPooler(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	for name, settings := range poolers {
		t.Run(name, func(t *testing.T) {
			direct := server.Database(t, "carts_"+name)
			url := server.Bouncer(t, settings...).URL("carts_" + name)
			var wg sync.WaitGroup
			for range 3 {
				wg.Go(func() {
					s, err := Open(background, url, Options{})
					if err != nil {
						t.Error(err)
						return
					}
					defer s.Close()
					shared := newBasket()
					for range 20 {
						b := newBasket()
						for _, c := range []store.Change{b.add(t, "apples"), shared.add(t, "plums"), b.add(t, "pears")} {
							if err := s.Commit(background, []store.Change{c}); err != nil {
								t.Error(err)
								return
							}
						}
						if got, err := s.Load(background, b.id); err != nil || store.VersionHash(b.id, got) != store.VersionHash(b.id, b.state) {
							t.Errorf("got %+v, %v", got, err)
							return
						}
					}
					if _, err := s.Purge(background, crdt.TimestampAt(at)); err != nil {
						t.Error(err)
					}
				})
			}
			wg.Wait()
			if n, err := pgtest.Count(direct, "carts"); n != 3*21 || err != nil {
				t.Errorf("%d carts, %v", n, err)
			}
		})
	}
}

// TestPoolerSessionStaysClean checks that a store leaves no settings or prepared statements in a pooled session.
func TestPoolerSessionStaysClean(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	bouncer := server.Bouncer(t, "pool_mode=transaction", "default_pool_size=1")
	s := open(t, bouncer.URL("postgres"), Options{})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	wantState(t, s, b)
	copied := open(t, bouncer.URL("postgres"), Options{ReadOnly: true})
	wantState(t, copied, b)
	if err := copied.Commit(background, []store.Change{b.add(t, "pears")}); !errors.Is(err, pg.ErrNoWrites) {
		t.Errorf("Commit on a read-only store: got %v, want pg.ErrNoWrites", err)
	}
	tx, err := s.writers.Begin(background)
	if err != nil {
		t.Fatal(err)
	}
	var timeout string
	if err := tx.QueryRow(background, "SHOW statement_timeout").Scan(&timeout); err != nil || timeout != "2s" {
		t.Errorf("in a transaction: got %s, %v", timeout, err)
	}
	if err := tx.Rollback(background); err != nil {
		t.Error(err)
	}
	var got string
	const left = `SELECT concat_ws(' ', current_setting('statement_timeout'), current_setting('default_transaction_read_only'),
		current_setting('transaction_read_only'), (SELECT count(*) FROM pg_prepared_statements))`
	if err := s.readers.Pool.QueryRow(background, left).Scan(&got); err != nil || got != "0 off off 0" {
		t.Errorf("got %s, %v", got, err)
	}
}

// TestNoPooler checks that a direct connection uses named prepared statements and sets the timeout once per session.
func TestNoPooler(t *testing.T) {
	t.Parallel()
	s := open(t, pgtest.New(t)+"&statement_timeout=3s", Options{Readers: 1})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	wantState(t, s, b)
	var timeout string
	var prepared int
	const left = "SELECT current_setting('statement_timeout'), (SELECT count(*) FROM pg_prepared_statements WHERE statement = $1)"
	if err := s.readers.QueryRow(background, left, selectRow).Scan(&timeout, &prepared); err != nil || timeout != "3s" || prepared != 1 {
		t.Errorf("got %s, %d, %v", timeout, prepared, err)
	}
}

// TestPoolerTimeout checks that the server-side statement timeout applies behind a pooler, with and without row
// locking. Another session's lock must not leave a server session waiting.
func TestPoolerTimeout(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	url := server.Bouncer(t, "pool_mode=transaction").URL("postgres")
	// The long connect timeout extends the client's deadline, so that the server times out first.
	s := open(t, url, Options{ConnectTimeout: time.Minute, StatementTimeout: 200 * time.Millisecond})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	locker := open(t, server.URL, Options{})
	tx, err := locker.writers.Pool.Begin(background) // without the limit on idle time
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback(background) //nolint:errcheck // only needed if the test fails before the rollback below
	if _, err := tx.Exec(background, "LOCK TABLE carts"); err != nil {
		t.Fatal(err)
	}
	next := b.add(t, "pears")
	all := groupByCart([]store.Change{next})
	for _, locking := range []bool{false, true} {
		if _, err := s.attemptLocked(background, all, locking); err == nil || !strings.Contains(err.Error(), "57014") {
			t.Errorf("locking %v: got %v", locking, err)
		}
	}
	if err := tx.Rollback(background); err != nil {
		t.Fatal(err)
	}
	commit(t, s, next)
	wantState(t, s, b)
}

// TestPoolerRestarted checks that no commit is lost if the pooler or its server restarts during writes.
func TestPoolerRestarted(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	// By default, PgBouncer waits 15 s before it reconnects to a server that was down.
	bouncer := server.Bouncer(t, "pool_mode=transaction", "server_login_retry=1")
	s := open(t, bouncer.URL("postgres"), Options{})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	for _, restart := range []func(){
		func() {
			bouncer.Stop()
			bouncer.Start(t)
		},
		func() {
			server.Stop(t)
			server.Restart(t)
		},
	} {
		stop, done := make(chan struct{}), make(chan struct{})
		committed := make(chan struct{})
		go func() {
			defer close(done)
			for {
				c := b.add(t, "apples")
				err := store.ErrUnavailable
				for errors.Is(err, store.ErrUnavailable) {
					err = s.Commit(background, []store.Change{c})
				}
				if err != nil {
					t.Error(err)
					return
				}
				select {
				case committed <- struct{}{}:
				case <-stop:
					return
				}
			}
		}()
		next := func() {
			select {
			case <-committed:
			case <-done:
			}
		}
		next()
		restart()
		next() // this commit may predate the restart
		next()
		close(stop)
		<-done
		awaitReachable(t, s)
		wantState(t, s, b)
	}
	before := s.Incarnation()
	server.Stop(t)
	server.Restart(t)
	await(t, "the store did not detect the server restart", func() bool {
		_, err := s.Load(background, b.id)
		return err == nil && s.Incarnation() != before
	})
}

// TestPoolerFailover checks that the store reads no stale data if the pooler switches to a standby without
// disconnecting its clients.
func TestPoolerFailover(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	bouncer := primary.Bouncer(t, "pool_mode=transaction", "server_login_retry=1")
	s := open(t, bouncer.URL("postgres"), Options{})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	standby := primary.Standby(t)
	execute(t, standby.URL, "SELECT pg_wal_replay_pause()")
	commit(t, s, b.add(t, "pears")) // the standby does not replay this
	bouncer.Lead(t, standby)
	await(t, "Load does not reject the standby", func() bool {
		state, err := s.Load(background, b.id)
		if err == nil && store.VersionHash(b.id, state) != store.VersionHash(b.id, b.state) {
			t.Fatalf("got %+v, want %+v", state, b.state)
		}
		return errors.Is(err, pg.ErrNoWrites)
	})
	bouncer.Lead(t, primary)
	commitWithRetry(t, s, b.add(t, "plums"))
	wantState(t, s, b)
}

// TestUnsupportedPoolerSettings checks that Open and Migrate fail with a one-line error that names the setting to
// change.
func TestUnsupportedPoolerSettings(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	for _, test := range []struct{ mode, parameters, want string }{
		{"statement", "", "set pool_mode of the connection pooler to transaction or session"},
		{"transaction", "&search_path=carts", "ALTER ROLE … SET search_path"},
	} {
		url := server.Bouncer(t, "pool_mode="+test.mode).URL("postgres") + test.parameters
		_, err := Open(background, url, Options{})
		_, migrateErr := Migrate(background, url, pg.Options{})
		for _, text := range []string{fmt.Sprint(err), fmt.Sprint(migrateErr)} {
			if !strings.Contains(text, test.want) || strings.Contains(text, "\n") || strings.Count(text, test.want) != 1 {
				t.Errorf("got %q, want …%s…", text, test.want)
			}
		}
	}
}
