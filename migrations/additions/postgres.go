package additions

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"strings"
)

// Postgres is the [Engine] for PostgreSQL. Its connections must have no statement timeout, and must limit how long a
// transaction may be idle, so that a frozen process loses its locks.
var Postgres Engine = postgres{}

type postgres struct{}

func (postgres) selectState(s *Schema) string { return s.selectState }

// selectPostgresState builds the query of [Schema.SelectState]. It looks only in the PostgreSQL schema of the base
// tables, because the search path may also lead to another installation's.
func selectPostgresState(s *Schema) string {
	names := []string{s.model, s.lastIndex, s.versions}
	var altered []string
	for _, a := range s.Additions {
		names = slices.Concat(names, a.relations(), a.altered)
		altered = append(altered, a.altered...)
		for _, i := range a.Indexes {
			names = append(names, i.Name, i.Table)
		}
	}
	return `WITH model AS (SELECT relnamespace, relowner` + ofModel(s) + `),
		found AS (SELECT c.oid, c.relname::TEXT, c.relowner FROM pg_class c JOIN model USING (relnamespace)
			WHERE c.relname IN ('` + strings.Join(names, "', '") + `')
			AND NOT EXISTS (SELECT 1 FROM pg_index WHERE indexrelid = c.oid AND NOT indisvalid))
		SELECT coalesce(string_agg(fact, ','), '') FROM (
			SELECT relname AS fact FROM found
			UNION ALL SELECT relname || '.' || attname::TEXT FROM found JOIN pg_attribute ON attrelid = found.oid
				WHERE relname IN ('` + strings.Join(altered, "', '") + `')
			UNION ALL SELECT relname || '` + isForeign + `' FROM found WHERE NOT pg_has_role(relowner, 'USAGE')
			UNION ALL SELECT '` + isOwner + `' FROM model WHERE pg_has_role(relowner, 'USAGE')
			UNION ALL SELECT '` + mayHandOver + `' FROM model WHERE ` + canAlterOwner + `
			UNION ALL SELECT '` + mayCreate + `' FROM model WHERE has_schema_privilege(relnamespace, 'CREATE')) AS facts`
}

// canAlterOwner is the condition under which PostgreSQL lets the role give a new object to relowner. Since version 16, not
// every member of a role may act as that role.
const canAlterOwner = `CASE
	WHEN pg_get_userbyid(relowner) = current_user THEN TRUE
	WHEN (SELECT rolsuper FROM pg_roles WHERE rolname = current_user) THEN TRUE
	ELSE has_schema_privilege(relowner, relnamespace, 'CREATE') AND pg_has_role(relowner,
		CASE WHEN current_setting('server_version_num')::INTEGER >= 160000 THEN 'SET' ELSE 'MEMBER' END) END`

const (
	// waitBriefly applies to the locks that writers would queue behind.
	waitBriefly = "SET LOCAL lock_timeout = '100ms';"
	// waitPatiently outlasts autovacuum, which releases its lock after 1 s.
	waitPatiently = "SET LOCAL lock_timeout = '3s';"
)

// lockTables returns statements that lock tables without blocking their writers. A concurrent index build holds the same
// lock, so an index that is still invalid afterward has been abandoned.
func lockTables(tables []string, mode Mode) string {
	if len(tables) == 0 {
		return ""
	}
	wait := waitPatiently
	if mode == Quick {
		wait = waitBriefly
	}
	return wait + "LOCK TABLE " + strings.Join(tables, ", ") + " IN SHARE UPDATE EXCLUSIVE MODE;"
}

// lock takes the mutex last, so that its holder never waits long. It also limits the search path to the PostgreSQL schema
// of the base tables.
func (postgres) lock(ctx context.Context, tx *sql.Tx, s *Schema, tables []string, mode Mode) error {
	lockMutex := waitPatiently + "SELECT 1 FROM " + s.mutex + " FOR NO KEY UPDATE;"
	limitPath := "SELECT set_config('search_path', relnamespace::REGNAMESPACE::TEXT, TRUE)" + ofModel(s)
	_, err := tx.ExecContext(ctx, lockTables(tables, mode)+lockMutex+waitBriefly+limitPath)
	return err
}

