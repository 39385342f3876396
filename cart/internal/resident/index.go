package resident

import (
	"iter"
	"maps"
	"slices"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// The index maps carts to their [store.VersionHash]. While the node follows the change log, it is partial, and has only
// the carts in memory. Otherwise it has every cart in this node's slots, resident or not. A slot's digest is the XOR of
// its versions, and anti-entropy then compares digests.
//
// The version of a cart that is not resident is its stored version, adjusted by the fragments that arrived since. That
// is wrong if a fragment does not start where the stored state ends. The digests then differ needlessly, and repair
// corrects the index by loading the cart.

// versionLocked returns the indexed version of a cart, or 0 if it is not indexed.
func (sh *shard) versionLocked(id rules.ID) uint64 {
	version, _ := sh.slot(id).versions.Get(id)
	return sh.currentVersionLocked(id, version)
}

// residentVersion returns the version of a resident cart, without waking it. A standalone node hashes the state, because
// an index would cost each write another lock.
func (sh *shard) residentVersion(id rules.ID) (version uint64, resident bool) {
	if sh.table.Mode.Clustered() {
		sh.mu.Lock()
		defer sh.mu.Unlock()
		return sh.versionLocked(id), sh.isResidentLocked(id)
	}
	r := sh.peek(id)
	if r == nil {
		return 0, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return store.VersionHash(id, r.latest), true
}

// currentVersionLocked corrects a version from the off-heap table, which is not updated while its cart is awake.
func (sh *shard) currentVersionLocked(id rules.ID, version uint64) uint64 {
	if r := sh.carts[id]; r != nil {
		version ^= r.versionShift
	}
	return version
}

func (sh *shard) setVersionLocked(id rules.ID, version uint64) {
	sh.shiftVersionLocked(id, sh.versionLocked(id)^version)
}

// shiftVersionLocked XORs difference into the cart's version and its slot's digest.
func (sh *shard) shiftVersionLocked(id rules.ID, difference uint64) {
	if !sh.table.Mode.Clustered() {
		return // a standalone node needs no index
	}
	sh.digests[slotInShard(id)] ^= difference
	versions := &sh.slot(id).versions
	version, _ := versions.Get(id)
	versions.Set(id, version^difference)
}

func (sh *shard) unindexLocked(id rules.ID) {
	sh.digests[slotInShard(id)] ^= sh.versionLocked(id)
	sh.slot(id).versions.Delete(id)
	delete(sh.suspects, id)
}

// SetPartialIndex reduces the index to the carts in memory, or prepares it for being filled from the store.
func (t *Table) SetPartialIndex(partial bool) {
	for i := range t.shards {
		sh := &t.shards[i]
		sh.mu.Lock()
		sh.partial = partial
		sh.indexed, sh.scanning = 0, 0
		sh.suspects = nil
		for id := range maps.Collect(sh.versionsInLocked(allOfShard)) {
			sh.unindexIfDroppedLocked(id)
		}
		sh.mu.Unlock()
	}
}

// isIndexed reports whether a cart is in the index, which means that this node believes it to exist.
func (sh *shard) isIndexed(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	_, known := sh.slot(id).versions.Get(id)
	return known
}

// forgetVersion removes a cart that the store does not have from the index, unless it is in memory.
func (sh *shard) forgetVersion(id rules.ID) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if !sh.inMemoryLocked(id) {
		sh.unindexLocked(id)
	}
}

// reindexLocked updates the index after r has changed from one state to another. from is nil if the previous state is
// unknown. The caller must hold r.mu, but not the shard's lock.
func (t *Table) reindexLocked(r *Cart, from, to *crdt.State) {
	if !t.Mode.Clustered() {
		return
	}
	sh := t.shard(r.id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.touchLocked(r.id)
	if from == nil || from.Erased || to.Erased {
		sh.setVersionLocked(r.id, store.VersionHash(r.id, to))
		return
	}
	difference := stepHash(r.id, from.VV, to.VV)
	sh.digests[slotInShard(r.id)] ^= difference
	r.versionShift ^= difference
}

// stepHash returns the XOR of the version hashes of two vectors. It hashes only the entries that differ.
func stepHash(id rules.ID, from, to crdt.VV) (sum uint64) {
	for len(from) > 0 && len(to) > 0 {
		switch c := from[0].Compare(to[0]); {
		case c == 0:
			from, to = from[1:], to[1:]
		case c < 0:
			sum, from = sum^store.VectorHash(id, from[:1]), from[1:]
		default:
			sum, to = sum^store.VectorHash(id, to[:1]), to[1:]
		}
	}
	return sum ^ store.VectorHash(id, from) ^ store.VectorHash(id, to)
}

// spanHash returns the XOR of a cart's version hashes before and after d, assuming that the cart had exactly d's base.
func spanHash(id rules.ID, d *crdt.Delta) (sum uint64) {
	for i, e := range d.VV {
		base := d.Base.Get(e.Replica)
		if base == e.Seq {
			continue
		}
		sum ^= store.VectorHash(id, d.VV[i:i+1])
		if base > 0 {
			sum ^= store.VectorHash(id, crdt.VV{{Replica: e.Replica, Seq: base}})
		}
	}
	return sum
}

// versionsFrom returns the indexed versions in the slot of from, in id order and starting at from.
func (sh *shard) versionsFrom(from rules.ID) (versions []store.StoredVersion) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for id, version := range sh.versionsInLocked(slotBit(from)) {
		if source.CompareIDs(id, from) >= 0 {
			versions = append(versions, store.StoredVersion{ID: id, Version: version})
		}
	}
	slices.SortFunc(versions, func(a, b store.StoredVersion) int { return source.CompareIDs(a.ID, b.ID) })
	return versions
}

// versionsInLocked iterates over the indexed versions in some slots. The loop may change versions, but must not add or
// remove carts.
func (sh *shard) versionsInLocked(some shardSlots) iter.Seq2[rules.ID, uint64] {
	return func(yield func(rules.ID, uint64) bool) {
		for i := range some.all() {
			for id, version := range sh.slots[i].versions.All() {
				if !yield(id, sh.currentVersionLocked(id, version)) {
					return
				}
			}
		}
	}
}
