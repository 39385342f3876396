package additions

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// versionTable returns the addition that creates a version table.
func versionTable(name string) Addition {
	const columns = "version BIGINT NOT NULL PRIMARY KEY, name TEXT NOT NULL, recorded_at TIMESTAMPTZ NOT NULL DEFAULT CURRENT_TIMESTAMP"
	return Addition{
		Name:       name,
		Tables:     []Table{{Name: name}},
		statements: []string{"CREATE TABLE IF NOT EXISTS " + name + " (" + columns + ")"},
	}
}

// record makes the version table list the complete additions, and no others that this release knows. Nothing depends on
// the table, so a role that may not read it leaves it alone.
func (r runner) record(ctx context.Context, before State, complete []Addition) error {
	s := r.schema
	if err := r.apply(ctx, before, s.versionTable); err != nil {
		return err
	}
	subscriber, err := r.engine.isSubscriber(ctx, r.db, s)
	if err != nil {
		return err
	}
	if subscriber {
		return r.leaveToPublisher(ctx)
	}
	versions, rows := make([]string, len(complete)), make([]string, len(complete))
	for i, a := range complete {
		versions[i] = strconv.Itoa(a.Version)
		rows[i] = fmt.Sprintf("(%d, '%s')", a.Version, a.Name)
	}
	known := fmt.Sprintf("FROM %s WHERE version <= %d", s.versions, len(s.Additions))
	wrong := known + " AND version NOT IN (" + strings.Join(slices.Concat([]string{"0"}, versions), ", ") + ")"

	var recorded, mistaken int
	err = r.db.QueryRowContext(ctx, "SELECT (SELECT count(*) "+known+"), (SELECT count(*) "+wrong+")").Scan(&recorded, &mistaken)
	if sqlState(err) == insufficientPrivilege {
		return nil
	}
	if err != nil {
		return err
	}
	if recorded == len(complete) && mistaken == 0 {
		return nil
	}
	statements := "DELETE " + wrong
	if len(rows) > 0 {
		// Naming the key makes this fail while a dump is being restored, where a second copy of a row would break the key.
		statements += "; INSERT INTO " + s.versions + " (version, name) VALUES " + strings.Join(rows, ", ") + " ON CONFLICT (version) DO NOTHING"
	}
	return r.locked(ctx, nil, func(tx *sql.Tx, current State) error {
		if err := current.checkRestore(); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, statements)
		return err
	})
}

// leaveToPublisher empties the version table of a logical subscriber until the publisher's rows have been copied, because
// the copy fails on duplicate keys. Release 0.4.0 wrote such rows.
func (r runner) leaveToPublisher(ctx context.Context) error {
	table := r.schema.versions
	copied := "SELECT 1 FROM pg_subscription_rel WHERE srrelid = to_regclass('" + table + "') AND srsubstate NOT IN ('i', 'd')"
	err := transact(ctx, r.db, func(tx *sql.Tx) error { // only transactions are sure to be durable
		_, err := tx.ExecContext(ctx, "DELETE FROM "+table+" WHERE NOT EXISTS ("+copied+")")
		return err
	})
	if sqlState(err) == insufficientPrivilege {
		return nil
	}
	return err
}
