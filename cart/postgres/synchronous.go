package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// With a synchronous standby, PostgreSQL commits locally and then waits for the standby. A cancel request or a restart ends
// that wait and makes the commit visible, although a failover would lose it. So a row that can be read is not known to be
// durable. To confirm it, a later transaction locks a row: that writes WAL, and its commit waits until the standby has all
// earlier WAL too.

// isSynchronous is the SQL condition that commits wait for a standby. Cluster managers change it at run time.
const isSynchronous = "coalesce(current_setting('synchronous_standby_names', TRUE), '') <> ''"

var errUnconfirmed = errors.New("the wait for the synchronous standby was canceled; the commit may be on the primary only")

// canceledWaits counts the commits of a pool that stopped waiting for the standby. PostgreSQL reports them as
// successful, with only a warning.
type canceledWaits struct{ count atomic.Int64 }

func (w *canceledWaits) onNotice(c *pgconn.PgConn, n *pgconn.Notice) {
	if n.Routine == "SyncRepWaitForLSN" { // the message itself may be translated
		w.count.Add(1)
		c.CustomData()[waitCanceled] = true
	}
}

// waitCanceled is the CustomData key that marks a connection on which a wait for the standby was canceled.
const waitCanceled = "cartd: wait cancelled"

// takeCanceledWait returns an error if a wait for the standby was canceled on c since the last call.
func takeCanceledWait(c *pgconn.PgConn) error {
	if c.CustomData()[waitCanceled] == nil {
		return nil
	}
	delete(c.CustomData(), waitCanceled)
	return errUnconfirmed
}

// guard runs f, which may use any connection of the pool, and fails if a wait for the standby was canceled meanwhile.
// If that was another caller's wait, the only cost is a retry.
func (w *canceledWaits) guard(f func() error) error {
	before := w.count.Load()
	err := f()
	if err == nil && w.count.Load() != before {
		return errUnconfirmed
	}
	return err
}

// Synchronous implements [store.SynchronousStore].
func (s *Store) Synchronous() bool { return s.writers.synchronous.Load() }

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

// QueueConfirmation adds a statement to a transaction of [Sidecar.Transact], so that its success proves the durability of
// everything that the transaction has read. The table must have a row. Without a synchronous standby nothing is written.
func QueueConfirmation(b *pgx.Batch, table string) {
	b.Queue("SELECT 1 FROM " + pgx.Identifier{table}.Sanitize() + " WHERE " + isSynchronous + " LIMIT 1 FOR KEY SHARE")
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
