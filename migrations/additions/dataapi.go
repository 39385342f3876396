package additions

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"slices"
	"strings"
)

// visitorRoles are the roles as which the data APIs of Supabase, Neon and PostgREST serve requests from the internet. They
// include the role of logged-in users, because anyone can sign up.
const visitorRoles = "'anon', 'anonymous', 'web_anon', 'authenticated'"

// selectVisitors yields the roles of a data API that can use one of the tables.
const selectVisitors = `SELECT coalesce(string_agg(DISTINCT rolname::TEXT, ', '), '') FROM unguarded, visitors
	WHERE visitors.oid <> relowner AND has_schema_privilege(visitors.oid, relnamespace, 'USAGE')
		AND has_table_privilege(visitors.oid, unguarded.oid, 'SELECT, INSERT, UPDATE, DELETE')`

// selectLastingVisitors yields those of them that selectClosing would not stop: the current role does not own the table, or the
// visitor inherits a privilege from a role that is no visitor.
const selectLastingVisitors = selectVisitors + ` AND (NOT pg_has_role(relowner, 'USAGE') OR EXISTS (
	SELECT 1 FROM (
		SELECT grantee FROM aclexplode(relacl) WHERE grantee <> 0 AND privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE')
		UNION VALUES (relowner), (to_regrole('pg_read_all_data')::OID), (to_regrole('pg_write_all_data')::OID)
	) AS holders
	WHERE grantee NOT IN (SELECT oid FROM visitors) AND pg_has_role(visitors.oid, grantee, 'USAGE')))`

// selectClosing yields the statements that take the tables from the visitors, as far as the current role may. The nodes' role
// may have its privileges only by inheritance. So those of PUBLIC pass to the other roles, and those of a visitor to its members
// that can log in. Its other members may be further roles of the API.
const selectClosing = `SELECT coalesce(string_agg(statement, ';' ORDER BY name, statement), '') FROM (
	SELECT DISTINCT name, statement FROM unguarded, aclexplode(relacl), LATERAL (
		SELECT 'REVOKE ALL ON ' || name || ' FROM ' || ` + granteeName + ` || ' CASCADE'
			WHERE grantee = 0 OR grantee IN (SELECT oid FROM visitors)
		UNION ALL SELECT 'GRANT ' || privilege_type || ' ON ' || name || ' TO ' || quote_ident(rolname) FROM pg_roles AS other
			WHERE NOT rolsuper AND rolname !~ '^pg_' AND CASE WHEN grantee = 0 THEN TRUE
				ELSE grantee IN (SELECT oid FROM visitors) AND rolcanlogin AND pg_has_role(other.oid, grantee, 'USAGE') END
			AND NOT EXISTS (SELECT 1 FROM visitors WHERE pg_has_role(visitors.oid, other.oid, 'USAGE'))
	) AS statements (statement)
	WHERE grantor = relowner AND grantee <> relowner AND pg_has_role(relowner, 'USAGE')) AS owned`

// closeAttempts allows for other processes that close the same tables, because concurrent changes of privileges fail.
const closeAttempts = 3

// CloseToDataAPI revokes the privileges that the roles of a data API have on the tables and views of s in PostgreSQL. Later
// additions copy the result. It leaves alone tables with row security, whose policies are the shop's choice.
//
// If the tables stay open, it logs an error and returns the roles in openTo. It does not fail, because stopping the node would not
// close them. If they are not open, it neither writes nor locks.
func (s *Schema) CloseToDataAPI(ctx context.Context, db *sql.DB, log *slog.Logger) (openTo string, _ error) {
	with := s.withUnguarded()
	var closing string // the roles of the latest attempt
	var failure error
	for attempt := 0; ; attempt++ {
		var roles string
		err := db.QueryRowContext(ctx, with+selectVisitors).Scan(&roles)
		switch {
		case isUnsupported(err):
			return "", nil
		case err != nil:
			return "", fmt.Errorf("read the privileges of the tables: %w", err)
		case roles == "":
			if closing != "" {
				log.Info("revoked the privileges of a data API's roles on cartd's tables", "roles", closing)
			}
			return "", nil
		case attempt == closeAttempts:
			log.Error("a data API can use cartd's tables, which exposes shoppers' data; run cartd migrate as their owner, "+
				"and revoke any privileges that these roles inherit", "roles", roles, "error", failure)
			return roles, nil
		}

		closing = roles
		failure = transact(ctx, db, func(tx *sql.Tx) error {
			if _, err := tx.ExecContext(ctx, waitPatiently); err != nil {
				return err
			}
			return Access{with + selectClosing}.Set(ctx, tx)
		})
	}
}

// OpenToDataAPI returns the roles of a data API that can use the tables and views of s in PostgreSQL, and those of them that
// [Schema.CloseToDataAPI] could not stop as the current role. Each list is separated by commas. It changes nothing.
func (s *Schema) OpenToDataAPI(ctx context.Context, db *sql.DB) (roles, lasting string, _ error) {
	query := s.withUnguarded() + "SELECT (" + selectVisitors + "), (" + selectLastingVisitors + ")"
	if err := db.QueryRowContext(ctx, query).Scan(&roles, &lasting); err != nil && !isUnsupported(err) {
		return "", "", fmt.Errorf("read the privileges of the tables: %w", err)
	}
	return roles, lasting, nil
}

// withUnguarded returns the WITH clause of the queries above. Views read their rows as the caller, so they count as guarded
// if the model table is. It does not read pg_roles, which a server may hide from its users.
func (s *Schema) withUnguarded() string {
	names := slices.Concat(s.base, []string{s.versions, migrationLock})
	for _, a := range s.Additions {
		names = append(names, a.relations()...)
	}

	return `WITH model AS (SELECT relnamespace, relrowsecurity AS guarded` + ofModel(s) + `),
		visitors AS (SELECT to_regrole(rolname)::OID AS oid, rolname FROM unnest(ARRAY[` + visitorRoles + `]) AS rolname
			WHERE to_regrole(rolname) IS NOT NULL),
		unguarded AS (SELECT oid, oid::REGCLASS::TEXT AS name, relnamespace, relowner, relacl
			FROM pg_class JOIN model USING (relnamespace)
			WHERE relname IN ('` + strings.Join(names, "', '") + `') AND NOT CASE relkind WHEN 'v' THEN guarded ELSE relrowsecurity END) `
}

// migrationLock is the table by which the numbered migrations of both schemas take turns.
const migrationLock = "goose_lock"
