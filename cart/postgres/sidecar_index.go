package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// ErrLargeTable is returned by [Sidecar.AddIndex] if it may not wait for a concurrent build.
var ErrLargeTable = errors.New("the table is too large to be indexed at once")

// AddIndex creates the index name on a live table, unless a valid one exists. definition is the SQL that follows the
// table's name in CREATE INDEX. The role must own the table.
//
// A large table is indexed only if mayWait is set, and then concurrently, so that writers are not blocked. AddIndex
// fails while another process builds an index on the table, and replaces one whose build was interrupted.
func (s *Sidecar) AddIndex(ctx context.Context, table, name, definition string, mayWait bool) error {
	conn, err := s.source.connect(ctx, s.opts)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }() // all work is already committed
	index := name + " ON " + table + " " + definition
	var valid, large bool
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		if err := lockForIndexing(ctx, tx, table, mayWait); err != nil {
			return err
		}
		err := tx.QueryRow(ctx, "SELECT EXISTS (SELECT 1 FROM pg_index WHERE indexrelid = to_regclass($1) AND indisvalid), "+
			"EXISTS (SELECT 1 FROM "+table+" OFFSET 2000)", name).Scan(&valid, &large)
		switch {
		case err != nil || valid:
		case large && !mayWait:
			err = ErrLargeTable
		case large:
			_, err = tx.Exec(ctx, "DROP INDEX IF EXISTS "+name)
		default:
			_, err = tx.Exec(ctx, "DROP INDEX IF EXISTS "+name+"; CREATE INDEX "+index)
		}
		return err
	})
	if err == nil && large && !valid {
		_, err = conn.Exec(ctx, "CREATE INDEX CONCURRENTLY "+index)
	}
	if err != nil {
		return fmt.Errorf("build the index %s: %w", name, err)
	}
	return nil
}

// lockForIndexing takes a lock on table that does not block writers. A concurrent index build holds it too, so any index
// that is still invalid afterward has been abandoned. Later locks in tx, which writers would queue behind, time out
// quickly.
func lockForIndexing(ctx context.Context, tx pgx.Tx, table string, mayWait bool) error {
	const brief = "SET LOCAL lock_timeout = '100ms';"
	wait := brief
	if mayWait {
		wait = "SET LOCAL lock_timeout = '3s';" // autovacuum releases its lock after 1 s
	}
	_, err := tx.Exec(ctx, wait+"LOCK TABLE "+table+" IN SHARE UPDATE EXCLUSIVE MODE;"+brief)
	return err
}
