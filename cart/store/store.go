package store

import (
	"context"

	"go.opentelemetry.io/otel/trace"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Store is durable storage for carts. The service calls Commit from one goroutine at a time, and all other methods
// concurrently.
//
// A store that nodes share may be rolled back to an earlier state while they run; see [RollbackDetector].
type Store interface {
	// Load returns the join of all committed changes of a cart, except for deltas whose base was never committed. It
	// returns [rules.ErrNotFound] if nothing was committed. If the stored cart is unusable, the error wraps
	// [ErrDamaged], [ErrIncomplete] or [ErrNewer], and the cart is left untouched.
	Load(ctx context.Context, id rules.ID) (*crdt.State, error)

	// Commit joins changes into the stored carts, so it never removes events. It returns nil once they would survive a
	// crash of the process or the machine. A delta's base was either committed before or comes earlier in changes.
	//
	// After an error that wraps [ErrUnavailable], or the error of a context that had already ended, the same changes
	// may be committed again; joining them twice is harmless. A [RefusedError] means that all changes are committed
	// except those of the listed carts. After any other error the state of the disk is unknown, and the process must
	// not acknowledge any more writes.
	Commit(ctx context.Context, changes []Change) error

	// Purge deletes the carts that expired before the given time, and returns their number. Tombstones never expire.
	Purge(ctx context.Context, expiredBefore crdt.Timestamp) (int, error)

	// Versions returns, in id order, the versions of up to limit stored carts whose ids are in (after, last]. The zero
	// ID and [rules.LastID] span all carts. A short result marks the end of the range. The store must not read beyond
	// the range.
	//
	// The result reflects all earlier commits, with two exceptions. A damaged or newer cart has the version that is
	// stored beside it, and is omitted if there is none. Deltas that the store cannot join yet are ignored, so a cart
	// that has only such deltas is omitted.
	Versions(ctx context.Context, after, last rules.ID, limit int) ([]StoredVersion, error)

	// Close writes any buffered data and releases the store.
	Close() error
}

// Change is an update to one cart: a delta, and the state that it led to. State is nil if the node does not have the
// whole cart. Delta may be nil for a shared store, which has to join the state anyway.
type Change struct {
	ID    rules.ID
	Delta *crdt.Delta
	State *crdt.State
	New   bool // the node believes that the store does not have the cart yet

	Span trace.Span // the span of the first traced write in the change, or nil
}
