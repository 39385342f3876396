package store

import (
	"context"

	"cartd/crdt"
)

// Purger is the part of a [Store] that deletes expired carts, and the remnants of erased ones.
type Purger interface {
	// Purge deletes the carts that expired before the given time, and returns their number. Tombstones never expire.
	Purge(ctx context.Context, expiredBefore crdt.Timestamp) (int, error)

	// Expired returns how many carts Purge would delete now, and how many are stored, including tombstones, so that the
	// service can delay an unusually large purge. The counts are exact for a small store. A large one may be sampled: all
	// is then off by a few percent, and so is expired if it is a large share of all. A small share may be reported as zero.
	Expired(ctx context.Context, expiredBefore crdt.Timestamp) (expired, all int, err error)

	// Scrub removes the remnants of all carts erased or purged so far. The service calls it several times an hour. It may
	// be retried after an error.
	Scrub(ctx context.Context) error

	// PurgeTimers returns the value that any node last passed to PutPurgeTimers, or nil. It lets a process continue the
	// waits of its predecessor.
	PurgeTimers(ctx context.Context) ([]byte, error)

	// PutPurgeTimers durably replaces the stored value, which is small and opaque to the store.
	PutPurgeTimers(ctx context.Context, timers []byte) error
}
