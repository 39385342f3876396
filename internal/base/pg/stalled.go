package pg

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"

	"cartd/internal/base/retry"
)

// stallLimit is how long a transaction may hold locks while the server waits for its client. It is shorter than the
// default statement timeout, so that a write which waits for such a lock usually succeeds.
const stallLimit = 1500 * time.Millisecond

// stallInterval is stallLimit as an SQL literal.
var stallInterval = fmt.Sprintf("'%dms'", stallLimit.Milliseconds())

// limitIdleTime makes the server end the current transaction if it is idle for stallLimit, unless a stricter limit is
// in force. The setting ends with the transaction, so it is safe behind a pooler.
var limitIdleTime = `SELECT set_config('idle_in_transaction_session_timeout', ` + stallInterval + `, TRUE)
	WHERE current_setting('idle_in_transaction_session_timeout', TRUE)::INTERVAL NOT BETWEEN '1ms' AND ` + stallInterval

// setUpTransaction follows the BEGIN of every transaction that takes several round trips.
var setUpTransaction = limitIdleTime + "; " + SelectDurableCommit

// limitedTx holds the options for every transaction that takes several round trips. Under a stricter isolation level,
// setUpTransaction would fix the snapshot before the transaction has its locks.
var limitedTx = pgx.TxOptions{BeginQuery: "BEGIN ISOLATION LEVEL READ COMMITTED; " + setUpTransaction}

// limitedConnector applies setUpTransaction to the transactions that change the schema through database/sql.
type limitedConnector struct{ driver.Connector }

func (c limitedConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if pgxConn, ok := conn.(*stdlib.Conn); ok {
		return limitedConn{pgxConn}, err
	}
	return conn, err
}

type limitedConn struct{ *stdlib.Conn }

func (c limitedConn) BeginTx(ctx context.Context, opts driver.TxOptions) (driver.Tx, error) {
	tx, err := c.Conn.BeginTx(ctx, opts)
	if err != nil {
		return nil, err
	}
	if _, err := c.ExecContext(ctx, setUpTransaction, nil); err != nil {
		_ = tx.Rollback() // the first error is the cause
		return nil, err
	}
	return tx, nil
}

// terminateStalled ends the sessions of cartd that have written to its tables and have then waited for their client for
// stallLimit, in the two states in which none of the server's timeouts fire: in the middle of a batch, and while sending
// a result.
//
// psql and pg_restore can get the nodes' application name from the URL. They are spared because they wait for their
// client only while idle or in COPY. Readers such as pg_dump have no transaction id.
var terminateStalled = `SELECT pid, coalesce(host(client_addr), 'local'), pg_terminate_backend(pid)
	FROM pg_stat_activity AS a
	WHERE datname = current_database() AND backend_xid IS NOT NULL
		AND (application_name LIKE 'cartd%' OR application_name = current_setting('application_name'))
		AND (wait_event = 'ClientWrite' OR wait_event = 'ClientRead' AND state = 'active')
		AND query !~* E'^\\s*COPY\\s'
		AND state_change < clock_timestamp() - INTERVAL ` + stallInterval + `
		AND EXISTS (SELECT 1 FROM pg_locks AS l JOIN pg_class AS c ON c.oid = l.relation
			WHERE l.pid = a.pid AND l.mode <> 'AccessShareLock' AND pg_table_is_visible(c.oid)
				AND (c.relname IN ('carts', 'fragments') OR c.relname LIKE E'cartd\\_%'))`

// reapPause is the least time between two searches that timeouts cause. An overloaded server causes many timeouts.
const reapPause = 500 * time.Millisecond

// Reaper ends the stalled sessions of other nodes. It searches only after a timeout, so it costs nothing otherwise.
type Reaper struct {
	pool *Pool
	opts Options
	due  chan struct{}
}

// NewReaper returns a reaper that searches through p, which must accept writes.
func NewReaper(p *Pool) *Reaper {
	return &Reaper{pool: p, opts: p.source.opts, due: make(chan struct{}, 1)}
}

// Observe schedules a search if err may be the result of waiting for a lock.
func (r *Reaper) Observe(err error) {
	if IsTimeout(err) && !errors.Is(err, context.Canceled) {
		r.Schedule()
	}
}

// Schedule asks for a search, and does not wait for it.
func (r *Reaper) Schedule() {
	select {
	case r.due <- struct{}{}:
	default:
	}
}

// Run performs the scheduled searches, until ctx is done.
func (r *Reaper) Run(ctx context.Context) {
	warned := false
	for {
		select {
		case <-r.due:
		case <-ctx.Done():
			return
		}
		_, err := r.Reap(ctx)
		if IsPermissionDenied(err) && !warned {
			warned = true
			r.opts.Logger.Warn("cannot end the database sessions of frozen nodes, which may keep their locks; "+
				"let this role call pg_terminate_backend on the sessions of all nodes", "error", err)
		}
		if !retry.Sleep(ctx, reapPause) {
			return
		}
	}
}

// Reap ends the stalled sessions, and reports whether there were any.
func (r *Reaper) Reap(ctx context.Context) (ended bool, err error) {
	if r.opts.ReadOnly {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.opts.ConnectTimeout+r.opts.StatementTimeout)
	defer cancel()
	rows, err := r.pool.Query(ctx, terminateStalled)
	if err != nil {
		return false, err
	}
	var pid int64
	var client string
	var signaled bool
	_, err = pgx.ForEachRow(rows, []any{&pid, &client, &signaled}, func() error {
		if signaled {
			ended = true
			r.opts.Logger.Warn("ended a database session that held locks for a node which stopped responding; check that node and its network",
				"pid", pid, "client", client)
		}
		return nil
	})
	return ended, err
}

// isSessionTimeout reports whether the server closed the connection because its transaction was idle or open for too
// long.
func isSessionTimeout(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (e.Code == "25P03" || e.Code == "25P04")
}
