package additions

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"cartd/internal/base/pg"
)

// ErrForeignTables means that another application has a table whose name the cart store needs.
var ErrForeignTables = errors.New("another application uses this schema")

// UseOwnSchema is the remedy for a schema that cartd cannot share.
const UseOwnSchema = "give cartd a separate schema: run CREATE SCHEMA cartd AUTHORIZATION <cartd's user>, and add options=-csearch_path%3Dcartd to the URL's parameters"

// maxVersion is the highest version that a migration's five digits allow. By default goose numbers migrations by their
// time, so a higher version belongs to another application.
const maxVersion = 99_999

// hasStoreColumns is true if the table t of pg_class is one of the cart store's.
const hasStoreColumns = "(SELECT count(*) FROM pg_attribute WHERE attrelid = t.oid AND attname IN ('checksum', 'revision', 'delta')) >= 2"

// selectNamesakes yields each table of the current schema that has a name which the store uses, and whether it has the
// store's columns. Other schemas do not matter, because the store creates its tables in the current one.
const selectNamesakes = `SELECT t.relname::TEXT, ` + hasStoreColumns + `
	FROM pg_class t JOIN pg_namespace n ON n.oid = t.relnamespace
	WHERE n.nspname = current_schema() AND t.relname IN ('carts', 'fragments', 'goose_db_version', 'goose_lock')`

func readNamesakes(ctx context.Context, db *sql.DB) (hasColumns map[string]bool, err error) {
	rows, err := db.QueryContext(ctx, selectNamesakes)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	hasColumns = make(map[string]bool)
	for rows.Next() {
		var name string
		var has bool
		if err := rows.Scan(&name, &has); err != nil {
			return nil, err
		}
		hasColumns[name] = has
	}
	return hasColumns, rows.Err()
}

// checkSchemaIsOurs returns an error that wraps ErrForeignTables if another application has a table whose name the store
// needs. It changes nothing, so that the other application's migrations stay intact.
func checkSchemaIsOurs(ctx context.Context, db *sql.DB) error {
	foreign := func(table string) error {
		return fmt.Errorf("%w: its table %s is not cartd's; %s", ErrForeignTables, table, UseOwnSchema)
	}
	tables, err := readNamesakes(ctx, db)
	if err != nil {
		return err
	}
	for _, name := range []string{"carts", "fragments"} {
		if ours, exists := tables[name]; exists && !ours {
			return foreign(name)
		}
	}
	if _, exists := tables["goose_db_version"]; !exists || tables["carts"] || tables["fragments"] {
		return nil
	}
	var version int64
	err = db.QueryRowContext(ctx, "SELECT coalesce(max(version_id), 0) FROM goose_db_version").Scan(&version)
	if pg.IsPermissionDenied(err) {
		return foreign("goose_db_version")
	} else if err != nil || version == 0 {
		return err
	}
	tables, err = readNamesakes(ctx, db)
	if err != nil || tables["carts"] { // another node may just have migrated
		return err
	}
	// Version 1 with the lock table, which goose does not use by default, is what remains if the store's tables are dropped.
	if _, hasLock := tables["goose_lock"]; version == 1 && hasLock {
		return nil
	}
	return foreign("goose_db_version")
}

// ownVersion returns the store's schema version from a version table that another application has since added to.
func ownVersion(ctx context.Context, db *sql.DB) (version int64, err error) {
	const selectVersion = "SELECT coalesce(max(version_id), 0) FROM goose_db_version WHERE version_id <= $1"
	err = db.QueryRowContext(ctx, selectVersion, maxVersion).Scan(&version)
	return version, err
}

// checkSchemaExists returns an error if no schema in the search path can be used.
func checkSchemaExists(ctx context.Context, db *sql.DB) error {
	var exists bool
	if err := db.QueryRowContext(ctx, "SELECT current_schema() IS NOT NULL").Scan(&exists); err != nil || exists {
		return err
	}
	return errors.New("no schema in search_path exists that this user may use; grant USAGE on it, or " + UseOwnSchema)
}

// explainPrivilege adds a remedy to a migration's error if the schema or its tables belong to another user.
func explainPrivilege(err error) error {
	if pg.IsPermissionDenied(err) {
		return fmt.Errorf("%w; run cartd migrate as the owner and grant the privileges, or %s", err, UseOwnSchema)
	}
	return err
}
