package sqlite

import (
	"context"
	"database/sql"
	"sync"

	"cartd/cart/checkout/internal/admission"
	"cartd/cart/checkout/internal/dialect"
	"cartd/cart/checkout/sqlledger"
	store "cartd/cart/sqlite"
)

// connection runs one transaction at a time.
type connection struct {
	store.Sidecar
	missing  dialect.Missing // zero except in a backup
	queue    *admission.Queue
	prepared sync.Map // prepared statements by SQL text; closed with the connection
}

func newConnection(db store.Sidecar) *connection {
	return &connection{Sidecar: db, queue: admission.New(1)}
}

func (c *connection) run(ctx context.Context, t sqlledger.Transaction) error {
	leave, err := c.queue.Enter(ctx)
	if err != nil {
		return err
	}
	defer leave()
	queries := make([]query, len(t))
	for i, s := range t { // prepare first, because the transaction occupies the connection
		queries[i], err = c.prepare(ctx, s)
		if err != nil {
			return err
		}
	}
	return c.Transact(ctx, t.ReadOnly(), func(tx *sql.Tx) (err error) {
		for i, q := range queries {
			t[i].Rows, err = q.run(tx)
			if err != nil {
				return err
			}
		}
		return nil
	})
}

type query struct {
	statement *sql.Stmt
	args      []any
}

func (c *connection) prepare(ctx context.Context, s *sqlledger.Statement) (q query, err error) {
	var text string
	text, q.args = translations.Translate(syntax, c.missing, s.SQL, s.Args)
	for i, arg := range q.args {
		if list, ok := arg.([][]byte); ok {
			q.args[i] = jsonList(list)
		}
	}
	known, _ := c.prepared.Load(text)
	q.statement, _ = known.(*sql.Stmt)
	if q.statement != nil {
		return q, nil
	}
	q.statement, err = c.PrepareContext(ctx, text)
	if err == nil {
		c.prepared.Store(text, q.statement)
	}
	return q, err
}

func (q query) run(tx *sql.Tx) ([][]any, error) {
	return collect(tx.Stmt(q.statement).Query(q.args...)) //nolint:sqlclosecheck // the transaction closes it
}

// collect reads all rows of a query's result and closes it.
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
