package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// This file adds the columns and indexes for labels to a table that is in use. They are in no numbered migration, since the
// first release would refuse the database then.

// addLabels adds a label's kind and updated_at, and what it is indexed by: filed_at is updated_at, or for an hourly row the start
// of that hour. The column that it drops is of an earlier form of labels.
const addLabels = `ALTER TABLE carts ADD COLUMN IF NOT EXISTS kind SMALLINT, ADD COLUMN IF NOT EXISTS hourly BOOLEAN,
	ADD COLUMN IF NOT EXISTS updated_at BIGINT, ADD COLUMN IF NOT EXISTS filed_at BIGINT,
	ADD COLUMN IF NOT EXISTS labelled_hour BIGINT, DROP COLUMN IF EXISTS labelled`

type index struct{ name, on string }

// labelIndexes have names that come before carts_expiry, as they then do in a dump: see [table.restoring].
var labelIndexes = []index{
	{"carts_awaiting_label", " ON carts (kind) WHERE " + isUnlabeled},
	{"carts_by_label", " ON carts (kind, hourly, filed_at, id) WHERE kind IS NOT NULL"},
}

// table is what the catalogue says of the table carts.
type table struct {
	columns bool     // it has those for labels
	indexes []string // that can be used
	owned   bool     // this role may alter it
}

const selectTable = `SELECT EXISTS (SELECT 1 FROM pg_attribute WHERE attrelid = t.oid AND attname = 'labelled_hour'),
		ARRAY (SELECT i.relname::TEXT FROM pg_index JOIN pg_class i ON i.oid = indexrelid WHERE indrelid = t.oid AND indisvalid),
		pg_has_role(t.relowner, 'USAGE')
	FROM pg_class t WHERE t.oid = to_regclass('carts')`

// readTable returns the zero table where there is none.
func readTable(ctx context.Context, c querier) (t table, err error) {
	rows, err := c.Query(ctx, selectTable)
	if err == nil {
		_, err = pgx.ForEachRow(rows, []any{&t.columns, &t.indexes, &t.owned}, func() error { return nil })
	}
	return t, err
}

// missing returns the indexes that are to be made. One that is there without the columns is of an earlier form.
func (t table) missing() []index {
	return slices.DeleteFunc(slices.Clone(labelIndexes), func(i index) bool { return t.columns && slices.Contains(t.indexes, i.name) })
}

func (t table) ready() bool { return len(t.missing()) == 0 }

// restoring reports whether a dump may be about to make the indexes, which fails where they are there.
func (t table) restoring() bool { return !slices.Contains(t.indexes, "carts_expiry") }

var errNotOwner = errors.New("the carts table is missing columns or indexes that this role may not add; run cartd migrate as the table's owner")

// migrateLabels is extendTable for who has time: it waits for others that have the table locked. A role that may not alter it is
// warned and no more, since the numbered migrations that are up to date ask no rights either.
func migrateLabels(ctx context.Context, config *pgxpool.Config, opts Options) error {
	for attempt := 1; ; attempt++ {
		switch err := extendTable(ctx, config, opts, true); {
		case errors.Is(err, errNotOwner):
			opts.Logger.Warn("carts cannot be listed", "error", err)
			return nil
		case !isSchemaContention(err) || attempt == lockAttempts:
			return err
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second): // writers have the table most of the time
		}
	}
}

// extendTable adds what the table lacks. Indexes of a large table it builds only if patient: writers go on meanwhile.
func extendTable(ctx context.Context, config *pgxpool.Config, opts Options, mayWait bool) error {
	c := config.ConnConfig.Copy()
	settings := opts.forMigration(c)
	conn, err := pgx.ConnectConfig(ctx, c)
	if err != nil {
		return explain(err)
	}
	defer func() { _ = conn.Close(ctx) }() // all that was done is committed
	if _, err := settings.begin(ctx, conn); err != nil {
		return err
	}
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

// alterTable does what takes a moment, and returns the indexes that would take longer.
func alterTable(ctx context.Context, tx pgx.Tx, mayWait bool) (left []index, err error) {
	const brief = "SET LOCAL lock_timeout = '100ms';" // for locks that writers queue behind
	wait := brief
	if mayWait {
		wait = "SET LOCAL lock_timeout = '3s';" // autovacuum gives way after one
	}
	// This lock holds up no writer. Who builds an index has it, so one that is invalid from here on was given up.
	if _, err := tx.Exec(ctx, wait+"LOCK TABLE carts IN SHARE UPDATE EXCLUSIVE MODE;"+brief); err != nil {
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
