package postgres

import (
	"testing"
	"time"

	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/pg"
	"cartd/internal/testutil/pgtest"
)

// onOwnServers runs a test against a server of its own, once directly and once through a pooler with a single session.
func onOwnServers(t *testing.T, settings []string, test func(t *testing.T, server *pgtest.Server, url string)) {
	t.Parallel()
	t.Run("direct", func(t *testing.T) {
		server := pgtest.Start(t, settings...)
		test(t, server, server.URL)
	})
	t.Run("pooler", func(t *testing.T) {
		server := pgtest.Start(t, settings...)
		test(t, server, server.Bouncer(t, "pool_mode=transaction", "default_pool_size=1").URL("postgres"))
	})
}

func TestCommitSurvivesACrashOfAnAsynchronousServer(t *testing.T) {
	settings := []string{"synchronous_commit=off", "wal_writer_delay=10s", "wal_writer_flush_after=1GB"}
	onOwnServers(t, settings, func(t *testing.T, server *pgtest.Server, url string) {
		s := open(t, url, Options{})
		execute(t, server.URL, "CHECKPOINT")
		b := newBasket()
		commit(t, s, b.add(t, "apples"))

		server.Kill(t)
		server.Restart(t)
		wantState(t, open(t, server.URL, Options{}), b)
	})
}

func TestWritesFollowTheServersCommitLevel(t *testing.T) {
	onOwnServers(t, nil, func(t *testing.T, server *pgtest.Server, url string) {
		s := open(t, url, Options{StatementTimeout: time.Minute})
		for _, level := range []struct{ server, want string }{
			{"on", "on"},
			{"off", "local"},
			{"remote_apply", "remote_apply"},
			{"remote_write", "remote_write"},
			{"local", "local"},
		} {
			server.Reload(t, "synchronous_commit", level.server)
			server.RequireCommitLevel(t, level.want, "carts", "fragments")

			b := newBasket()
			commit(t, s, b.add(t, "apples"))
			if err := s.PutLedgerNote(background, []byte(level.server)); err != nil {
				t.Errorf("a note with %s: %v", level.server, err)
			}
			if n, err := s.Purge(background, crdt.TimestampAt(at.AddDate(0, 0, 31))); n != 1 || err != nil {
				t.Errorf("with %s, purged %d carts; error: %v", level.server, n, err)
			}

			// Behind the pooler, this client gets the session that the store has used.
			unchanged := "pg_settings WHERE name = 'synchronous_commit' AND source = 'configuration file'"
			if n, err := pgtest.Count(url+"&default_query_exec_mode=exec", unchanged); n != 1 || err != nil {
				t.Errorf("with %s, another client has the store's setting; error: %v", level.server, err)
			}
		}
	})
}

func TestReloadDoesNotWeakenAnOpenTransaction(t *testing.T) {
	onOwnServers(t, nil, func(t *testing.T, server *pgtest.Server, url string) {
		s := open(t, url, Options{})
		for _, want := range []string{"on", "local"} {
			tx, err := s.writers.Begin(background)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := tx.Exec(background, "SET LOCAL idle_in_transaction_session_timeout = 0"); err != nil {
				t.Error(err)
			}
			server.Reload(t, "synchronous_commit", "off")

			var got string
			if err := tx.QueryRow(background, "SHOW synchronous_commit").Scan(&got); got != want || err != nil {
				t.Errorf("got %q, want %q; error: %v", got, want, err)
			}
			if err := tx.Rollback(background); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestMigrationIsDurable(t *testing.T) {
	onOwnServers(t, []string{"synchronous_commit=off"}, func(t *testing.T, server *pgtest.Server, url string) {
		execute(t, server.URL, `CREATE FUNCTION require_durable() RETURNS EVENT_TRIGGER LANGUAGE plpgsql AS $$ BEGIN
				ASSERT current_setting('synchronous_commit') = 'local' OR current_query() LIKE '%goose_lock%', current_query();
			END $$;
			CREATE EVENT TRIGGER durable ON ddl_command_end EXECUTE FUNCTION require_durable()`)

		if _, err := Migrate(background, url, pg.Options{}); err != nil {
			t.Error(err)
		}
	})
}

// The store's connection is opened while commits wait for a standby, and must not keep doing so.
func TestWaysOutOfALostStandby(t *testing.T) {
	onOwnServers(t, nil, func(t *testing.T, server *pgtest.Server, url string) {
		standby := server.Standby(t)
		server.Reload(t, "synchronous_standby_names", "*")
		s := open(t, url, Options{StatementTimeout: time.Minute})
		b := newBasket()
		commit(t, s, b.add(t, "apples"))
		standby.Stop(t)

		for _, level := range []string{"local", "off"} {
			server.Reload(t, "synchronous_commit", level)
			commit(t, s, b.add(t, level))
		}

		server.Reload(t, "synchronous_commit", "on")
		for _, wayOut := range []func(){
			func() { standby.Restart(t) },
			func() { server.Reload(t, "synchronous_standby_names", "") },
		} {
			standby.Stop(t)
			change := b.add(t, "pears")
			result := make(chan error, 1)
			go func() { result <- s.Commit(background, []store.Change{change}) }()
			await(t, "the commit does not wait for the standby", func() bool {
				waiting, _ := pgtest.Count(server.URL, "pg_stat_activity WHERE wait_event = 'SyncRep'") // 0 after an error
				return waiting > 0
			})

			wayOut()
			if err := <-result; err != nil {
				t.Error(err)
			}
		}
	})
}
