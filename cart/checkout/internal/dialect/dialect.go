// Package dialect translates the ledger's statements for one kind of database, and for a ledger in which some of the
// added tables are missing.
package dialect

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"cartd/migrations/additions"
)

// Syntax describes the SQL of one kind of database.
type Syntax struct {
	Parameter func(position int, value any) string // returns the placeholder for a 1-based position; may depend on the value's type
	In, From  string                               // format strings that replace "IN @name" and "FROM @name"
	RowLocks  bool                                 // the database supports FOR UPDATE

	// These templates implement [IndexExists], [MayBeLike] and [Decimal], whose arguments are $1 and $2.
	IndexExists, Like, Decimal string

	// Reject implements [RejectIf]. It is the beginning of a statement that fails if the WHERE clause after it holds.
	Reject string
}

// IndexExists returns an SQL condition that is true if an index is known to be usable.
func IndexExists(name string) string { return "INDEX_EXISTS(" + name + ")" }

// MayBeLike returns an SQL condition that is true if a column of bytes matches a lowercase ASCII pattern of LIKE, ignoring
// case.
func MayBeLike(column, pattern string) string { return "MAY_BE_LIKE(" + column + ", " + pattern + ")" }

// Decimal returns an SQL expression for the number that a column of bytes has as ASCII digits at an offset.
func Decimal(column string, offset, digits int) string {
	return fmt.Sprintf("DECIMAL_OF(substr(%s, %d, %d))", column, offset+1, digits)
}

// RejectIf returns a statement that fails its transaction if an SQL condition is true. The driver reports that like a violated
// unique constraint. On a database with row locks, the statement neither writes nor locks a row.
func RejectIf(condition string) string { return reject + " WHERE " + condition }

const reject = "REJECT_REQUEST"

// Cache holds the translations for one [Syntax]. The zero value is ready, and it is safe for concurrent use.
type Cache struct{ known sync.Map }

type source struct {
	sql     string
	missing Missing
}

type translation struct {
	sql   string
	names []string
}

// Translate returns a statement with named parameters in the given syntax, with positional arguments. The result has the
// effect that the statement would have if the missing tables were empty and stayed so.
func (c *Cache) Translate(syntax Syntax, missing Missing, sql string, named map[string]any) (string, []any) {
	key := source{sql, missing}
	known, _ := c.known.Load(key)
	t, ok := known.(translation)
	if !ok {
		t = syntax.translate(missing.rewrite(sql), named)
		c.known.Store(key, t)
	}
	args := make([]any, len(t.names))
	for i, name := range t.names {
		args[i] = named[name]
	}
	return t.sql, args
}

var (
	parameter   = regexp.MustCompile(`(IN |FROM )?@\w+`)
	indexExists = regexp.MustCompile(`INDEX_EXISTS\((\w+)\)`)
	mayBeLike   = regexp.MustCompile(`MAY_BE_LIKE\((\w+), (@\w+)\)`)
	decimal     = regexp.MustCompile(`DECIMAL_OF\((.+?\))\)`)
	rowLock     = regexp.MustCompile(`FOR UPDATE( SKIP LOCKED)?`)
)

func (s Syntax) translate(sql string, named map[string]any) (t translation) {
	sql = indexExists.ReplaceAllString(sql, s.IndexExists)
	sql = mayBeLike.ReplaceAllString(sql, s.Like)
	sql = decimal.ReplaceAllString(sql, s.Decimal)
	sql = strings.Replace(sql, reject, s.Reject, 1)
	formats := map[string]string{"": "%s", "IN ": s.In, "FROM ": s.From}
	t.sql = parameter.ReplaceAllStringFunc(sql, func(match string) string {
		keyword, name, _ := strings.Cut(match, "@")
		if !slices.Contains(t.names, name) {
			t.names = append(t.names, name)
		}
		return fmt.Sprintf(formats[keyword], s.Parameter(slices.Index(t.names, name)+1, named[name]))
	})
	if !s.RowLocks {
		t.sql = rowLock.ReplaceAllString(t.sql, "")
	}
	return t
}

// Missing is the set of the ledger's additions whose tables are missing, with one bit for each version. The tables of one
// addition are consistent only with each other, so all of them count as missing if one is.
type Missing int64

func bitOf(a additions.Addition) Missing { return 1 << a.Version }

// Includes reports whether the tables of a are missing.
func (m Missing) Includes(a additions.Addition) bool { return m&bitOf(a) != 0 }

// HasPayments reports whether the ledger can store payment attempts.
func (m Missing) HasPayments() bool { return !m.Includes(additions.Payments) }

// MissingSQL returns an SQL expression that yields a ledger's [Missing]. absent returns the condition under which a table
// counts as missing.
func MissingSQL(absent func(table string) string) string {
	var terms []string
	for _, a := range additions.Ledger.Additions {
		var conditions []string
		for _, table := range a.Tables {
			conditions = append(conditions, absent(table.Name))
		}
		if len(conditions) > 0 {
			terms = append(terms, fmt.Sprintf("CASE WHEN %s THEN %d ELSE 0 END", strings.Join(conditions, " OR "), bitOf(a)))
		}
	}
	return "CAST(" + strings.Join(terms, " + ") + " AS BIGINT)"
}

// Exists returns an SQL condition that is true unless the added table counts as missing. Only [Cache.Translate] understands it.
func Exists(table string) string { return "TABLE_EXISTS(" + table + ")" }

// rewrite skips a statement that changes a missing table, and makes the missing tables read as empty in any other.
// Statements must read an added table as "FROM name", without an alias or JOIN.
func (m Missing) rewrite(sql string) string {
	for _, a := range additions.Ledger.Additions {
		present := m&bitOf(a) == 0
		for _, table := range a.Tables {
			sql = strings.ReplaceAll(sql, Exists(table.Name), strconv.FormatBool(present))
			if present {
				continue
			}
			change := regexp.MustCompile(`(INTO|UPDATE|DELETE\s+FROM)\s+` + table.Name + `\b`)
			if change.MatchString(sql) {
				return "SELECT 1 WHERE FALSE"
			}
			read := regexp.MustCompile(`FROM\s+` + table.Name + `\b`)
			sql = read.ReplaceAllLiteralString(sql, "FROM "+emptyTable(table))
		}
	}
	return sql
}

// emptyTable returns a subquery without rows that has the name and the columns of table.
func emptyTable(table additions.Table) string {
	columns := make([]string, len(table.Columns))
	for i, c := range table.Columns {
		columns[i] = "CAST(NULL AS " + c.Type + ") AS " + c.Name
	}
	return "(SELECT " + strings.Join(columns, ", ") + " WHERE FALSE) AS " + table.Name
}
