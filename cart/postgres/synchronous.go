package postgres

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// Synchronous implements [store.Standbys].
func (s *Store) Synchronous() bool { return s.synchronous.Load() }

// unchangedRow is a row that already has the changes of a commit.
type unchangedRow struct {
	p   *cartChanges
	tag int64
}

const lockUnchanged = `SELECT id FROM carts WHERE id = ANY($1) AND (id, revision # checksum) IN
	(SELECT id, tag FROM unnest($1::BYTEA[], $2::BIGINT[]) AS w (id, tag)) ORDER BY id FOR KEY SHARE`

// confirmRows makes a commit wait for the standby even though it does not write the rows. It returns the carts whose rows
// differ from those that were read, because of another writer or a failover.
func confirmRows(ctx context.Context, c querier, unchanged []unchangedRow) (changed []*cartChanges, err error) {
	if len(unchanged) == 0 {
		return nil, nil
	}
	ids, tags := make([][]byte, len(unchanged)), make([]int64, len(unchanged))
	for i, u := range unchanged {
		ids[i], tags[i] = u.p.id[:], u.tag
	}
	rows, err := c.Query(ctx, lockUnchanged, ids, tags)
	if err != nil {
		return nil, err
	}
	locked := make(map[rules.ID]bool, len(unchanged))
	var id []byte
	if _, err := pgx.ForEachRow(rows, []any{&id}, func() error { locked[rules.ID(id)] = true; return nil }); err != nil {
		return nil, err
	}
	for _, u := range slices.DeleteFunc(unchanged, func(u unchangedRow) bool { return locked[u.p.id] }) {
		changed = append(changed, u.p)
	}
	return changed, nil
}

// selectReplication returns whether there are standbys, the primary's WAL position, and the lowest position of any
// standby. It covers standbys with a replication slot, whose position any role can see, and connected standbys without
// one, whose position requires pg_monitor.
const selectReplication = `SELECT count(*) > 0, (pg_current_wal_flush_lsn() - '0/0')::BIGINT, coalesce(min(coalesce(copied - '0/0', 0)), 0)::BIGINT
	FROM (SELECT restart_lsn FROM pg_replication_slots WHERE slot_type = 'physical'
		UNION ALL SELECT flush_lsn FROM pg_stat_replication WHERE NOT EXISTS (SELECT 1 FROM pg_replication_slots WHERE active_pid = pid)
	) AS standbys (copied)`

// Replication reports how far the database's standbys have caught up with the primary.
func (s *Store) Replication(ctx context.Context) (status store.Replication, err error) {
	if err := s.Reachable(); err != nil {
		return status, err
	}
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	rows, err := s.readers.Query(ctx, selectReplication) // bypass the breaker: a server without these views is still usable
	if err == nil {
		status, err = pgx.CollectExactlyOneRow(rows, pgx.RowToStructByPos[store.Replication])
	}
	if err != nil {
		return status, fmt.Errorf("postgres: read the replication status: %w", err)
	}
	return status, nil
}
