package postgres

import (
	"errors"
	"net/url"
	"strings"
	"testing"

	"cartd/internal/base/pg"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/migrations/additions"
)

const shopVersions = `CREATE TABLE goose_db_version (id SERIAL PRIMARY KEY, version_id BIGINT NOT NULL, is_applied BOOLEAN NOT NULL,
	tstamp TIMESTAMP NOT NULL DEFAULT now()); INSERT INTO goose_db_version (version_id, is_applied) VALUES (0, true)`

// TestSchemaOfTheShop checks that the store explains a collision with the shop's tables and creates nothing, and that
// the remedy works while the shop's schema stays in the search path.
func TestSchemaOfTheShop(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	for name, tables := range map[string]string{
		"carts":                      "CREATE TABLE carts (id SERIAL, revision INT)",
		"fragments":                  "CREATE VIEW fragments AS SELECT 1",
		"dated migrations":           shopVersions + ", (20240101120000, true)",
		"numbered migrations":        shopVersions + ", (1, true), (2, true)",
		"one migration":              shopVersions + ", (1, true)",
		"left by an earlier release": shopVersions + "; CREATE TABLE carts (id SERIAL); CREATE TABLE goose_lock ()",
	} {
		t.Run(name, func(t *testing.T) {
			shop := pgtest.New(t)
			execute(t, shop, tables)
			const all = "pg_tables WHERE schemaname = current_schema()"
			before, _ := pgtest.Count(shop, all)
			_, openErr := Open(background, shop, Options{Lazy: true})
			_, migrateErr := Migrate(background, shop, pg.Options{})
			for _, err := range []error{openErr, migrateErr} {
				if !errors.Is(err, additions.ErrForeignTables) || !strings.Contains(err.Error(), "CREATE SCHEMA") {
					t.Errorf("got %v", err)
				}
			}
			if after, err := pgtest.Count(shop, all); after != before || err != nil {
				t.Errorf("the shop has %d tables, and had %d (%v)", after, before, err)
			}
		})
	}

	shop, own := pgtest.New(t), pgtest.New(t)
	execute(t, shop, shopVersions+", (7, true); CREATE TABLE carts (id SERIAL)")
	s, b := open(t, own+"&search_path="+schemaOf(t, own)+","+schemaOf(t, shop), Options{}), newBasket()
	commit(t, s, b.add(t, "apples"))
	wantState(t, s, b)
}

func schemaOf(t *testing.T, text string) string {
	t.Helper()
	u, err := url.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return u.Query().Get("search_path")
}

// TestSharedSchema checks that the store works beside tables with other names, and after the shop has begun to record
// its migrations in the store's version table.
func TestSharedSchema(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	execute(t, url, "CREATE TABLE orders (id SERIAL)")
	b := newBasket()
	commit(t, open(t, url, Options{}), b.add(t, "apples"))
	execute(t, url, "INSERT INTO goose_db_version (version_id, is_applied) VALUES (20240101120000, true)")
	wantState(t, open(t, url, Options{}), b)
	execute(t, url, "INSERT INTO goose_db_version (version_id, is_applied) VALUES (2, true)")
	if _, err := Open(background, url, Options{}); !errors.Is(err, additions.ErrNewerSchema) {
		t.Errorf("got %v, want %v", err, additions.ErrNewerSchema)
	}
}

func TestMissingSchema(t *testing.T) {
	t.Parallel()
	_, err := Open(background, pgtest.New(t)+"&search_path=missing", Options{})
	if err == nil || !strings.Contains(err.Error(), "CREATE SCHEMA") {
		t.Errorf("got %v", err)
	}
}
