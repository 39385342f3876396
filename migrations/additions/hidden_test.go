package additions_test

import (
	"errors"
	"io/fs"
	"net/url"
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/migrations"
	"cartd/migrations/additions"
)

func TestNewSchemaHidesNoTables(t *testing.T) {
	t.Parallel()
	old, empty, shop := create(t, pgtest.New(t)), connect(t, pgtest.New(t)), connect(t, pgtest.New(t))
	shop.exec("CREATE TABLE carts (id SERIAL)")
	schemaOf := func(d database) string { return d.text("SELECT current_schema()::TEXT") }
	withPath := func(path ...database) string {
		u, err := url.Parse(old.url)
		old.check(err)
		var names []string
		for _, d := range path {
			names = append(names, schemaOf(d))
		}

		query := u.Query()
		query.Set("search_path", strings.Join(names, ","))
		u.RawQuery = query.Encode()
		return u.String()
	}

	hiding := connect(t, withPath(empty, shop, old))
	for versions, files := range map[string]func() (fs.FS, error){
		"goose_db_version":        func() (fs.FS, error) { return fs.Sub(migrations.Postgres, "postgres") },
		migrations.LedgerVersions: func() (fs.FS, error) { return fs.Sub(migrations.Ledger, "ledger/postgres") },
	} {
		schema, err := files()
		hiding.check(err)
		_, err = additions.MigrateNumbered(t.Context(), hiding.source, schema, versions)
		if !errors.Is(err, additions.ErrHiddenTables) || !additions.IsMisconfigured(err) {
			t.Fatalf("%s: got %v", versions, err)
		}
		if text := err.Error(); !strings.Contains(text, schemaOf(old)) || !strings.Contains(text, schemaOf(empty)) {
			t.Errorf("the error does not name both schemas: %v", err)
		}
	}
	empty.want("SELECT count(*)::TEXT FROM pg_tables WHERE schemaname = current_schema()", "0")

	create(t, withPath(old, empty))  // the remedy
	create(t, withPath(empty, shop)) // a move, or a separate shop
	create(t, withPath(empty, old))  // an installation that has both
}
