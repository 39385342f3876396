package pg

import (
	"errors"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// With a synchronous standby, PostgreSQL commits locally and then waits for the standby. A cancel request or a restart ends
// that wait and makes the commit visible, although a failover would lose it. So a row that can be read is not known to be
// durable. To confirm it, a later transaction locks a row: that writes WAL, and its commit waits until the standby has all
// earlier WAL too.

// IsSynchronous is the SQL condition that commits wait for a standby. Cluster managers change it at run time.
const IsSynchronous = "coalesce(current_setting('synchronous_standby_names', TRUE), '') <> ''"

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

// GuardWaits runs f, which may use any connection of the pool, and fails if a wait for the standby was canceled meanwhile.
// If that was another caller's wait, the only cost is a retry.
func (p *Pool) GuardWaits(f func() error) error {
	before := p.canceledWaits.count.Load()
	err := f()
	if err == nil && p.canceledWaits.count.Load() != before {
		return errUnconfirmed
	}
	return err
}

// QueueConfirmation adds a statement to a transaction of [DB.Transact], so that its success proves the durability of
// everything that the transaction has read. The table must have a row. Without a synchronous standby nothing is written.
func QueueConfirmation(b *pgx.Batch, table string) {
	b.Queue("SELECT 1 FROM " + pgx.Identifier{table}.Sanitize() + " WHERE " + IsSynchronous + " LIMIT 1 FOR KEY SHARE")
}
