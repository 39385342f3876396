package postgres

import (
	"bytes"
	"io/fs"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"cartd/internal/base/pg"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/migrations"
	"cartd/migrations/additions"
)

// hosted is a database on a server that has the roles of a data API. The role shop owns it, and is no superuser.
type hosted struct {
	*testing.T
	url string // of the superuser
}

func (h hosted) as(role string) string { return strings.Replace(h.url, "cartd@", role+"@", 1) }

func (h hosted) exec(statements string) {
	h.Helper()
	execute(h.T, h.as("shop"), statements)
}

// start sets up the carts and the ledger as a node of the role does, and returns the log.
func (h hosted) start(role string) string {
	h.Helper()
	var log bytes.Buffer
	opts := pg.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}
	if _, err := Migrate(background, h.as(role), opts); err != nil {
		h.Errorf("migrate the carts: %v", err)
	}

	ledger, err := pg.NewSource(h.as(role), opts)
	if err != nil {
		h.Errorf("connect: %v", err)
		return ""
	}
	db := ledger.OpenDB()
	defer db.Close()

	schema, _ := fs.Sub(migrations.Ledger, "ledger/postgres")
	if _, err := additions.MigrateNumbered(background, ledger, schema, migrations.LedgerVersions); err != nil {
		h.Errorf("migrate the ledger: %v", err)
	}
	if err := additions.Ledger.Migrate(background, db, additions.Full, opts.Logger); err != nil {
		h.Errorf("extend the ledger: %v", err)
	}
	return log.String()
}

// usable returns the tables and views on which the role has one of the privileges.
func (h hosted) usable(role, privileges string) (names string) {
	h.Helper()
	conn, err := pgx.Connect(background, h.url)
	if err != nil {
		h.Fatal(err)
	}
	defer func() { _ = conn.Close(background) }()

	err = conn.QueryRow(background, `SELECT coalesce(string_agg(relname, ' ' ORDER BY relname), '') FROM pg_class
		WHERE relnamespace = 'public'::REGNAMESPACE AND relkind IN ('r', 'v') AND has_table_privilege($1::NAME, oid, $2)`,
		role, privileges).Scan(&names)
	if err != nil {
		h.Fatal(err)
	}
	return names
}

const anyPrivilege = "SELECT, INSERT, UPDATE, DELETE, TRUNCATE"

// wantVisitors checks which tables and views the roles of the data API can use.
func (h hosted) wantVisitors(want string) {
	h.Helper()
	for _, role := range []string{"anon", "authenticated"} {
		if got := h.usable(role, anyPrivilege); got != want {
			h.Errorf("%s can use %q, want %q", role, got, want)
		}
	}
}

// wantAll checks that the role has a privilege on all tables and views.
func (h hosted) wantAll(role, privilege string) {
	h.Helper()
	if got, want := h.usable(role, privilege), h.usable("shop", privilege); got != want {
		h.Errorf("%s has %s on %q, want %q", role, privilege, got, want)
	}
}

const stillOpen = "a data API can use cartd's tables"

func TestDataAPI(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	server := pgtest.Start(t)
	execute(t, server.URL, `CREATE ROLE anon; CREATE ROLE authenticated; CREATE ROLE service_role; CREATE ROLE "the reports";
		CREATE ROLE visitors ROLE anon; CREATE ROLE node LOGIN; CREATE ROLE shop LOGIN IN ROLE anon, authenticated, service_role;
		CREATE ROLE member LOGIN IN ROLE authenticated; CREATE ROLE premium IN ROLE authenticated;
		CREATE ROLE authenticator LOGIN NOINHERIT IN ROLE anon, authenticated`)

	for name, test := range map[string]func(hosted){
		"new":          testNewTablesAreClosed,
		"existing":     testExistingTablesAreClosed,
		"public":       testPublicGrantsPassToOtherRoles,
		"inherited":    testLoginRolesKeepInheritedPrivileges,
		"hidden_roles": testRolesMayBeHidden,
		"unserved":     testUnservedSchemaIsUnchanged,
		"row_security": testRowSecurityIsRespected,
		"no_owner":     testOpenTablesAreReported,
	} {
		t.Run(name, func(t *testing.T) {
			execute(t, server.URL, `CREATE DATABASE "`+name+`" OWNER shop`)
			test(hosted{t, strings.Replace(server.URL, "/postgres?", "/"+name+"?", 1)})
		})
	}
}

