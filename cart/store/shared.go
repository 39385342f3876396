package store

import (
	"context"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Shared is a [Store] that several nodes write to, and that outlives each of them. A failover or a restore may roll it
// back to an earlier state while they run.
type Shared interface {
	Store
	ChangeLog
	Leases
	Server
	Standbys
}

// Leases is the part of a [Shared] store through which standalone nodes notice each other.
type Leases interface {
	// Lease returns the record that any node last passed to SwapLease, or nil. It is small and opaque to the store.
	Lease(ctx context.Context) ([]byte, error)

	// SwapLease atomically replaces the record with next if it equals old, which is nil if there must be none. It may
	// have done so even if it returns false or an error.
	SwapLease(ctx context.Context, old, next []byte) (swapped bool, err error)
}

// Server is the part of a [Shared] store that reports on the database's server: its clock, outages and losses.
type Server interface {
	// Time returns the server's current time. A purge uses the earlier of that clock and the node's.
	Time(ctx context.Context) (time.Time, error)

	// Responsive reports whether the store's own check of the database is recent and has succeeded. The service then need
	// not send a probe to learn of an outage or a new incarnation. It does no I/O.
	Responsive() bool

	// Incarnation returns a number that changes whenever the store may have lost commits, or 0 if it is not yet known.
	// After a change, nodes compare the store with their carts immediately. It does no I/O.
	Incarnation() int64

	// Emptied reports whether the store is known to have lost all its carts. It does no I/O.
	Emptied() bool

	// RuleOut returns nil if a cart that Load did not find cannot have been lost by emptying the store. The service
	// reports a cart as not found only after RuleOut has returned nil, or Absent has returned its id.
	RuleOut(ctx context.Context, id rules.ID) error

	// Absent does the work of Load and RuleOut for many carts that are unlikely to exist, in one query. It returns, in the
	// given order, the ids for which nothing was committed. If they may have been lost, it fails like RuleOut.
	Absent(ctx context.Context, ids []rules.ID) ([]rules.ID, error)
}

// Standbys is the part of a [Shared] store that knows the database's standbys. There may be none.
type Standbys interface {
	// Synchronous reports whether commits waited for a standby when the store was last used. It does no I/O.
	//
	// If they do, Load can return a commit that the standby does not have, because the wait was interrupted. Only a
	// successful Commit then proves durability, even if it has nothing new to write.
	Synchronous() bool

	// Replication returns how far the standbys have caught up. A stopping node uses it to decide whether its peers must
	// take over its retained changes.
	Replication(ctx context.Context) (Replication, error)

	// LoadFromStandby is like Load, but the result may lack the commits of the database's lag. It fails without I/O if no
	// standby is known to be that recent.
	LoadFromStandby(ctx context.Context, id rules.ID) (*crdt.State, error)
}

// Replication is the progress of a database's standbys, as positions in its write-ahead log.
type Replication struct {
	Standbys bool  // the database lists at least one standby
	Written  int64 // the primary's position
	Copied   int64 // the position that all standbys have reached, or 0 if unknown
}
