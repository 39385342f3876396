package cart

import (
	"context"
	"math/bits"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/slots"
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

// UnsavedDigests is like [Service.Digests] for the carts that [Service.EachUnsaved] yields from a shared store.
func (s *Service) UnsavedDigests() *[slots.Count]uint64 {
	digests := new([slots.Count]uint64)
	for i := range s.shards {
		for _, v := range s.shards[i].unsavedVersions(func(rules.ID) bool { return true }) {
			digests[slots.Of(v.ID)] ^= v.Version
		}
	}
	return digests
}

// overdueAfter is twice the longest regular delay of a save.
const overdueAfter = 10 * time.Second

// Overdue reports whether this node has changes that should have been saved by now. Peers that missed them cannot find
// them in the change log.
func (s *Service) Overdue() bool {
	return s.flusher.backlog.upTo(s.clock.Elapsed()-int64(overdueAfter)).Carts > 0
}

// unsavedFrom returns the versions of the dirty carts in the slot of from, in id order and starting at from.
func (sh *shard) unsavedFrom(from rules.ID) []store.StoredVersion {
	unsaved := sh.unsavedVersions(func(id rules.ID) bool {
		return slotInShard(id) == slotInShard(from) && compareIDs(id, from) >= 0
	})
	slices.SortFunc(unsaved, func(a, b store.StoredVersion) int { return compareIDs(a.ID, b.ID) })
	return unsaved
}

// unsavedVersions returns the versions of the wanted carts that have unsaved changes, in any order.
func (sh *shard) unsavedVersions(wanted func(rules.ID) bool) (unsaved []store.StoredVersion) {
	maybe := make(map[*resident]uint64)
	sh.mu.Lock()
	for id, r := range sh.carts {
		if wanted(id) {
			maybe[r] = sh.versionLocked(id)
		}
	}
	for id, f := range sh.fragments {
		if wanted(id) && !f.allSavedLocked() {
			delete(maybe, sh.carts[id])
			unsaved = append(unsaved, store.StoredVersion{ID: id, Version: f.versionLocked()})
		}
	}
	sh.mu.Unlock()
	for r, version := range maybe {
		if r.dirty() {
			unsaved = append(unsaved, store.StoredVersion{ID: r.id, Version: version})
		}
	}
	return unsaved
}

// versionLocked returns the version of a cart that has fragments. A partial index does not know the stored state that
// they build on. Unless they add up to the whole cart, the result then equals only that of the same fragments.
func (f *fragments) versionLocked() (version uint64) {
	sh := f.shard
	resident := sh.isResidentLocked(f.id)
	if resident || !sh.partial {
		version = sh.versionLocked(f.id)
	}
	if !sh.partial {
		return version
	}
	var whole extent
	for _, g := range f.deltas {
		if len(g.base) == 0 || whole.vv.Descends(g.base) {
			whole = whole.join(g.end)
		}
		version += bits.RotateLeft64(store.VectorHash(f.id, g.base), 1) + bits.RotateLeft64(g.end.version(f.id), 2)
	}
	if !resident && !slices.ContainsFunc(f.deltas, func(g fragment) bool { return !whole.includes(g.end) }) {
		return whole.version(f.id)
	}
	return version
}

// UnsavedDurable is like [Service.Unsaved] with a shared store, but returns only durable changes, as a remote region
// needs.
func (s *Service) UnsavedDurable(id [16]byte) (payloads [][]byte) {
	r, parts := s.shard(id).unsavedParts(id)
	if r != nil {
		r.mu.Lock()
		if r.durable != nil && r.dirtyLocked() {
			payloads = append(payloads, statePayload(r.durable))
		}
		r.mu.Unlock()
	}
	for _, g := range parts {
		if g.safe {
			payloads = append(payloads, crdt.AppendDelta(nil, g.delta()))
		}
	}
	return payloads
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
