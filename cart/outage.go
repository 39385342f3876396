package cart

import (
	"bytes"
	"context"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// EachUnsaved is like [Service.EachVersion], but yields only carts with unsaved changes. A node that starts during a
// database outage needs these from its peers, and reads the rest later. With local stores it yields all carts, since a
// local store can be lost with its node.
func (s *Service) EachUnsaved(from [16]byte, yield func(id [16]byte, version uint64) bool) {
	if !s.mode.sharesStore() {
		s.EachVersion(from, yield)
		return
	}
	for _, v := range s.shard(from).unsavedFrom(from) {
		if !yield(v.ID, v.Version) {
			return
		}
	}
}

// unsavedFrom returns the versions of the dirty carts in the slot of from, in id order and starting at from.
func (sh *shard) unsavedFrom(from rules.ID) (unsaved []store.StoredVersion) {
	maybe := make(map[rules.ID]*resident) // nil for a cart with unsaved fragments
	versions := make(map[rules.ID]uint64)
	wanted := func(id rules.ID) bool {
		return slotInShard(id) == slotInShard(from) && bytes.Compare(id[:], from[:]) >= 0
	}
	sh.mu.Lock()
	for id, r := range sh.carts {
		if wanted(id) {
			maybe[id], versions[id] = r, sh.versionLocked(id)
		}
	}
	for id, f := range sh.fragments {
		if wanted(id) && !f.allSavedLocked() {
			maybe[id], versions[id] = nil, sh.versionLocked(id)
		}
	}
	sh.mu.Unlock()
	for id, r := range maybe {
		if r == nil || r.dirty() {
			unsaved = append(unsaved, store.StoredVersion{ID: id, Version: versions[id]})
		}
	}
	slices.SortFunc(unsaved, func(a, b store.StoredVersion) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	return unsaved
}

// dirty is like dirtyLocked, but takes the lock.
func (r *resident) dirty() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.dirtyLocked()
}

// Unsaved returns payloads that include all of this node's unsaved changes to a cart. It does not load from a shared
// store, so it works during a database outage.
func (s *Service) Unsaved(ctx context.Context, id [16]byte) (payloads [][]byte, err error) {
	if !s.mode.sharesStore() {
		payload, _, err := s.State(ctx, id)
		if payload != nil {
			payloads = [][]byte{payload}
		}
		return payloads, err
	}
	return s.shard(id).unsavedPayloads(id), nil
}

// unsavedParts returns the cart if it is awake, and its unsaved fragments.
func (sh *shard) unsavedParts(id rules.ID) (r *resident, parts []fragment) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if f := sh.fragments[id]; f != nil {
		for _, g := range f.deltas {
			if !g.saved {
				parts = append(parts, g)
			}
		}
	}
	return sh.carts[id], parts
}
