package postgres

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"

	"cartd/crdt"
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
var setUpTransaction = limitIdleTime + "; " + selectDurableCommit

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

// reaper ends the stalled sessions of other nodes. It searches only after a timeout, so it costs nothing otherwise.
type reaper struct {
	pool *pool
	opts Options
	due  chan struct{}
}

func newReaper(p *pool, opts Options) *reaper {
	return &reaper{pool: p, opts: opts, due: make(chan struct{}, 1)}
}

// observe schedules a search if err may be the result of waiting for a lock.
func (r *reaper) observe(err error) {
	mayBeLock := errors.Is(err, errLocked) || isTimeout(err) && !errors.Is(err, context.Canceled)
	if !mayBeLock {
		return
	}
	select {
	case r.due <- struct{}{}:
	default:
	}
}

// run performs the searches that observe schedules, until ctx is done.
func (r *reaper) run(ctx context.Context) {
	warned := false
	for {
		select {
		case <-r.due:
		case <-ctx.Done():
			return
		}
		_, err := r.reap(ctx)
		if isPermissionDenied(err) && !warned {
			warned = true
			r.opts.Logger.Warn("cannot end the database sessions of frozen nodes, which may keep their locks; "+
				"let this role call pg_terminate_backend on the sessions of all nodes", "error", err)
		}
		if !retry.Sleep(ctx, reapPause) {
			return
		}
	}
}

// reap ends the stalled sessions, and reports whether there were any.
func (r *reaper) reap(ctx context.Context) (ended bool, err error) {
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

// These limits keep a statement well within its timeout.
const (
	cartsPerStatement = 512
	bytesPerStatement = 4 << 20 // a statement always has at least one cart
)

// statementLimit bounds the size of one upsert statement. It is halved after a timeout, and grows again while
// statements are fast.
type statementLimit struct{ carts, bytes int }

var maxStatementLimit = statementLimit{cartsPerStatement, bytesPerStatement}

// fit returns how many carts from the start of next fit in one statement. The result is at least 1.
func (p statementLimit) fit(next []*cartChanges) int {
	n, size := 1, next[0].size()
	for ; n < min(len(next), p.carts); n++ {
		size += next[n].size()
		if size > p.bytes {
			break
		}
	}
	return n
}

// halfOf returns the limit to use after a statement with the given carts has timed out.
func halfOf(some []*cartChanges) statementLimit {
	size := 0
	for _, p := range some {
		size += p.size()
	}
	return statementLimit{max(1, len(some)/2), size / 2}
}

func (p statementLimit) doubled() statementLimit {
	return statementLimit{min(2*p.carts, cartsPerStatement), min(2*p.bytes+1, bytesPerStatement)}
}

// size estimates how many bytes a commit writes for the cart.
func (p *cartChanges) size() (n int) {
	if p.state != nil {
		n = sizeOf(p.state)
	}
	for _, d := range p.deltas {
		n += sizeOf(&d.State)
	}
	return n
}

// sizeOf estimates the encoded size of a state in bytes.
func sizeOf(s *crdt.State) int {
	const perItem = 16 // dots, timestamps and lengths
	w := s.Weight()
	n := w.Text + perItem*(1+len(s.VV)+len(s.Lines)+w.Entries+w.Registers+len(s.Members)+len(s.Registers)+2*len(s.Operations))
	for i := range s.Members {
		n += len(s.Members[i].Value)
	}
	for i := range s.Registers {
		n += len(s.Registers[i].Name) + len(s.Registers[i].Value)
	}
	return n
}
