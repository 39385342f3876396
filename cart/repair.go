package cart

import (
	"context"
	"errors"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/slots"
)

// Digests returns a digest of each slot: of two nodes, equal slots have equal digests.
func (s *Service) Digests() *[slots.Count]uint64 {
	digests := new([slots.Count]uint64)
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		copy(digests[i*slotsPerShard:], sh.digests[:])
		sh.mu.Unlock()
	}
	return digests
}

// EachVersion calls yield with each cart of the slot of from and its version, sorted by id and beginning at
// from, until it returns false.
func (s *Service) EachVersion(from [16]byte, yield func(id [16]byte, version uint64) bool) {
	for _, v := range s.shard(from).versionsFrom(from) {
		if !yield(v.ID, v.Version) {
			return
		}
	}
}

// acquireForRepair returns the resident cart of id, locked, loaded from the store where it has to be, or nil where
// there is no such cart, or only a part of it that nothing can be done with. It sets right what the index says.
func (s *Service) acquireForRepair(ctx context.Context, id rules.ID) (*resident, error) {
	r, err := s.loader.acquire(ctx, id, false)
	switch {
	case errors.Is(err, rules.ErrNotFound):
		s.shard(id).forgetVersion(id)
		return nil, nil
	case errors.Is(err, errPartial), errors.Is(err, store.ErrDamaged): // a whole state makes it a cart again
		return nil, nil
	case errors.Is(err, store.ErrNewer): // what peers have is kept beside it, and repair goes on
		return nil, nil
	case err != nil:
		return nil, err
	case s.clock.Moment().Purged(r.latest):
		s.dropLocked(r)
		r.mu.Unlock()
		return nil, nil
	}
	return r, nil
}

// drop lets go a cart that every node deletes. r.mu is locked.
func (s *Service) dropLocked(r *resident) {
	if !r.cleanLocked() {
		return
	}
	sh := s.shard(r.id)
	sh.mu.Lock()
	sh.removeLocked(r)
	sh.mu.Unlock()
	sh.forgetVersion(r.id)
}

// Vector returns the encoded version vector of a cart, which it may load; known is false where there is no
// such cart.
func (s *Service) Vector(ctx context.Context, id [16]byte) (vector []byte, known bool, err error) {
	r, err := s.acquireForRepair(ctx, id)
	if r == nil {
		return nil, false, err
	}
	defer r.mu.Unlock()
	return crdt.AppendState(nil, &crdt.State{VV: r.latest.VV, Erased: r.latest.Erased}), true, nil
}

// Compare tells whether this node has something of a cart that a version vector lacks, and the other way
// round. It may load the cart. An error with behind says that this node has fragments that the vector lacks, and
// cannot join them with what else it has.
func (s *Service) Compare(ctx context.Context, id [16]byte, vector []byte) (ahead, behind bool, err error) {
	other, err := crdt.DecodeState(vector)
	if err != nil {
		s.counters.rejected.malformed.Add(1)
		return false, false, err
	}
	r, err := s.acquireForRepair(ctx, id)
	if r != nil {
		defer r.mu.Unlock()
	}
	switch {
	case err != nil:
		return false, false, err
	case s.shard(id).hasFragmentsBeyond(id, extentOf(other)):
		return false, true, errPartial
	case r == nil:
		return false, true, nil
	}
	return !extentOf(other).covers(r.latest), !extentOf(r.latest).covers(other), nil
}

// State returns the whole latest state of a cart, as a payload, and what to call when a peer holds it,
// with its start id. It may load the cart. A nil payload says that there is no such cart.
func (s *Service) State(ctx context.Context, id [16]byte) (payload []byte, held func(holder uint64), err error) {
	r, err := s.acquireForRepair(ctx, id)
	if r == nil {
		return nil, nil, err
	}
	defer r.mu.Unlock()
	payload, held = r.wholeLocked()
	return payload, held, nil
}

// Durable returns the whole durable state of a cart, as a payload. It may load the cart. A nil payload says that there
// is no such cart, as far as others are to know.
func (s *Service) Durable(ctx context.Context, id [16]byte) (payload []byte, err error) {
	r, err := s.acquireForRepair(ctx, id)
	if r == nil {
		return nil, err
	}
	defer r.mu.Unlock()
	if r.durable == nil {
		return nil, nil
	}
	return statePayload(r.durable), nil
}

// whole returns the latest state as a payload, and what to call when a peer holds it. r.mu is locked.
func (r *resident) wholeLocked() (payload []byte, held func(holder uint64)) {
	pending := slices.Clone(r.pending)
	return crdt.AppendDelta(nil, &crdt.Delta{State: *r.latest}), func(holder uint64) {
		r.mu.Lock()
		defer r.mu.Unlock()
		for _, c := range pending {
			r.addHolderLocked(c, holder)
		}
		r.advanceLocked()
	}
}
