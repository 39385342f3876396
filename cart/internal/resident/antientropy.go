package resident

import (
	"context"
	"errors"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/slots"
)

// Digests returns the digest of each slot. Two nodes that have the same carts in a slot have the same digest.
func (t *Table) Digests() *[slots.Count]uint64 {
	digests := new([slots.Count]uint64)
	for i := range t.shards {
		sh := &t.shards[i]
		sh.mu.Lock()
		copy(digests[i*slotsPerShard:], sh.digests[:])
		sh.mu.Unlock()
	}
	return digests
}

// EachVersion calls yield for each cart in the slot of from, in id order and starting at from, until yield returns
// false.
func (t *Table) EachVersion(from [16]byte, yield func(id [16]byte, version uint64) bool) {
	for _, v := range t.shard(from).versionsFrom(from) {
		if !yield(v.ID, v.Version) {
			return
		}
	}
}

// acquireForRepair returns a resident cart, locked, and loads it from the store if necessary. It returns nil without an
// error if there is no usable cart, and removes a missing or purged cart from the index.
func (t *Table) acquireForRepair(ctx context.Context, id rules.ID) (*Cart, error) {
	r, err := t.Acquire(ctx, id, source.StoreOnly)
	switch {
	case errors.Is(err, rules.ErrNotFound):
		t.shard(id).forgetVersion(id)
		return nil, nil
	case errors.Is(err, errPartial), errors.Is(err, store.ErrDamaged): // a peer's whole state will replace it
		return nil, nil
	case errors.Is(err, store.ErrNewer): // the store keeps peers' changes beside it, so repair can continue
		return nil, nil
	case err != nil:
		return nil, err
	case t.Clock.Moment().Purged(r.latest):
		t.dropLocked(r)
		r.mu.Unlock()
		return nil, nil
	}
	return r, nil
}

// dropLocked removes a purged cart from memory and from the index, if it is clean. The caller must hold r.mu.
func (t *Table) dropLocked(r *Cart) {
	if !r.cleanLocked() {
		return
	}
	sh := t.shard(r.id)
	sh.mu.Lock()
	sh.removeLocked(r)
	sh.mu.Unlock()
	sh.forgetVersion(r.id)
}

// Vector returns the encoded version vector of a cart, and whether the cart exists. It may load the cart.
func (t *Table) Vector(ctx context.Context, id [16]byte) (vector []byte, known bool, err error) {
	r, err := t.acquireForRepair(ctx, id)
	if r == nil {
		return nil, false, err
	}
	defer r.mu.Unlock()
	return crdt.AppendState(nil, &crdt.State{VV: r.latest.VV, Erased: r.latest.Erased}), true, nil
}

// Compare compares a cart with a peer's encoded version vector, and may load the cart. ahead reports that this node has
// events that the peer lacks, and behind the reverse. An error together with behind means that this node has fragments
// that the peer lacks, but cannot join them into a state to send.
func (t *Table) Compare(ctx context.Context, id [16]byte, vector []byte) (ahead, behind bool, err error) {
	other, err := crdt.DecodeState(vector)
	if err != nil {
		t.Peers.CountMalformed()
		return false, false, err
	}
	r, err := t.acquireForRepair(ctx, id)
	if r != nil {
		defer r.mu.Unlock()
	}
	switch {
	case err != nil:
		return false, false, err
	case t.shard(id).hasFragmentsBeyond(id, extentOf(other)):
		return false, true, errPartial
	case r == nil:
		return false, true, nil
	}
	return !extentOf(other).covers(r.latest), !extentOf(r.latest).covers(other), nil
}

// State returns the latest state of a cart as a payload, or nil if the cart does not exist. It may load the cart. Call
// held with the start id of each peer that acknowledges the payload.
func (t *Table) State(ctx context.Context, id [16]byte) (payload []byte, held func(holder uint64), err error) {
	r, err := t.acquireForRepair(ctx, id)
	if r == nil {
		return nil, nil, err
	}
	defer r.mu.Unlock()
	payload, held = r.wholeLocked()
	return payload, held, nil
}

// Durable returns the durable state of a cart as a payload, or nil if there is none. It may load the cart.
func (t *Table) Durable(ctx context.Context, id [16]byte) (payload []byte, err error) {
	r, err := t.acquireForRepair(ctx, id)
	if r == nil {
		return nil, err
	}
	defer r.mu.Unlock()
	if r.durable == nil {
		return nil, nil
	}
	return statePayload(r.durable), nil
}
