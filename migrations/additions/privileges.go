package additions

import (
	"context"
	"database/sql"
	"strings"
)

// Access holds queries that yield the statements that set the privileges and the row security of new tables and views.
// Each query must run after the statements of the previous one.
type Access []string

// accessLike returns the access that makes new tables and views as open as the model table, and no more. Queries that the
// server does not support are left out, because an error would abort the transaction.
func accessLike(ctx context.Context, db *sql.DB, s *Schema, created []string) (supported Access, _ error) {
	relations := `WITH model AS (SELECT oid, relname, relowner, relacl, relrowsecurity, relforcerowsecurity` + ofModel(s) + `),
		created AS (SELECT oid, oid::REGCLASS::TEXT AS name, relkind, relowner, relacl FROM pg_class
			WHERE relnamespace = (SELECT relnamespace` + ofModel(s) + `) AND relname IN ('` + strings.Join(created, "', '") + `'))`
	for _, statements := range []string{selectRevokes, selectGrants, selectRowSecurity} {
		query := relations + " SELECT coalesce(string_agg(statement, ';'), '') FROM (" + statements + ") AS statements (statement)"
		err := db.QueryRowContext(ctx, query).Scan(new(string))
		if isUnsupported(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		supported = append(supported, query)
	}
	return supported, nil
}

const granteeName = "CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::REGROLE::TEXT END"

// selectRevokes undoes the database's default privileges.
const selectRevokes = `SELECT DISTINCT 'REVOKE ALL ON ' || name || ' FROM ' || ` + granteeName + `
	FROM created, aclexplode(created.relacl) WHERE grantee <> relowner`

const selectGrants = `SELECT 'GRANT ' || privilege_type || ' ON ' || name || ' TO ' || ` + granteeName + `
	FROM created, model, aclexplode(coalesce(model.relacl, acldefault('r', model.relowner)))`

// selectRowSecurity copies the model's row security and its policies, except those that an event trigger has already made.
// A table that belongs to another role than the model stays usable by both owners. Row security is not forced on the owner if
// a policy cannot be copied, because the owner may depend on that policy. Views need no row security, because they read their
// rows as the caller.
var selectRowSecurity = `SELECT statement FROM created, model, LATERAL (
		SELECT relforcerowsecurity AND NOT EXISTS (SELECT 1 FROM pg_policy
			WHERE polrelid = model.oid AND (` + namesColumn("polqual") + ` OR ` + namesColumn("polwithcheck") + `))
	) AS owner (forced), LATERAL (
		SELECT 'ALTER TABLE ' || name || ' ENABLE ROW LEVEL SECURITY' WHERE relrowsecurity
		UNION ALL SELECT 'ALTER TABLE ' || name || ' FORCE ROW LEVEL SECURITY'
			WHERE forced AND created.relowner = model.relowner
		UNION ALL SELECT 'CREATE POLICY owner_of_' || model.relname || ' ON ' || name
				|| ' TO ' || model.relowner::REGROLE::TEXT || ' USING (TRUE)'
			WHERE relrowsecurity AND NOT forced AND created.relowner <> model.relowner
		UNION ALL SELECT 'CREATE POLICY ' || quote_ident(polname) || ' ON ' || name
				|| CASE WHEN polpermissive THEN '' ELSE ' AS RESTRICTIVE' END
				|| ' FOR ' || CASE polcmd WHEN 'r' THEN 'SELECT' WHEN 'a' THEN 'INSERT' WHEN 'w' THEN 'UPDATE' WHEN 'd' THEN 'DELETE' ELSE 'ALL' END
				|| ' TO ' || (SELECT string_agg(` + granteeName + `, ', ') FROM unnest(polroles) AS grantee)
				|| ` + policyClause("USING", "polqual") + ` || ` + policyClause("WITH CHECK", "polwithcheck") + `
			FROM pg_policy WHERE polrelid = model.oid AND polname NOT IN (SELECT polname FROM pg_policy WHERE polrelid = created.oid)
	) AS statements (statement) WHERE relkind = 'r'`

// policyClause returns the SQL that yields a clause of CREATE POLICY from a column of pg_policy, or "" if that is NULL.
// A condition on columns becomes FALSE, because the new table has other columns, or ones that mean something else.
func policyClause(keyword, column string) string {
	condition := "CASE WHEN " + namesColumn(column) + " THEN 'FALSE' ELSE pg_get_expr(" + column + ", polrelid) END"
	return "coalesce(' " + keyword + " (' || " + condition + " || ')', '')"
}

// namesColumn returns the SQL condition that an expression in pg_policy names a column.
func namesColumn(expression string) string { return "strpos(" + expression + "::TEXT, '{VAR ') > 0" }

// finish sets the owner and the privileges of the new objects. It ends the transaction's work, because it may change the role.
func (s script) finish(ctx context.Context, tx *sql.Tx) error {
	if err := execUnlessEmpty(ctx, tx, s.handOver); err != nil {
		return err
	}
	return s.access.Set(ctx, tx)
}

// Set applies a in the transaction that has created the tables.
func (a Access) Set(ctx context.Context, tx executor) error {
	for _, query := range a {
		var statements string
		if err := tx.QueryRowContext(ctx, query).Scan(&statements); err != nil {
			return err
		}
		if err := execUnlessEmpty(ctx, tx, statements); err != nil {
			return err
		}
	}
	return nil
}

// executor is a transaction.
type executor interface {
	querier
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

func execUnlessEmpty(ctx context.Context, tx executor, statements string) error {
	if statements == "" {
		return nil
	}
	_, err := tx.ExecContext(ctx, statements)
	return err
}
