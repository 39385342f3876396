package postgres

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"cartd/cart/checkout/internal/dialect"
	"cartd/migrations/additions"
)

// access describes the privileges that a process needs on the added tables. A table on which its role lacks one counts as
// missing, so that a role with grants on only an older release's tables keeps selling. The payment tables are the
// exception, because a sale must never ignore a reservation.
//
// A table also counts as missing if it is hidden: row security rejects all its rows, as it does if an addition could not copy
// the role's policy. Hidden payment tables do so only while they have never had a row.
type access struct {
	privileges []string
	missing    string // SQL expression that yields the ledger's dialect.Missing, or hiddenPayments
	denied     string // SQL expression that lists the tables that count as missing for lack of a privilege
	hidden     string // SQL expression that lists the hidden tables
}

// hiddenPayments replaces the set of missing tables if the role cannot see the payment attempts of another role.
const hiddenPayments dialect.Missing = -2

var errHiddenPayments = errors.New("row security hides the payment attempts of other roles; " +
	"give this role policies that pass all rows of cartd_ledger_payments and cartd_ledger_reservations")

// Only a role under row security pays for reading the policies.
var (
	reading        = newAccess("SELECT")
	writing        = newAccess("SELECT", "INSERT", "UPDATE", "DELETE")
	securedReading = reading.withRowSecurity()
	securedWriting = writing.withRowSecurity()
)

func newAccess(privileges ...string) *access {
	var denied []string
	missing := dialect.MissingSQL(func(table string) string {
		absent := fmt.Sprintf("to_regclass('%s') IS NULL", table)
		if isPaymentTable(table) {
			return absent
		}
		condition := lacksAny(table, privileges)
		denied = append(denied, nameIf(condition, table))
		return absent + " OR " + condition
	})
	return &access{privileges: privileges, missing: missing, denied: listOf(denied), hidden: "''"}
}

// withRowSecurity returns a copy of a that also finds hidden tables.
func (a access) withRowSecurity() *access {
	var hidden, overlooked []string
	missing := dialect.MissingSQL(func(table string) string {
		condition := rejectsAllRows(table, a.privileges)
		hidden = append(hidden, nameIf(condition, table))
		if isPaymentTable(table) {
			overlooked = append(overlooked, fmt.Sprintf("%s AND pg_relation_size(to_regclass('%s')) > 0", condition, table))
		}
		return condition
	})
	a.hidden = listOf(hidden)
	a.missing = fmt.Sprintf("CASE WHEN %s THEN %d ELSE %s | %s END", strings.Join(overlooked, " OR "), hiddenPayments, a.missing, missing)
	return &a
}

func nameIf(condition, table string) string {
	return fmt.Sprintf("CASE WHEN %s THEN '%s' END", condition, table)
}

func listOf(names []string) string { return "concat_ws(', ', " + strings.Join(names, ", ") + ")" }

func isPaymentTable(name string) bool {
	return slices.ContainsFunc(additions.Payments.Tables, func(t additions.Table) bool { return t.Name == name })
}

// lacksAny returns the SQL condition that the role lacks one of the privileges on a table. It is NULL if there is no such table.
func lacksAny(table string, privileges []string) string {
	conditions := make([]string, len(privileges))
	for i, privilege := range privileges {
		conditions[i] = fmt.Sprintf("NOT has_table_privilege(to_regclass('%s')::OID, '%s')", table, privilege)
	}
	return strings.Join(conditions, " OR ")
}

// rejectsAllRows returns the SQL condition that, for one of the commands, all of the role's permissive policies on a table are
// the constant FALSE, or one of its restrictive policies is.
func rejectsAllRows(table string, commands []string) string {
	return fmt.Sprintf(`(row_security_active(to_regclass('%[1]s')::OID) AND EXISTS (
		SELECT 1 FROM pg_policy,
			(VALUES ('SELECT', 'r'), ('INSERT', 'a'), ('UPDATE', 'w'), ('DELETE', 'd')) AS commands (command, code),
			LATERAL (SELECT (
				code <> 'a' AND pg_get_expr(polqual, polrelid) = 'false' OR
				code IN ('a', 'w') AND pg_get_expr(coalesce(polwithcheck, polqual), polrelid) = 'false') IS TRUE) AS policy (rejects)
		WHERE polrelid = to_regclass('%[1]s') AND command IN ('%[2]s') AND polcmd::TEXT IN (code, '*')
			AND EXISTS (SELECT 1 FROM unnest(polroles) AS grantee WHERE CASE grantee WHEN 0 THEN TRUE ELSE pg_has_role(grantee, 'USAGE') END)
		GROUP BY command
		HAVING bool_and(rejects) FILTER (WHERE polpermissive) OR bool_or(rejects) FILTER (WHERE NOT polpermissive)))`,
		table, strings.Join(commands, "', '"))
}

// selectSecured reports whether row security applies to the role on the table from which additions copy their policies.
const selectSecured = "SELECT row_security_active('cartd_ledger_checkouts')"

func (w *watched) access() *access {
	switch {
	case !w.opts.ReadOnly:
		return writingAccess(w.secured)
	case w.secured:
		return securedReading
	}
	return reading
}

func writingAccess(secured bool) *access {
	if secured {
		return securedWriting
	}
	return writing
}

// warnOfDenied logs the tables that the role may not use, unless it has just logged the same ones.
func (w *watched) warnOfDenied(tables, role string) {
	if tables != "" && tables != w.denied {
		grant := fmt.Sprintf("GRANT %s ON %s TO %s", strings.Join(w.access().privileges, ", "), tables, role)
		w.opts.Logger.Warn("this role may not use some of the ledger's tables; continuing as if they were missing; "+
			"run the statement as their owner", "statement", grant)
	}
	w.denied = tables
}

// warnOfHidden logs the hidden tables, unless it has just logged the same ones.
func (w *watched) warnOfHidden(tables, role string) {
	if tables != "" && tables != w.hidden {
		w.opts.Logger.Warn("row security hides some of the ledger's tables from this role; continuing as if they were missing; "+
			"as their owner, replace the role's policies that are FALSE with ones that pass all rows", "tables", tables, "role", role)
	}
	w.hidden = tables
}
