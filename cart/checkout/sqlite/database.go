package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"cartd/cart/checkout/sqlledger"
	store "cartd/cart/sqlite"
)

// A list is passed as JSON, since the number of parameters is limited.
var dialect = sqlledger.Dialect{
	Parameter: func(position int, _ any) string { return "?" + strconv.Itoa(position) },
	In:        "IN (SELECT unhex(value) FROM json_each(%s))",
	From:      "FROM (SELECT unhex(value) AS value FROM json_each(%s))",
}

func jsonList(list [][]byte) string {
	items := make([]string, len(list))
	for i, item := range list {
		items[i] = `"` + hex.EncodeToString(item) + `"`
	}
	return "[" + strings.Join(items, ",") + "]"
}

// database is a sqlledger.Database.
type database struct {
	db       store.Sidecar
	prepared sync.Map // by their SQL; they are closed with db
	stop     context.CancelFunc
	running  sync.WaitGroup

	mu  sync.Mutex
	id  string
	err error // why it is not set up yet
}

func newDatabase(db store.Sidecar) *database { return &database{db: db, stop: func() {}} }

func (d *database) ID() (string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.id, d.err
}

func (d *database) Close() error {
	d.stop()
	d.running.Wait()
	return d.db.Close()
}

func (d *database) Run(ctx context.Context, t sqlledger.Transaction) (err error) {
	if err := d.setUp(ctx); err != nil {
		return fmt.Errorf("ledger: %w", err)
	}
	queries := make([]query, len(t))
	for i, s := range t { // before the transaction has the one connection
		if queries[i], err = d.prepare(ctx, s); err != nil {
			return fmt.Errorf("ledger: %w", err)
		}
	}
	err = d.db.Transact(ctx, t.ReadOnly(), func(tx *sql.Tx) (err error) {
		for i, q := range queries {
			if t[i].Rows, err = q.run(tx); err != nil {
				return err
			}
		}
		return nil
	})
	if e, ok := errors.AsType[*sqlite.Error](err); ok &&
		(e.Code() == sqlite3.SQLITE_CONSTRAINT_PRIMARYKEY || e.Code() == sqlite3.SQLITE_CONSTRAINT_UNIQUE) {
		err = sqlledger.ErrDuplicate
	}
	if err != nil {
		return fmt.Errorf("ledger: %w", cmp.Or(ctx.Err(), err))
	}
	return nil
}

func diskRefuses(err error) bool {
	e, ok := errors.AsType[*sqlite.Error](err)
	return ok && (e.Code()&0xff == sqlite3.SQLITE_FULL || e.Code()&0xff == sqlite3.SQLITE_IOERR)
}

type query struct {
	statement *sql.Stmt
	args      []any
}

func (d *database) prepare(ctx context.Context, s *sqlledger.Statement) (q query, err error) {
	var text string
	text, q.args = dialect.Translate(s)
	for i, arg := range q.args {
		if list, ok := arg.([][]byte); ok {
			q.args[i] = jsonList(list)
		}
	}
	known, _ := d.prepared.Load(text)
	if q.statement, _ = known.(*sql.Stmt); q.statement != nil {
		return q, nil
	}
	if q.statement, err = d.db.PrepareContext(ctx, text); err == nil {
		d.prepared.Store(text, q.statement)
	}
	return q, err
}

func (q query) run(tx *sql.Tx) ([][]any, error) {
	return collect(tx.Stmt(q.statement).Query(q.args...)) //nolint:sqlclosecheck // the transaction closes it
}

// collect reads the result of a query.
func collect(rows *sql.Rows, err error) ([][]any, error) {
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	columns, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	var all [][]any
	for into := make([]any, len(columns)); rows.Next(); {
		row := make([]any, len(columns))
		for i := range row {
			into[i] = &row[i]
		}
		if err := rows.Scan(into...); err != nil {
			return nil, err
		}
		all = append(all, row)
	}
	return all, rows.Err()
}
