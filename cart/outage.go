package cart

import (
	"bytes"
	"context"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// This file is for a database that cannot be read. A node that starts then does not know what is stored, and
// will read it later; of what the others hold beside, they give it without having to load a cart.

// EachUnsaved is [Service.EachVersion] for the carts of which the store lacks something. A store that nodes do not
// share can go with its node: there it is for all.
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

// unsavedFrom returns the versions of the carts of the slot of from of which the store lacks something, sorted by id
// and beginning at from.
func (sh *shard) unsavedFrom(from rules.ID) (unsaved []store.StoredVersion) {
	maybe := make(map[rules.ID]*resident) // nil where there are fragments that the store lacks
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

// isDirty reports whether the store lacks anything of the cart.
func (r *resident) dirty() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.dirtyLocked()
}

// Unsaved returns what this node has of a cart and the store lacks, as payloads, or more. It loads nothing, but from a
// store that nodes do not share.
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

// parts returns the cart of id if it is awake, and those of its fragments that the store lacks.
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
