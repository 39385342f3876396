package store

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cespare/xxhash/v2"
	"go.opentelemetry.io/otel/trace"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Store is durable storage for carts. The service calls Commit from one goroutine at a time, and all other methods
// concurrently.
type Store interface {
	Carts
	Lister
	ChangeReader
	Purger
	ReviewQueues
	Bookmarker

	// Close writes any buffered data and releases the store.
	Close() error
}

// Carts is the part of a [Store] that reads and writes carts.
type Carts interface {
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

	// Versions returns, in id order, the versions of up to limit stored carts whose ids are in (after, last]. The zero
	// ID and [rules.LastID] span all carts. A short result marks the end of the range. The store must not read beyond
	// the range.
	//
	// The result reflects all earlier commits, with two exceptions. A damaged or newer cart has the version that is
	// stored beside it, and is omitted if there is none. Deltas that the store cannot join yet are ignored, so a cart
	// that has only such deltas is omitted.
	Versions(ctx context.Context, after, last rules.ID, limit int) ([]StoredVersion, error)

	// Incomplete returns the ids of the carts that Versions may omit, because they consist only of deltas whose base is
	// missing. A node asks the others whether these were erased. A [Shared] store gets every tombstone, so it need not
	// return any. It does no I/O.
	Incomplete() []rules.ID

	// Newer reports whether the store has found that a later release wrote the cart. The store neither replaces nor purges
	// such a cart, and keeps further changes to it, including a tombstone, beside it. It does no I/O.
	Newer(id rules.ID) bool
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

var (
	// ErrDamaged means that a stored cart fails its checksum.
	ErrDamaged = errors.New("cart: the stored cart is damaged")
	// ErrIncomplete means that the store has deltas of a cart but not their base. It wraps ErrDamaged.
	ErrIncomplete = fmt.Errorf("%w", ErrDamaged)
	// ErrNewer means that stored data passes its checksum but cannot be decoded, so a later release must have written
	// it.
	ErrNewer = errors.New("cart: the stored data was written by a newer release")
	// ErrEmptied means that the store has lost all its carts and has not been restored yet.
	ErrEmptied = errors.New("cart: the store was emptied")
	// ErrUnavailable means that the store is full or unreachable, and that the same commit may be retried.
	ErrUnavailable = errors.New("cart: store unavailable")
)

// IncompleteError is an [ErrIncomplete] that says when the stored deltas expire.
type IncompleteError struct {
	Lifetime crdt.Lifetime // the latest times among the deltas; Expires is 0 if one of them is never purged
}

func (IncompleteError) Error() string { return ErrIncomplete.Error() }
func (IncompleteError) Unwrap() error { return ErrIncomplete }

// RefusedError means that the store committed all changes except those of some carts. It rejects each of these even on
// its own, because of its contents or because another session has locked its row. They may be retried, since an
// operator can fix the cause.
type RefusedError struct {
	Carts map[rules.ID]error // the cause for each rejected cart
}

func (e RefusedError) Error() string {
	return fmt.Sprintf("cart: the store rejects %d carts: %v", len(e.Carts), e.Example())
}

// Example returns the id and cause of an arbitrary rejected cart, or nil if there is none.
func (e RefusedError) Example() error {
	for id, cause := range e.Carts {
		return fmt.Errorf("%v: %w", id, cause)
	}
	return nil
}

func (e RefusedError) Unwrap() (all []error) {
	for _, cause := range e.Carts {
		all = append(all, cause)
	}
	return all
}

// StoredVersion identifies the stored state of a cart.
type StoredVersion struct {
	ID      rules.ID
	Version uint64 // the state's [VersionHash]
}

// VersionHash hashes a cart's id and version vector, which together determine its contents. Nodes compare these hashes
// and stores keep them, so the function must never change.
//
// The hash is the XOR, over the vector's entries, of the xxHash64 of the id, the replica id and the sequence number,
// the last two as 8 little-endian bytes each. It can thus be updated one entry at a time. The hash of a tombstone is
// the xxHash64 of the id and "erased", whatever its vector was.
func VersionHash(id rules.ID, s *crdt.State) uint64 {
	if s.Erased {
		var b [len(id) + len(erasedMark)]byte
		copy(b[copy(b[:], id[:]):], erasedMark)
		return xxhash.Sum64(b[:])
	}
	return VectorHash(id, s.VV)
}

const erasedMark = "erased"

// VectorHash returns the [VersionHash] of a cart that has the vector vv and is not erased.
func VectorHash(id rules.ID, vv crdt.VV) (sum uint64) {
	var b [len(id) + 16]byte
	copy(b[:], id[:])
	for _, e := range vv {
		binary.LittleEndian.PutUint64(b[len(id):], uint64(e.Replica))
		binary.LittleEndian.PutUint64(b[len(id)+8:], e.Seq)
		sum ^= xxhash.Sum64(b[:])
	}
	return sum
}
