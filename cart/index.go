package cart

import (
	"bytes"
	"iter"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// The index tells of every cart in the slots that this node keeps, resident or not, which version it has of it, by
// [VersionHash]. A digest for each slot, which is the XOR of the versions in it, is what two nodes compare.
//
// Of a cart that is not resident the version is the one that was stored, with the fragments
// that came since: it may be wrong where a fragment did not begin where the store ended. Then digests
// differ that need not, and repair, which loads the cart, sets it right.

// version returns the version of a cart, or 0 if it is not in the index. The shard is locked.
func (sh *shard) versionLocked(id rules.ID) uint64 {
	version, _ := sh.slot(id).versions.Get(id)
	return sh.currentVersionLocked(id, version)
}

// present returns the version of a cart of which versions has another one as long as the cart is awake. The shard is
// locked.
func (sh *shard) currentVersionLocked(id rules.ID, version uint64) uint64 {
	if r := sh.carts[id]; r != nil {
		version ^= r.versionShift
	}
	return version
}

// setVersion notes the version of a cart. The shard is locked.
func (sh *shard) setVersionLocked(id rules.ID, version uint64) {
	sh.shiftVersionLocked(id, sh.versionLocked(id)^version)
}

// shiftVersion notes a difference between the version of a cart and the one before. The shard is locked.
func (sh *shard) shiftVersionLocked(id rules.ID, difference uint64) {
	if !sh.service.mode.clustered() {
		return // a node that is alone compares nothing
	}
	sh.digests[slotInShard(id)] ^= difference
	versions := &sh.slot(id).versions
	version, _ := versions.Get(id)
	versions.Set(id, version^difference)
}

// unindex takes a cart out of the index. The shard is locked.
func (sh *shard) unindexLocked(id rules.ID) {
	sh.digests[slotInShard(id)] ^= sh.versionLocked(id)
	sh.slot(id).versions.Delete(id)
	delete(sh.suspects, id)
}

// indexes reports whether a cart is in the index, which it is while it is stored, as far as this node knows.
func (sh *shard) isIndexed(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	_, known := sh.slot(id).versions.Get(id)
	return known
}

// forgetVersion takes a cart out of the index that is not stored, if nothing is known of it here.
func (sh *shard) forgetVersion(id rules.ID) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if !sh.inMemoryLocked(id) {
		sh.unindexLocked(id)
	}
}

// reindex notes that a resident cart has moved from one state to another. r.mu is locked.
func (s *Service) reindexLocked(r *resident, from, to *crdt.State) {
	if !s.mode.clustered() {
		return
	}
	sh := s.shard(r.id)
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

// stepHash is the difference between the versions of two vectors, of which the second descends from the
// first.
func stepHash(id rules.ID, from, to crdt.VV) (sum uint64) {
	for i, k := 0, 0; k < len(to); k++ {
		switch {
		case i < len(from) && from[i] == to[k]:
			i++
		case i < len(from) && from[i].Replica == to[k].Replica:
			sum ^= store.VectorHash(id, from[i:i+1]) ^ store.VectorHash(id, to[k:k+1])
			i++
		default:
			sum ^= store.VectorHash(id, to[k:k+1])
		}
	}
	return sum
}

// spanHash is the difference that a delta makes to the version of a cart that had just its base.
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

// versionsFrom returns what the index has of the slot of from, sorted by id and beginning at from.
func (sh *shard) versionsFrom(from rules.ID) (versions []store.StoredVersion) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for id, version := range sh.versionsInLocked(slotBit(from)) {
		if bytes.Compare(id[:], from[:]) >= 0 {
			versions = append(versions, store.StoredVersion{ID: id, Version: version})
		}
	}
	slices.SortFunc(versions, func(a, b store.StoredVersion) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	return versions
}

// versionsIn yields what the index has of some slots. Meanwhile versions may change, but no cart enter or leave the index. The
// shard is locked.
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