// ofModel returns the clauses that select the catalog's row for the model table.
func ofModel(s *Schema) string { return " FROM pg_class WHERE oid = to_regclass('" + s.model + "')" }

// adapt adds the owner and the privileges, which must commit with the new tables because nodes use those as soon as they exist.
func (postgres) adapt(ctx context.Context, db *sql.DB, st State, a Addition) (script, error) {
	s := st.schema
	statements := strings.Join(a.statements, ";\n")
	created := slices.DeleteFunc(a.relations(), st.has)
	if len(created) == 0 {
		return script{create: statements}, nil
	}
	const selectModel = `SELECT relnamespace::REGNAMESPACE::TEXT, quote_ident(pg_get_userbyid(relowner)),
		pg_get_userbyid(relowner) = current_user`
	var schema, owner string
	var runsAsOwner bool
	if err := db.QueryRowContext(ctx, selectModel+ofModel(s)).Scan(&schema, &owner, &runsAsOwner); err != nil {
		return script{}, err
	}
	access, err := accessLike(ctx, db, s, created)
	if err != nil {
		return script{}, err
	}
	result := script{create: strings.ReplaceAll(statements, "@schema", schema), access: access}
	if !runsAsOwner && st.has(mayHandOver) {
		result.handOver = handOver(st, owner, created, a.functions)
	}
	return result, nil
}

// handOver returns statements that give tables, views and functions to owner. Grants must follow them, because the previous
// owner's privileges pass to the new one.
func handOver(st State, owner string, relations, functions []string) string {
	var statements []string
	for _, name := range relations {
		statements = append(statements, "ALTER TABLE "+name+" OWNER TO "+owner)
	}
	for _, name := range functions {
		statements = append(statements, "ALTER FUNCTION "+name+" OWNER TO "+owner)
	}
	if st.lacks(isOwner) { // a member that does not inherit the owner's right to grant
		statements = append(statements, "SET LOCAL ROLE "+owner)
	}
	return strings.Join(statements, ";")
}

// isSubscriber reports whether a logical subscription fills the model table.
func (postgres) isSubscriber(ctx context.Context, db *sql.DB, s *Schema) (subscribed bool, _ error) {
	query := "SELECT EXISTS (SELECT 1 FROM pg_subscription_rel WHERE srrelid = to_regclass('" + s.model + "'))"
	err := db.QueryRowContext(ctx, query).Scan(&subscribed)
	if isUnsupported(err) || sqlState(err) == insufficientPrivilege {
		return false, nil
	}
	return subscribed, err
}

func (postgres) indexLarge(i Index) string { return i.create("CONCURRENTLY") }

// PostgreSQL error codes (SQLSTATE).
const (
	featureNotSupported   = "0A000"
	serializationFailure  = "40001"
	deadlockDetected      = "40P01"
	insufficientPrivilege = "42501"
	undefinedColumn       = "42703"
	undefinedFunction     = "42883"
	undefinedTable        = "42P01"
	duplicateTable        = "42P07"
	lockNotAvailable      = "55P03"
	queryCanceled         = "57014"
)

func sqlState(err error) string {
	var coded interface{ SQLState() string }
	if errors.As(err, &coded) {
		return coded.SQLState()
	}
	return ""
}

// isUnsupported reports whether a query of the system catalog failed because the server is only compatible with PostgreSQL.
func isUnsupported(err error) bool {
	return slices.Contains([]string{featureNotSupported, undefinedColumn, undefinedFunction, undefinedTable}, sqlState(err))
}

// IsContention reports whether an addition failed because another session holds a lock or has created the same index.
func IsContention(err error) bool {
	return slices.Contains([]string{serializationFailure, deadlockDetected, duplicateTable, lockNotAvailable}, sqlState(err))
}
