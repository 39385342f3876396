package resident

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// NewReplicaID returns a random replica id.
func NewReplicaID() crdt.ReplicaID {
	var b [8]byte
	rand.Read(b[:])
	return crdt.ReplicaID(binary.LittleEndian.Uint64(b[:]))
}

// Create makes a cart with a new random id resident, and waits until its first change is durable. That is the outcome of an
// edit by the given replica.
func (t *Table) Create(ctx context.Context, id rules.ID, replica crdt.ReplicaID, first rules.Outcome, want store.Durability) (
	*crdt.State, store.Reached, error,
) {
	r := t.newCart(id, replica, t.stamp()) // no other node knows the id yet
	if err := t.insert(t.shard(id), r); err != nil {
		return nil, store.Reached{}, err
	}
	defer r.mu.Unlock()
	c := r.Append(first.Delta, r.latest, first.State, want)
	reached, err := r.Await(ctx, c, want)
	return c.state, reached, err
}

// firstChange creates a cart with a derived id, which other requests and nodes may create concurrently. The load that
// finds no such cart applies it, so that this node cannot save any part of the cart between the lookup and the
// creation.
type firstChange struct {
	replica crdt.ReplicaID
	delta   *crdt.Delta
	want    store.Durability
	change  *Change // set by the load that applied it
}

var errNoTrace = errors.New("cart: unknown to the store, or to a complete copy of it, and to all nodes that responded")

// MayCreate reports whether a load's error allows a customer's cart to be treated as not created yet. Absence need not
// be certain, or a single hung node would block all first logins. A wrong guess is harmless: two first changes join,
// and the client can always derive the id again.
func MayCreate(err error) bool {
	return errors.Is(err, rules.ErrNotFound) || errors.Is(err, errNoTrace)
}

// CreateAt creates a cart with a derived id from its first change, and waits until that is durable. If the cart already
// exists, it does nothing and returns no state.
func (t *Table) CreateAt(ctx context.Context, id rules.ID, replica crdt.ReplicaID, d *crdt.Delta, want store.Durability) (
	*crdt.State, store.Reached, error,
) {
	if err := t.CheckWritable(want); err != nil {
		return nil, store.Reached{}, err
	}
	first := &firstChange{replica: replica, delta: d, want: want}
	r, err := t.load(ctx, t.shard(id), id, source.ForCustomer, first)
	if err != nil || first.change == nil {
		return nil, store.Reached{}, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	reached, err := r.Await(ctx, first.change, want)
	if err != nil {
		return nil, store.Reached{}, err
	}
	return first.change.state, reached, nil
}

// insertNew makes a new cart resident and applies its first change. missed is the load that did not find it.
func (t *Table) insertNew(sh *shard, id rules.ID, first *firstChange, missed *load) (*Cart, error) {
	r := t.newCart(id, first.replica, missed.stamp)
	if errors.Is(missed.err, errAbsentElsewhere) {
		r.freshness = unread
	}
	r.refreshedAt = t.ticks.Load() + 1
	if err := t.insert(sh, r); err != nil {
		return nil, err
	}
	defer r.mu.Unlock()
	if !r.latest.Erased { // a tombstone may have arrived during the load
		t.observer.NoteKeyUsed()
		t.observer.Appeared(id, &first.delta.State)
		first.change = r.Append(first.delta, nil, nil, first.want)
	}
	return r, nil
}
