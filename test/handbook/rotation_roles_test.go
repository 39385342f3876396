package handbook

import (
	"net/http"
	"strings"
	"testing"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// alternateRoles changes the role of a node whose tables are in a schema of its own. The node connects through PgBouncer unless
// poolMode is empty.
func alternateRoles(poolMode string) func(*testing.T, *handbook.Operator) {
	return func(t *testing.T, o *handbook.Operator) {
		server, admin := startWithOwnSchema(t)
		url := server.URL
		if poolMode != "" {
			url = server.BouncerFor(t, []string{"cartd", "cartd_a", "cartd_b"}, "pool_mode="+poolMode).URL("postgres")
		}
		urlFile := filetest.New(t, url)
		p := harness.StartOn(t, "--database-url-file", urlFile)
		shown := p.Shown([]string{p.Create(2)})
		orders := []string{p.SellAll(p.Create(1))}

		o.Set("CARTD_DATABASE_URL", admin)
		recipe := o.Section("Two alternating roles")
		recipe.Run("CREATE ROLE")

		retired := "cartd"
		for _, role := range []string{"cartd_a", "cartd_b"} {
			newURL := strings.Replace(url, "cartd@", role+"@", 1)
			o.Set("NEW_URL", newURL)
			if got := strings.TrimSpace(recipe.Run("current_schema")); got != "cartd|cartd" {
				t.Fatalf("%s: got %q, want the schema and the owner cartd", role, got)
			}

			filetest.Replace(t, urlFile, newURL)
			harness.NoError(t, pgtest.Exec(admin, "ALTER ROLE "+retired+" NOLOGIN"))
			harness.NoError(t, pgtest.Exec(admin, "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE usename = $1", retired))
			retired = role

			created := harness.Expect(t, http.StatusCreated, p, "POST", "/v1/carts", `{"currency":"EUR","line_items":[{"sku":"TEE-RED"}]}`)
			orders = append(orders, p.SellAll("/v1/carts/"+created.Cart.ID))
		}

		p.Kill()
		p = harness.StartOn(t, "--database-url-file", urlFile)
		p.WantShown(shown)
		for _, order := range orders {
			harness.Expect(t, http.StatusOK, p, "GET", order, "")
		}
		wantOneSetOfTables(t, admin)
	}
}

// upgradeAsMember checks that the tables which one role adds are the other's too.
func upgradeAsMember(t *testing.T, o *handbook.Operator) {
	server, admin := startWithOwnSchema(t)
	migrateWith(t, o, released.Third, server.URL)
	o.Set("CARTD_DATABASE_URL", admin)
	o.Section("Two alternating roles").Run("CREATE ROLE")

	for _, role := range []string{"cartd_a", "cartd_b"} {
		p := harness.StartOn(t, "--database-url", strings.Replace(server.URL, "cartd@", role+"@", 1))
		harness.Await(t, "the schema is complete", func() bool { return len(p.Status().AwaitingMigration) == 0 })
		p.SellAll(p.Create(1))
		p.Terminate()
	}
	wantOneSetOfTables(t, admin)
}

// startWithOwnSchema returns a server whose role cartd has a schema, and a superuser's URL. Anyone may create tables in public,
// as before PostgreSQL 15.
func startWithOwnSchema(t *testing.T) (server *pgtest.Server, admin string) {
	server = pgtest.Start(t)
	admin = freeRoleName(t, server.URL)
	harness.NoError(t, pgtest.Exec(admin,
		"CREATE ROLE cartd LOGIN; CREATE SCHEMA cartd AUTHORIZATION cartd; GRANT CREATE ON SCHEMA public TO PUBLIC"))
	return server, admin
}

func wantOneSetOfTables(t *testing.T, admin string) {
	t.Helper()
	stray := harness.Query(t, admin, `SELECT coalesce(string_agg(tablename, ' '), '') FROM pg_tables
		WHERE schemaname = 'public' OR schemaname = 'cartd' AND tableowner <> 'cartd'`)
	if stray != "" {
		t.Errorf("these tables are in public, or belong to another role: %s", stray)
	}
}
