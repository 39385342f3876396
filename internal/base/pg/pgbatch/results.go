package pgbatch

import (
	"cmp"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// call passes the rows of a statement to its callback.
func call(q *pgx.QueuedQuery, rows pgx.Rows) error {
	defer rows.Close()
	return q.Fn(results{rows})
}

// results presents the rows of one statement as the [pgx.BatchResults] and the [pgx.Row] that callbacks expect.
type results struct{ rows pgx.Rows }

func (r results) Query() (pgx.Rows, error) { return r.rows, nil }

func (r results) QueryRow() pgx.Row { return r }

func (r results) Exec() (pgconn.CommandTag, error) {
	err := r.Close()
	return r.rows.CommandTag(), err
}

func (r results) Scan(into ...any) error {
	if !r.rows.Next() {
		return cmp.Or(r.rows.Err(), pgx.ErrNoRows)
	}
	err := r.rows.Scan(into...)
	return cmp.Or(err, r.Close())
}

func (r results) Close() error {
	r.rows.Close()
	return r.rows.Err()
}

func (results) Tx() pgx.Tx { return nil }
