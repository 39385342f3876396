package cart

import (
	"fmt"
	"maps"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// EachLacking calls yield with what this node holds and its store lacks, as payloads, until it returns false. What comes
// meanwhile may be left out.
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

// lacking returns what the store lacks of a cart, as payloads, or more.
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

// TakeUp joins a payload that a node held when it ended, and that its store lacked: this node holds it then, and has it
// saved. Whoever was told of it may read it. So it does with what seems to have expired long ago: at the start nobody can
// tell yet whether the clock is right, and a purge deletes it where it is.
//
// The payload has passed a checksum, so errors wrap [ErrNewer].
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

// Saved reports whether the store has all that this node has of a cart.
func (s *Service) Saved(id [16]byte) bool {
	r, parts := s.shard(id).unsavedParts(id)
	return len(parts) == 0 && (r == nil || !r.dirty())
}
