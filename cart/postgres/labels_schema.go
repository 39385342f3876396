package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/internal/base/retry"
)

// addLabels adds the label columns to a live table. kind and updated_at are the label. filed_at is the indexed time:
// updated_at, or the start of its hour for an hourly row. The dropped column belongs to an earlier label schema.
//
// These columns and their indexes are not in a numbered migration, because the first release would then reject the
// database.
const addLabels = `ALTER TABLE carts ADD COLUMN IF NOT EXISTS kind SMALLINT, ADD COLUMN IF NOT EXISTS hourly BOOLEAN,
	ADD COLUMN IF NOT EXISTS updated_at BIGINT, ADD COLUMN IF NOT EXISTS filed_at BIGINT,
	ADD COLUMN IF NOT EXISTS labelled_hour BIGINT, DROP COLUMN IF EXISTS labelled`

type index struct{ name, on string }

// labelIndexes are named to sort before carts_expiry, so that a dump creates them first. See [table.restoring].
var labelIndexes = []index{
	{"carts_awaiting_label", " ON carts (kind) WHERE " + isUnlabeled},
	{"carts_by_label", " ON carts (kind, hourly, filed_at, id) WHERE kind IS NOT NULL"},
}

// table describes the carts table according to the system catalog.
type table struct {
	columns bool     // the label columns exist
	indexes []string // names of the valid indexes
	owned   bool     // the current role may alter the table
}

const selectTable = `SELECT EXISTS (SELECT 1 FROM pg_attribute WHERE attrelid = t.oid AND attname = 'labelled_hour'),
		ARRAY (SELECT i.relname::TEXT FROM pg_index JOIN pg_class i ON i.oid = indexrelid WHERE indrelid = t.oid AND indisvalid),
		pg_has_role(t.relowner, 'USAGE')
	FROM pg_class t WHERE t.oid = to_regclass('carts')`

// readTable reads the description of the carts table. It returns the zero value if the table does not exist.
func readTable(ctx context.Context, c querier) (t table, err error) {
	rows, err := c.Query(ctx, selectTable)
	if err == nil {
		_, err = pgx.ForEachRow(rows, []any{&t.columns, &t.indexes, &t.owned}, func() error { return nil })
	}
	return t, err
}

// missing returns the label indexes that must be built. An index that exists without the label columns belongs to an
// earlier schema and must be rebuilt.
func (t table) missing() []index {
	return slices.DeleteFunc(slices.Clone(labelIndexes), func(i index) bool { return t.columns && slices.Contains(t.indexes, i.name) })
}

func (t table) ready() bool { return len(t.missing()) == 0 }

// restoring reports whether a dump may still be being restored. The store must not create the indexes then, because the
// restore would fail if they already existed.
func (t table) restoring() bool { return !slices.Contains(t.indexes, "carts_expiry") }

var errNotOwner = errors.New("the carts table is missing columns or indexes that this role may not add; run cartd migrate as the table's owner")

// migrateLabels runs extendTable for Migrate, and retries while other sessions hold locks on the table. A role that may
// not alter the table only gets a warning, because up-to-date numbered migrations need no privileges either.
func migrateLabels(ctx context.Context, src *source, opts Options) error {
	for attempt := 1; ; attempt++ {
		switch err := extendTable(ctx, src, opts, true); {
		case errors.Is(err, errNotOwner):
			opts.Logger.Warn("carts cannot be listed until the owner of the carts table runs cartd migrate; other requests are not affected", "error", err)
			return nil
		case !isSchemaContention(err) || attempt == lockAttempts:
			return err
		}
		retry.Sleep(ctx, time.Second) // leave the table to writers most of the time
	}
}

// extendTable adds the missing label columns and indexes. It builds the indexes of a large table only if mayWait is
// set, and then concurrently, so that writers are not blocked.
func extendTable(ctx context.Context, src *source, opts Options, mayWait bool) error {
	conn, err := src.connect(ctx, opts)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }() // all work is already committed
	switch t, err := readTable(ctx, conn); {
	case err != nil || t.ready():
		return err
	case !t.owned:
		return errNotOwner
	}
	var left []index
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) (err error) {
		left, err = alterTable(ctx, tx, mayWait)
		return err
	})
	if err != nil || !mayWait {
		return err
	}
	for _, i := range left {
		if _, err := conn.Exec(ctx, "CREATE INDEX CONCURRENTLY "+i.name+i.on); err != nil {
			return fmt.Errorf("build the index %s: %w", i.name, err)
		}
	}
	return nil
}

// alterTable makes the fast schema changes in tx. It returns the indexes that must be built concurrently because the
// table is large.
func alterTable(ctx context.Context, tx pgx.Tx, mayWait bool) (left []index, err error) {
	if err := lockForIndexing(ctx, tx, "carts", mayWait); err != nil {
		return nil, err
	}
	t, err := readTable(ctx, tx)
	if err != nil {
		return nil, err
	}
	var large bool
	if err := tx.QueryRow(ctx, "SELECT EXISTS (SELECT 1 FROM carts OFFSET 2000)").Scan(&large); err != nil {
		return nil, err
	}
	var statements []string
	if !t.columns {
		statements = append(statements, addLabels)
	}
	for _, i := range t.missing() {
		statements = append(statements, "DROP INDEX IF EXISTS "+i.name)
		if large {
			left = append(left, i)
		} else {
			statements = append(statements, "CREATE INDEX "+i.name+i.on)
		}
	}
	for _, statement := range statements {
		if _, err := tx.Exec(ctx, statement); err != nil {
			return nil, err
		}
	}
	return left, nil
}
