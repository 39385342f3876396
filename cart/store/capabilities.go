package store

import (
	"context"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Wrapper is a [Store] that delegates to another one.
type Wrapper interface {
	// Unwrap returns the wrapped store.
	Unwrap() Store
}

// As returns the first store that implements the optional interface T, starting at s and following [Wrapper].
func As[T any](s Store) (capability T, ok bool) {
	for {
		capability, ok = s.(T)
		if ok {
			return capability, true
		}
		wrapper, ok := s.(Wrapper)
		if !ok {
			return capability, false
		}
		s = wrapper.Unwrap()
	}
}

// ExpiryCounter is a [Store] that can estimate the size of a purge, so that the service can delay an unusually large
// one. Other stores are purged without that check.
type ExpiryCounter interface {
	// Expired returns how many carts Purge would delete now, and how many are stored, including tombstones. The counts
	// are exact for a small store. A large one may be sampled: all is then off by a few percent, and so is expired if it
	// is a large share of all. A small share may be reported as zero.
	Expired(ctx context.Context, expiredBefore crdt.Timestamp) (expired, all int, err error)
}

// Scrubber is a [Store] whose files keep remnants of erased and purged carts until it is scrubbed. The service scrubs
// it several times an hour.
type Scrubber interface {
	// Scrub removes the remnants of all carts erased or purged so far. It may be retried after an error.
	Scrub(ctx context.Context) error
}

// IncompleteLister must be implemented by a local [Scrubber] that can hold carts which [Store.Versions] omits. The
// service needs their ids to ask other nodes whether they were erased.
type IncompleteLister interface {
	// Incomplete returns the ids of the carts that consist only of deltas whose base is missing.
	Incomplete() []rules.ID
}

// PurgeTimerStore is a [Store] that keeps the purge's timers across restarts. With other stores, a process must run for
// an hour before its first purge, and for another day before an unusually large one.
type PurgeTimerStore interface {
	// PurgeTimers returns the value that any node last passed to PutPurgeTimers, or nil.
	PurgeTimers(ctx context.Context) ([]byte, error)
	// PutPurgeTimers durably replaces the stored value, which is small and opaque to the store.
	PutPurgeTimers(ctx context.Context, timers []byte) error
}

// LeaseStore is a shared [Store] on which standalone nodes notice each other. With other stores, standalone nodes that
// run at the same time serve stale carts.
type LeaseStore interface {
	// Lease returns the record that any node last passed to SwapLease, or nil. It is small and opaque to the store.
	Lease(ctx context.Context) ([]byte, error)
	// SwapLease atomically replaces the record with next if it equals old, which is nil if there must be none. It may
	// have done so even if it returns false or an error.
	SwapLease(ctx context.Context, old, next []byte) (swapped bool, err error)
	// VersionsOf is like [Store.Versions] for the given carts, in any order.
	VersionsOf(ctx context.Context, ids []rules.ID) ([]StoredVersion, error)
}

// Timekeeper is a [Store] with its own clock. A purge uses the earlier of that clock and the node's.
type Timekeeper interface {
	// Time returns the store's current time.
	Time(ctx context.Context) (time.Time, error)
}

// NewerDetector must be implemented by a [Store] that can return [ErrNewer]. Such a store neither replaces nor purges a
// cart that a later release wrote, and keeps further changes to that cart, including a tombstone, beside it.
type NewerDetector interface {
	// Newer reports whether the store has found that a later release wrote the cart. It does no I/O.
	Newer(id rules.ID) bool
}

// RollbackDetector is a shared [Store] that notices when a failover or restore may have rolled it back. Nodes then
// compare it with their carts immediately. With other stores they do so within a minute.
type RollbackDetector interface {
	// Incarnation returns a number that changes whenever the store may have lost commits, or 0 if it is not yet known.
	Incarnation() int64
}

// EmptinessDetector is a [Store] that notices when it has lost all its carts.
type EmptinessDetector interface {
	// Emptied reports whether the store is known to have been emptied. It does no I/O.
	Emptied() bool
	// RuleOut returns nil if a cart that Load did not find cannot have been lost by emptying the store. The service
	// reports a cart as not found only after RuleOut has returned nil.
	RuleOut(ctx context.Context, id rules.ID) error
}

// SynchronousStore is a [Store] whose commits can wait for a standby. Load can then return a commit that the standby does
// not have, because the wait was interrupted. Only a successful Commit proves durability, even if it has nothing new to
// write.
type SynchronousStore interface {
	// Synchronous reports whether commits waited for a standby when the store was last used. It does no I/O.
	Synchronous() bool
}

// StandbyReporter is a [Store] that reports on its standbys. A stopping node uses it to decide whether its peers must
// take over its retained changes.
type StandbyReporter interface {
	// Replication returns how far the standbys have caught up.
	Replication(ctx context.Context) (Replication, error)
}

// Replication is the progress of a database's standbys, as positions in its write-ahead log.
type Replication struct {
	Standbys bool  // the database lists at least one standby
	Written  int64 // the primary's position
	Copied   int64 // the position that all standbys have reached, or 0 if unknown
}

// Monitored is a shared [Store] whose database is checked about once a second, apart from the service's calls. The
// service then need not send probes of its own to learn of an outage or a new incarnation.
type Monitored interface {
	// Responsive reports whether the latest check is recent and succeeded. It does no I/O.
	Responsive() bool
}
