package sqlledger

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Database is what differs between the homes of a ledger.
type Database interface {
	// Run runs statements as one transaction, and sets their Rows. Where all of them only read, they see one moment.
	// Its error wraps ErrDuplicate where a unique key refused a row.
	Run(ctx context.Context, t Transaction) error
	// ID returns the id of the ledger without a round trip, or why it cannot be used at present.
	ID() (string, error)
	Close() error
}

// Confirmer is a Database in which a commit can be read before it is durable.
type Confirmer interface {
	// RunConfirmed is like Run, but succeeds only if everything that t has read is durable. Run already guarantees that for a
	// transaction that writes or locks a row.
	RunConfirmed(ctx context.Context, t Transaction) error
}

var (
	// ErrDuplicate says that a transaction was rolled back for a unique key.
	ErrDuplicate = errors.New("duplicate key")
	// ErrNone says that there is no ledger to read from.
	ErrNone = errors.New("no ledger found")
)

// Args are the parameters of statements by name, each an int64, a bool, a string, a []byte (nil is NULL) or a list, [][]byte.
// PostgreSQL also takes a time.Time.
type Args map[string]any

// Statement is SQL with parameters, @name. A list stands in "IN @name", or in "FROM @name", where its column is called value.
type Statement struct {
	SQL  string
	Args Args
	Rows [][]any // the result
}

// Transaction is statements in their order.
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

// Dialect spells statements for one kind of database.
type Dialect struct {
	Parameter func(position int, value any) string // from 1; it may go by the type of the value
	In, From  string                               // formats of a list's parameter
	RowLocks  bool                                 // it knows FOR UPDATE

	known sync.Map // by Statement.SQL
}

type translation struct {
	sql   string
	names []string
}

var (
	parameter = regexp.MustCompile(`(IN |FROM )?@\w+`)
	rowLock   = regexp.MustCompile(`FOR UPDATE( SKIP LOCKED)?`)
)

// Translate returns a statement as the database takes it, with its arguments by position.
func (d *Dialect) Translate(s *Statement) (sql string, args []any) {
	known, _ := d.known.Load(s.SQL)
	t, ok := known.(translation)
	if !ok {
		t = d.translate(s)
		d.known.Store(s.SQL, t)
	}
	args = make([]any, len(t.names))
	for i, name := range t.names {
		args[i] = s.Args[name]
	}
	return t.sql, args
}

func (d *Dialect) translate(s *Statement) (t translation) {
	formats := map[string]string{"": "%s", "IN ": d.In, "FROM ": d.From}
	t.sql = parameter.ReplaceAllStringFunc(s.SQL, func(match string) string {
		keyword, name, _ := strings.Cut(match, "@")
		if !slices.Contains(t.names, name) {
			t.names = append(t.names, name)
		}
		return fmt.Sprintf(formats[keyword], d.Parameter(slices.Index(t.names, name)+1, s.Args[name]))
	})
	if !d.RowLocks {
		t.sql = rowLock.ReplaceAllString(t.sql, "")
	}
	return t
}
