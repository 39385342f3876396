package pgtest

import (
	"fmt"
	"testing"
	"time"
)

// Reload changes a setting of a running server, and returns once its open sessions have been told. It has no effect on a setting
// that the server was started with.
func (s *Server) Reload(tb testing.TB, name, value string) {
	tb.Helper()
	for _, statement := range []string{fmt.Sprintf("ALTER SYSTEM SET %s = '%s'", name, value), "SELECT pg_reload_conf()"} {
		if err := Exec(s.URL, statement); err != nil {
			tb.Fatal(err)
		}
	}

	// The server signals its sessions before it starts one with the new value.
	applied := fmt.Sprintf("pg_settings WHERE name = '%s' AND setting = '%s'", name, value)
	for deadline := time.Now().Add(waitTimeout); time.Now().Before(deadline); <-time.After(5 * time.Millisecond) {
		rows, err := Count(s.URL, applied)
		if err != nil {
			tb.Fatal(err)
		}
		if rows == 1 {
			return
		}
	}
	tb.Fatalf("pgtest: the server did not set %s to %q", name, value)
}

// RequireCommitLevel makes the server reject each write to the tables whose transaction has another synchronous_commit than level.
func (s *Server) RequireCommitLevel(tb testing.TB, level string, tables ...string) {
	tb.Helper()
	statements := fmt.Sprintf(`SET synchronous_commit = local;
		CREATE OR REPLACE FUNCTION require_commit_level() RETURNS TRIGGER LANGUAGE plpgsql AS $$ BEGIN
			ASSERT current_setting('synchronous_commit') = '%s', 'synchronous_commit is ' || current_setting('synchronous_commit');
			RETURN NULL;
		END $$`, level)
	for _, table := range tables {
		statements += "; CREATE OR REPLACE TRIGGER commit_level AFTER INSERT OR UPDATE OR DELETE ON " + table +
			" FOR EACH ROW EXECUTE FUNCTION require_commit_level()"
	}

	if err := Exec(s.URL, statements); err != nil {
		tb.Fatal(err)
	}
}
