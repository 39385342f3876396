package cart

import (
	"context"
	"errors"
	"fmt"

	"go.opentelemetry.io/otel/trace"

	"cartd/crdt"
)

// Store keeps carts durable. The Service calls Commit from one goroutine at a time and everything
// else from many. Every implementation passes the suite of package storetest.
//
// A store that nodes share may be taken back to an earlier state while they run. It may have a method
// Incarnation() int64, whose result changes when that could have happened: then the nodes look at once, and
// otherwise within a minute. One that notices when it was emptied has the methods Emptied() bool and
// RuleOut(context.Context, ID) error: no client is told that there is no such cart unless the second returns nil.
//
// One with standbys has the method Replication(context.Context) (Replication, error), by which a node that stops knows whether
// others have to retain what it saved lately.
//
// A store that returns ErrNewer has the method Newer(ID) bool, which tells without I/O whether it has found a cart to be so. It
// neither replaces nor purges what is newer, and keeps beside it what is committed of the cart, an erasure too.
type Store interface {
	// Load returns the join of everything that was committed of a cart, but for deltas that need what
	// was not. It returns ErrNotFound for a cart that nothing was committed of, and an error that wraps
	// ErrDamaged where what is stored fails its checksum, ErrIncomplete where it begins nowhere, or ErrNewer; then the cart is
	// left as it is.
	Load(ctx context.Context, id ID) (*crdt.State, error)

	// Commit returns nil once all changes survive a crash of the process and of the machine. It
	// joins: what is stored of a cart and is not in a change stays. What a delta needs was committed
	// before, or comes earlier in changes.
	//
	// An error that wraps ErrNoRoom, or that of a context which was done before, says that the same
	// changes may be committed again: nothing was written, or what was does no harm when it is joined
	// once more. A [RefusedError] says that all is committed but what some carts have. After any other error it is
	// unknown what is on disk, and the process must not acknowledge again.
	Commit(ctx context.Context, changes []Change) error

	// Purge deletes the carts that expired before the given time and returns how many. Erased
	// carts do not expire.
	Purge(ctx context.Context, expiredBefore crdt.Timestamp) (int, error)

	// Versions returns the versions of stored carts, ordered by id: of at most limit carts whose ids come
	// after one and up to another, last, which is counted in. The zero ID begins, LastID reaches to the end
	// of all; fewer than limit are the end of the range, in which the store reads nothing else. What was
	// committed before is counted in, with two exceptions. A damaged or newer cart has the version that is stored beside
	// it, and is left out where there is none. Changes that a store keeps apart because it cannot join them yet
	// are left out too, and with them a cart that has nothing else.
	Versions(ctx context.Context, after, last ID, limit int) ([]StoredVersion, error)

	// Close writes out what was delayed and releases the store.
	Close() error
}

// ExpiryCounter is a [Store] that tells what a purge would take, so that an unusually large one waits. Others are purged at once.
type ExpiryCounter interface {
	// Expired returns about how many carts Purge would delete now, and how many are stored, erased ones included. It is
	// exact for a few carts. Of many a store may look at some: then all is a few percent off, and so is expired where
	// that is a good part of all; a small part may be told as none.
	Expired(ctx context.Context, expiredBefore crdt.Timestamp) (expired, all int, err error)
}

// Scrubber is a [Store] in which content outlasts its erasure or purge until it is scrubbed, as the Service has it done several times
// an hour. One that nodes do not share has the method Incomplete() []ID, if there are carts that Versions leaves out.
type Scrubber interface {
	// Scrub removes what is left of the carts that were erased or purged before. After an error it may be called again.
	Scrub(ctx context.Context) error
}

// Change is one step in the life of a cart: the delta, and the state that it led to. State is nil where
// its author does not hold the whole cart. Delta is nil where the state alone tells all, for a store
// that is shared: it has to join the state anyway.
type Change struct {
	ID    ID
	Delta *crdt.Delta
	State *crdt.State
	New   bool // the store has nothing of the cart, as far as its author knows

	write trace.Span // the first write in it that is traced, or nil
}

// size estimates what a store has to write of it.
func (c *Change) size() int64 {
	if c.Delta != nil {
		return sizeOfState(&c.Delta.State)
	}
	return sizeOfState(c.State)
}

var (
	// ErrDamaged says that what is stored of a cart fails its checksum.
	ErrDamaged = errors.New("cart: the stored cart is damaged")
	// ErrIncomplete is the ErrDamaged of a cart of which changes are stored, and not what they build on.
	ErrIncomplete = fmt.Errorf("%w", ErrDamaged)
	// ErrNewer says that what is stored passes its checksum and cannot be decoded: a later release wrote it.
	ErrNewer = errors.New("cart: what is stored is newer than this program")
	// ErrEmptied says that a store has lost all carts, and has not been restored.
	ErrEmptied = errors.New("cart: the store was emptied")
	// ErrNoRoom says that a store takes no commit at present, for want of room or because it cannot be
	// reached, and that the same commit may be tried again.
	ErrNoRoom = errors.New("cart: the store has no room")
)

// RefusedError says that a store took a commit but for some carts: it refuses them for what is in them, or because somebody
// keeps them locked there, each also when it comes alone. They may be tried again, for that can be mended in the store.
type RefusedError struct {
	Carts map[ID]error // why, of each
}

func (e RefusedError) Error() string {
	return fmt.Sprintf("cart: the store refuses what is in %d carts: %v", len(e.Carts), e.example())
}

// example tells of one of the carts which it is, and why.
func (e RefusedError) example() error {
	for id, why := range e.Carts {
		return fmt.Errorf("%v: %w", id, why)
	}
	return nil
}

func (e RefusedError) Unwrap() (all []error) {
	for _, why := range e.Carts {
		all = append(all, why)
	}
	return all
}
