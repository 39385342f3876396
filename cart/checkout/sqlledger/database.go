package sqlledger

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartd/cart/checkout"
)

// Database is the driver through which a [Ledger] accesses SQLite or PostgreSQL.
type Database interface {
	// Run runs the statements as one transaction and sets their Rows. A read-only transaction sees one consistent
	// snapshot. The error wraps ErrDuplicate if a unique constraint was violated.
	Run(ctx context.Context, t Transaction) error
	// RunConfirmed is like Run, but succeeds only if everything that t has read is durable. On some servers, a commit becomes
	// visible before that. Run already guarantees it for a transaction that writes or locks a row.
	RunConfirmed(ctx context.Context, t Transaction) error
	// ID returns the ledger's id without a round trip, or an error if the ledger is currently unusable.
	ID() (string, error)
	Close() error
}

var (
	// ErrDuplicate means that a transaction was rolled back because it violated a unique constraint, or one of its
	// statements has rejected the request.
	ErrDuplicate = errors.New("duplicate key")
	// ErrNone means that the database, directory or file contains no ledger.
	ErrNone = errors.New("no ledger found")
)

// Args holds the named parameters of a statement. Each value is an int64, a bool, a string, a []byte (nil is NULL), or
// a list of type [][]byte. PostgreSQL also accepts a time.Time.
type Args map[string]any

// Statement is SQL with named parameters of the form @name. A list parameter is used as "IN @name", or as "FROM @name",
// which yields one column named value.
type Statement struct {
	SQL  string
	Args Args
	Rows [][]any // the result, set by Database.Run
}

// Transaction is a sequence of statements that run atomically.
type Transaction []*Statement

// add appends statements, and returns the last one.
func (t *Transaction) add(args Args, statements ...string) (last *Statement) {
	for _, sql := range statements {
		last = &Statement{SQL: sql, Args: args}
		*t = append(*t, last)
	}
	return last
}

// Clone returns a copy that shares no statements, argument maps or results with t.
func (t Transaction) Clone() Transaction {
	c := make(Transaction, len(t))
	for i, s := range t {
		c[i] = &Statement{SQL: s.SQL, Args: maps.Clone(s.Args)}
	}
	return c
}

// ReadOnly reports whether no statement writes.
func (t Transaction) ReadOnly() bool {
	return !slices.ContainsFunc(t, func(s *Statement) bool { return !strings.HasPrefix(s.SQL, "SELECT") })
}

// StoresPayments reports whether t fails in a ledger without the tables for payment attempts.
func (t Transaction) StoresPayments() bool {
	return slices.ContainsFunc(t, func(s *Statement) bool { return strings.HasPrefix(s.SQL, insertPayment) })
}

// pageSize is the number of rows per transaction in a long-running job.
const pageSize = 100

// table describes a table or subquery that can be scanned in key order.
type table struct {
	from    string
	key     []string
	columns string // must begin with the key columns
	size    string // SQL expression for the bytes of a row; empty if all rows are small
}

var outboxTable = table{from: "cartd_ledger_outbox", key: []string{"subject", "type"}}

func (t table) with(columns string) table {
	t.columns = columns
	return t
}

// sized returns t for rows that may be large. size is an SQL expression for their bytes.
func (t table) sized(size string) table {
	t.size = size
	return t
}

// scan reads a whole table in key order, and calls visit for each page.
func (l *Ledger) scan(ctx context.Context, t table, visit func(page [][]any) error) error {
	key, after, args := strings.Join(t.key, ", "), "TRUE", Args{}
	for {
		remaining := fmt.Sprintf("FROM %s WHERE %s ORDER BY %s", t.from, after, key)
		limit, err := l.rowsInPage(ctx, args, t.size, remaining)
		if err != nil {
			return err
		}

		page, err := l.run(ctx, args, fmt.Sprintf("SELECT %s %s LIMIT %d", t.columns, remaining, limit))
		if len(page) == 0 {
			return err
		}
		if err := visit(page); err != nil {
			return err
		}
		after = fmt.Sprintf("(%s) > (@%s)", key, strings.Join(t.key, ", @"))
		for i, name := range t.key {
			args[name] = page[len(page)-1][i]
		}
	}
}

// rowsInPage returns how many of the rows that the clauses select fit into a page. Both databases know the length of a value
// without reading it.
func (l *Ledger) rowsInPage(ctx context.Context, args Args, size, clauses string) (int, error) {
	if size == "" {
		return pageSize, nil
	}

	sizes, err := l.run(ctx, args, fmt.Sprintf("SELECT CAST(%s AS BIGINT) %s LIMIT %d", size, clauses, pageSize))
	var total int64
	for i, r := range sizes {
		total += as[int64](r[0])
		if total >= checkout.PageBytes {
			return i + 1, nil
		}
	}
	return pageSize, err
}
