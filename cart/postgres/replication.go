package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"cartd/cart/store"
)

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
