package postgres

import (
	"fmt"
	"slices"
	"strings"

	"cartd/cart/checkout/internal/dialect"
	"cartd/internal/additions"
)

// access describes the privileges that a process needs on the added tables. A table on which its role lacks one counts as
// missing, so that a role with grants on only an older release's tables keeps selling. The payment tables are the
// exception, because a sale must never ignore a reservation.
type access struct {
	privileges []string
	missing    string // SQL expression that yields the ledger's dialect.Missing
	denied     string // SQL expression that lists the tables that exist but count as missing
}

var (
	reading = newAccess("SELECT")
	writing = newAccess("SELECT", "INSERT", "UPDATE", "DELETE")
)

func newAccess(privileges ...string) access {
	var denied []string
	missing := dialect.MissingSQL(func(table string) string {
		absent := fmt.Sprintf("to_regclass('%s') IS NULL", table)
		if isPaymentTable(table) {
			return absent
		}
		condition := lacksAny(table, privileges)
		denied = append(denied, fmt.Sprintf("CASE WHEN %s THEN '%s' END", condition, table))
		return absent + " OR " + condition
	})
	return access{privileges: privileges, missing: missing, denied: "concat_ws(', ', " + strings.Join(denied, ", ") + ")"}
}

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

func (w *watched) access() access {
	if w.opts.ReadOnly {
		return reading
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
