package cart

import (
	"fmt"
	"maps"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// EachLacking calls yield with payloads that include all of this node's unsaved changes, until yield returns false.
// Changes that arrive during the call may be omitted.
func (s *Service) EachLacking(yield func(id [16]byte, payload []byte) bool) {
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		ids := slices.Collect(maps.Keys(sh.carts))
		for id := range sh.fragments {
			if sh.carts[id] == nil {
				ids = append(ids, id)
			}
		}
		sh.mu.Unlock()
		for _, id := range ids {
			for _, payload := range sh.unsavedPayloads(id) {
				if !yield(id, payload) {
					return
				}
			}
		}
	}
}

// unsavedPayloads returns payloads that include all unsaved changes of a cart.
func (sh *shard) unsavedPayloads(id rules.ID) (payloads [][]byte) {
	r, parts := sh.unsavedParts(id)
	if r != nil {
		r.mu.Lock()
		if r.dirtyLocked() {
			payload, _ := r.wholeLocked()
			payloads = append(payloads, payload)
		}
		r.mu.Unlock()
	}
	for _, g := range parts {
		payloads = append(payloads, crdt.AppendDelta(nil, g.delta()))
	}
	return payloads
}

// TakeUp restores a payload from the spill file, in which the previous process left its unsaved changes. The changes
// count as durable, because clients may have seen them, and are saved in due course. TakeUp accepts even carts that
// appear long expired: the clock is unverified at startup, and a purge deletes them if it was right.
//
// The payload must have passed a checksum, so a decoding error wraps [store.ErrNewer].
func (s *Service) TakeUp(id [16]byte, payload []byte) error {
	d, err := crdt.DecodeDelta(payload)
	if err != nil {
		return fmt.Errorf("%w: %v: a change cannot be decoded: %w", store.ErrNewer, rules.ID(id), err)
	}
	if _, lacks := s.receive(0, id, d, payload, true); lacks {
		sh := s.shard(id)
		sh.mu.Lock()
		defer sh.mu.Unlock()
		sh.addFragmentLocked(id, d, payload, true, 0)
	}
	return nil
}

// Saved reports whether this node has no unsaved changes of a cart.
func (s *Service) Saved(id [16]byte) bool {
	r, parts := s.shard(id).unsavedParts(id)
	return len(parts) == 0 && (r == nil || !r.dirty())
}