func testNewTablesAreClosed(h hosted) {
	h.exec("ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO anon, authenticated, service_role; CREATE TABLE products ()")
	h.start("shop")
	h.wantVisitors("products")
	h.wantAll("service_role", "DELETE")

	if log := h.start("shop"); log != "" {
		h.Errorf("the second start logged %s", log)
	}
}

func testExistingTablesAreClosed(h hosted) {
	h.start("shop")
	h.exec(`CREATE TABLE cartd_orders (); GRANT ALL ON ALL TABLES IN SCHEMA public TO anon, authenticated, "the reports"`)

	var nodes sync.WaitGroup
	for range 3 {
		nodes.Go(func() {
			if log := h.start("shop"); strings.Contains(log, stillOpen) {
				h.Errorf("a node logged %s", log)
			}
		})
	}
	nodes.Wait()
	h.wantVisitors("cartd_orders")
	h.wantAll("the reports", "SELECT")
}

func testPublicGrantsPassToOtherRoles(h hosted) {
	h.exec("ALTER DEFAULT PRIVILEGES GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO PUBLIC")
	h.start("shop")
	h.wantVisitors("")
	h.wantAll("the reports", "SELECT")
	if got := h.usable("the reports", "TRUNCATE"); got != "" {
		h.Errorf("a role has gained TRUNCATE on %s", got)
	}

	commit(h.T, open(h.T, h.as("node"), Options{}), newBasket().add(h.T, "apples"))
}

func testLoginRolesKeepInheritedPrivileges(h hosted) {
	h.start("shop")
	h.exec("GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO anon, authenticated")
	h.start("shop")
	h.wantVisitors("")
	h.wantAll("member", "UPDATE")

	for _, role := range []string{"premium", "authenticator", "node"} {
		if got := h.usable(role, anyPrivilege); got != "" {
			h.Errorf("%s can use %s", role, got)
		}
	}
}

// testRolesMayBeHidden checks that a node starts on a server that does not show its users the list of roles.
func testRolesMayBeHidden(h hosted) {
	h.start("shop")
	execute(h.T, h.url, "REVOKE SELECT ON pg_roles FROM PUBLIC")

	commit(h.T, open(h.T, h.as("shop"), Options{}), newBasket().add(h.T, "apples"))
}

func testUnservedSchemaIsUnchanged(h hosted) {
	h.exec("REVOKE USAGE ON SCHEMA public FROM PUBLIC; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO PUBLIC")
	h.start("shop")
	h.wantAll("public", "SELECT")
}

func testRowSecurityIsRespected(h hosted) {
	h.start("shop")
	h.exec(`GRANT SELECT ON ALL TABLES IN SCHEMA public TO anon, authenticated;
		ALTER TABLE cartd_ledger_checkouts ENABLE ROW LEVEL SECURITY;
		CREATE POLICY own_orders ON cartd_ledger_checkouts TO authenticated USING (state = 'completed')`)
	h.start("shop")
	h.wantVisitors("cartd_ledger_checkouts")
}

// testOpenTablesAreReported checks that a node which cannot close the tables still starts.
func testOpenTablesAreReported(h hosted) {
	h.start("shop")
	h.exec("GRANT ALL ON ALL TABLES IN SCHEMA public TO anon, node")
	if log := h.start("node"); !strings.Contains(log, stillOpen) {
		h.Errorf("a node that does not own the tables logged %q", log)
	}

	h.exec("GRANT SELECT ON carts TO visitors")
	if log := h.start("shop"); !strings.Contains(log, stillOpen) {
		h.Errorf("with an inherited privilege, the owner logged %q", log)
	}
	if got := h.usable("visitors", "SELECT"); got != "carts" {
		h.Errorf("the shop's own role can read %q, want carts", got)
	}
}
