//go:build e2e

package node

import (
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// wantMigration runs cartd migrate, and checks its exit code and output. It must say "up to date" only if that is wanted.
func wantMigration(t *testing.T, flag, url string, wantCode int, want ...string) {
	t.Helper()
	code, stdout, stderr := harness.Cartd(t, "migrate", flag, url)
	output := stdout + stderr
	if code != wantCode || strings.Contains(output, "up to date") != (want[0] == "up to date") {
		t.Errorf("exit code %d:\n%s", code, output)
	}
	for _, text := range want {
		if !strings.Contains(output, text) {
			t.Errorf("%q is missing from:\n%s", text, output)
		}
	}
}

// TestMigrateAfterCanceledIndexBuild checks that cartd migrate names an index whose build a pooler's session has canceled.
func TestMigrateAfterCanceledIndexBuild(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	wantMigration(t, "--database-url", server.URL, 0, "went from version 0 to 1")
	// An event trigger cancels the build as statement_timeout would, without depending on the machine's speed.
	harness.NoError(t, pgtest.Exec(server.URL, `DROP INDEX cartd_ledger_checkouts_order;
		INSERT INTO cartd_ledger_checkouts (id, cart, state, created_at, expires_at) SELECT int4send(i), '', 'expired', i, i FROM generate_series(1, 2001) AS i;
		INSERT INTO carts (id, revision, state, checksum, version) SELECT int4send(i), 0, '', 0, 0 FROM generate_series(1, 2001) AS i;
		CREATE FUNCTION time_out() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
			IF current_setting('statement_timeout') <> '0' THEN RAISE query_canceled; END IF; END $$;
		CREATE EVENT TRIGGER time_out ON ddl_command_end WHEN TAG IN ('CREATE INDEX') EXECUTE FUNCTION time_out();
		ALTER ROLE cartd SET statement_timeout = '1min'`))
	pooled := server.Bouncer(t, "pool_mode=transaction").URL("postgres")

	for _, flag := range []string{"--database-url", "--ledger-url"} {
		wantMigration(t, flag, pooled, 0, "is at version 1, but these parts are missing", "cartd_ledger_checkouts_order, for fast lists of checkouts",
			"To finish, run cartd migrate on a direct connection")
	}
	harness.NoError(t, pgtest.Exec(server.URL, "DROP INDEX carts_by_email"))
	wantMigration(t, "--database-url", pooled, 1, "build the index carts_by_email", "run cartd migrate on a direct connection")
	wantMigration(t, "--database-url", server.URL, 0, "up to date")
	wantMigration(t, "--database-url", pooled, 0, "up to date")
}

// TestFeaturesAwaitMigration checks what a role that may not change the schema is told, before and after the owner migrates.
func TestFeaturesAwaitMigration(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	wantMigration(t, "--database-url", server.URL, 0, "went from version 0 to 1")
	harness.NoError(t, pgtest.Exec(server.URL, `DROP INDEX carts_by_label, cartd_ledger_offers_email; DROP TABLE cartd_ledger_holds;
		CREATE ROLE shop LOGIN; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO shop`))
	url := strings.Replace(server.URL, "cartd@", "shop@", 1)
	wantMigration(t, "--database-url", url, 0, "are missing", "carts_by_label, for listing carts", "cartd_ledger_holds", "To finish, run cartd migrate as the owner")

	p := harness.StartOn(t, "--database-url", url)
	const note = "these features wait until the database owner runs cartd migrate: "
	p.AwaitStatus(t, note+"listing carts, holds and sales limits, fast search of checkouts by email")
	if code, stdout, _ := harness.Cartd(t, "status", "--admin", strings.TrimPrefix(p.Admin, "http://")); code != 0 || !strings.HasPrefix(stdout, "ok") {
		t.Errorf("exit code %d:\n%s", code, stdout)
	}

	wantMigration(t, "--database-url", server.URL, 0, "up to date")
	harness.Await(t, "no feature waits", func() bool { return len(p.Status().AwaitingMigration) == 0 })

	harness.NoError(t, pgtest.Exec(server.URL, "REVOKE ALL ON cartd_ledger_holds FROM shop"))
	p.Terminate()
	harness.StartOn(t, "--database-url", url).AwaitStatus(t, note+"holds and sales limits")
}

// TestMigrateReportsCartsIfLedgerFails checks the output for a database that holds both.
func TestMigrateReportsCartsIfLedgerFails(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	harness.NoError(t, pgtest.Exec(server.URL, "CREATE TABLE cartd_ledger_offers ()"))
	wantMigration(t, "--database-url", server.URL, 1, "the schema went from version 0 to 1\n", "ledger: migrate")
}

// TestMigrateFailsIfTablesStayOpen checks the exit code in databases whose server has a role of a data API.
func TestMigrateFailsIfTablesStayOpen(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	harness.NoError(t, pgtest.Exec(server.URL, "CREATE ROLE anon; CREATE ROLE visitors ROLE anon; CREATE ROLE shop LOGIN"))

	for name, test := range map[string]struct {
		statements, role string
		code             int
	}{
		"not_the_owner":    {"GRANT SELECT ON carts TO anon", "shop", 1},
		"inherited_carts":  {"GRANT SELECT ON carts TO visitors", "cartd", 1},
		"inherited_ledger": {"GRANT SELECT ON cartd_ledger_offers TO visitors", "cartd", 1},
		"closed_by_owner":  {"GRANT SELECT ON ALL TABLES IN SCHEMA public TO anon", "cartd", 0},
		"row_security":     {"GRANT SELECT ON cartd_ledger_offers TO anon; ALTER TABLE cartd_ledger_offers ENABLE ROW LEVEL SECURITY", "shop", 0},
		"table_of_shop":    {"CREATE TABLE products (); GRANT SELECT ON products TO anon", "shop", 0},
		"unserved_schema":  {"GRANT SELECT ON carts TO anon; REVOKE USAGE ON SCHEMA public FROM PUBLIC", "shop", 0},
	} {
		t.Run(name, func(t *testing.T) {
			url := server.Database(t, name)
			wantMigration(t, "--database-url", url, 0, "went from version 0 to 1")
			harness.NoError(t, pgtest.Exec(url, "GRANT USAGE ON SCHEMA public TO shop; GRANT ALL ON ALL TABLES IN SCHEMA public TO shop;"+test.statements))
			url = strings.Replace(url, "cartd@", test.role+"@", 1)

			for _, args := range [][]string{{"migrate", "--database-url", url}, {"migrate", "--database-url", url, "--ledger-url", url}} {
				code, stdout, stderr := harness.Cartd(t, args...)
				namesRole := strings.Contains(stderr, "still open to a data API (anon)")
				if code != test.code || namesRole != (test.code == 1) || !strings.Contains(stdout, "up to date") {
					t.Errorf("got exit code %d, want %d:\n%s%s", code, test.code, stdout, stderr)
				}
			}
		})
	}
}
