package additions

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// ErrHiddenTables means that new tables in the current schema would hide existing ones, and so open an empty shop.
var ErrHiddenTables = errors.New("new tables would hide the existing ones")

// selectFirstHome yields the current schema, and the first schema in the search path that has cartd's table $1. The columns tell
// that table from a shop's own table of carts.
const selectFirstHome = `SELECT current_schema()::TEXT, n.nspname::TEXT
	FROM pg_class t JOIN pg_namespace n ON n.oid = t.relnamespace
	WHERE t.relname::TEXT = $1 AND t.relkind IN ('r', 'p') AND n.nspname = ANY(current_schemas(FALSE))
		AND (t.relname <> 'carts' OR ` + hasStoreColumns + `)
	ORDER BY array_position(current_schemas(FALSE), n.nspname) LIMIT 1`

// CheckNotHidden returns an error that wraps [ErrHiddenTables] if the tables of s exist further along the search path, but not
// in the current schema. That happens if a schema with the user's name is created after the first start. It changes nothing.
func (s *Schema) CheckNotHidden(ctx context.Context, db *sql.DB) error {
	var current, home string
	err := db.QueryRowContext(ctx, selectFirstHome, s.model).Scan(&current, &home)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	if err != nil || home == current {
		return err
	}

	return fmt.Errorf("%[1]w: cartd's tables are in the schema %[2]q, but the search path begins with %[3]q; "+
		"to keep using them, put %[2]q first in search_path, or drop %[3]q if it is empty; "+
		`to move them, see "Moving the tables to a schema" in docs/reference/database.md; `+
		"for a separate shop, remove %[2]q from search_path", ErrHiddenTables, home, current)
}
