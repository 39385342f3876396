package resident

import (
	"context"
	"maps"
	"math/bits"
	"slices"
	"time"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/slots"
)

// EachUnsaved is like [Table.EachVersion], but yields only carts with unsaved changes. A node that starts during a
// database outage needs these from its peers, and reads the rest later. With local stores it yields all carts, since a
// local store can be lost with its node.
func (t *Table) EachUnsaved(from [16]byte, yield func(id [16]byte, version uint64) bool) {
	if !t.Mode.SharesStore() {
		t.EachVersion(from, yield)
		return
	}
	for _, v := range t.shard(from).unsavedFrom(from) {
		if !yield(v.ID, v.Version) {
			return
		}
	}
}

// UnsavedDigests is like [Table.Digests] for the carts that [Table.EachUnsaved] yields from a shared store.
func (t *Table) UnsavedDigests() *[slots.Count]uint64 {
	digests := new([slots.Count]uint64)
	for i := range t.shards {
		for _, v := range t.shards[i].unsavedVersions(func(rules.ID) bool { return true }) {
			digests[slots.Of(v.ID)] ^= v.Version
		}
	}
	return digests
}

// overdueAfter leaves a cart's second owner time to save it, even at [flush.MaxPause].
const overdueAfter = 10 * time.Second

// Overdue reports whether this node has changes that should have been saved by now. Peers that missed them cannot find
// them in the change log.
func (t *Table) Overdue() bool {
	return t.DeferredUpTo(t.Clock.Elapsed() - int64(overdueAfter))
}

// unsavedFrom returns the versions of the dirty carts in the slot of from, in id order and starting at from.
func (sh *shard) unsavedFrom(from rules.ID) []store.StoredVersion {
	unsaved := sh.unsavedVersions(func(id rules.ID) bool {
		return slotInShard(id) == slotInShard(from) && source.CompareIDs(id, from) >= 0
	})
	slices.SortFunc(unsaved, func(a, b store.StoredVersion) int { return source.CompareIDs(a.ID, b.ID) })
	return unsaved
}

// unsavedVersions returns the versions of the wanted carts that have unsaved changes, in any order.
func (sh *shard) unsavedVersions(wanted func(rules.ID) bool) (unsaved []store.StoredVersion) {
	maybe := make(map[*Cart]uint64)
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

// UnsavedDurable is like [Table.Unsaved] with a shared store, but returns only durable changes, as a remote region
// needs.
func (t *Table) UnsavedDurable(id [16]byte) (payloads [][]byte) {
	r, parts := t.shard(id).unsavedParts(id)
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
func (t *Table) Unsaved(ctx context.Context, id [16]byte) (payloads [][]byte, err error) {
	if !t.Mode.SharesStore() {
		payload, _, err := t.State(ctx, id)
		if payload != nil {
			payloads = [][]byte{payload}
		}
		return payloads, err
	}
	return t.shard(id).unsavedPayloads(id), nil
}

// unsavedParts returns the cart if it is awake, and its unsaved fragments.
func (sh *shard) unsavedParts(id rules.ID) (r *Cart, parts []fragment) {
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

// EachLacking calls yield with payloads that include all of this node's unsaved changes, until yield returns false.
// Changes that arrive during the call may be omitted.
func (t *Table) EachLacking(yield func(id [16]byte, payload []byte) bool) {
	for i := range t.shards {
		sh := &t.shards[i]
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
			payloads = append(payloads, statePayload(r.latest))
		}
		r.mu.Unlock()
	}
	for _, g := range parts {
		payloads = append(payloads, crdt.AppendDelta(nil, g.delta()))
	}
	return payloads
}

// Saved reports whether this node has no unsaved changes of a cart.
func (t *Table) Saved(id [16]byte) bool {
	r, parts := t.shard(id).unsavedParts(id)
	if len(parts) > 0 {
		return false
	}
	return r == nil || !r.dirty()
}
