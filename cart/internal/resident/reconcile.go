package resident

import (
	"maps"
	"slices"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/slots"
)

// The functions in this file apply what package repair finds in the store: by a scan, in the change log, or by a recheck.

// BeginScan returns the indexable slots that are not indexed yet, or all of them, and marks them as being scanned.
func (t *Table) BeginScan(all bool) [slots.Count / 64]uint64 {
	var wanted slotSet
	for i := range t.shards {
		sh := &t.shards[i]
		sh.mu.Lock()
		sh.scanning = sh.indexableLocked()
		if !all {
			sh.scanning &^= sh.indexed
		}
		wanted.addShard(i, sh.scanning)
		sh.mu.Unlock()
	}
	return wanted
}

// CompareScan checks a shard's index against its stored versions, for the slots that were scanned and are still owned. It
// corrects the entries of carts that are not in memory, and returns the resident carts that differ. They stay awake until they
// are passed to [Table.Reconcile].
func (t *Table) CompareScan(shard int, stored map[rules.ID]uint64) []source.Difference {
	sh := &t.shards[shard]
	return slices.DeleteFunc(sh.compare(stored), func(d source.Difference) bool { return !sh.pin(d.ID) })
}

// scanResult is what a scan has found in one shard.
type scanResult struct {
	stored map[rules.ID]uint64
	read   shardSlots // the slots that were scanned
	first  shardSlots // those that were scanned for the first time
}

func (sh *shard) compare(stored map[rules.ID]uint64) []source.Difference {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	scan := scanResult{stored: stored, read: sh.scanning, first: sh.scanning &^ sh.indexed}
	sh.scanning = 0
	if scan.read == 0 {
		return nil
	}
	sh.indexed |= scan.read
	empty := scan.first
	for id, version := range stored {
		empty &^= slotBit(id)
		if _, known := sh.slot(id).versions.Get(id); !known && scan.read.has(id) {
			sh.setVersionLocked(id, version)
		}
	}
	sh.verified |= empty & sh.own

	var differ []source.Difference
	var outdated []store.StoredVersion // the index entries of the carts that differ and are not resident
	for id, indexed := range sh.versionsInLocked(scan.read) {
		version, found := stored[id]
		switch {
		case found && version == indexed:
		case !sh.table.Mode.SharesStore() && !scan.differsLocally(id):
		case sh.isResidentLocked(id):
			differ = append(differ, source.Difference{ID: id, First: found && scan.first.has(id)})
		default:
			outdated = append(outdated, store.StoredVersion{ID: id, Version: indexed})
		}
	}
	sh.correctIndexLocked(scan, outdated)
	return differ
}

// differsLocally reports whether a local store can differ from the index in this way: by its contents at the first scan of a
// slot, and by purges later. Any other difference is a commit that is in progress.
func (s scanResult) differsLocally(id rules.ID) bool {
	_, found := s.stored[id]
	if s.first.has(id) {
		return found
	}
	return !found
}

// correctIndexLocked handles the index entries that differ from the store, for carts that are not resident. With a shared store,
// differences arise from other nodes' commits and from rollbacks.
func (sh *shard) correctIndexLocked(scan scanResult, outdated []store.StoredVersion) {
	before := sh.suspects
	sh.suspects = make(map[rules.ID]uint64)
	for id, version := range before {
		if !scan.read.has(id) {
			sh.suspects[id] = version
		}
	}
	for _, indexed := range outdated {
		id := indexed.ID
		version, found := scan.stored[id]
		suspected, again := before[id]
		differedBefore := again && suspected == indexed.Version
		erased := indexed.Version == source.ErasedVersion(id)
		omitsStored := found && scan.first.has(id) && !erased // a peer's deltas arrived before the slot's first scan
		switch {
		case found && !sh.table.Mode.SharesStore():
			sh.setVersionLocked(id, version) // a peer's delta arrived before the scan; the next load computes the combined version
		case omitsStored:
			sh.shiftVersionLocked(id, version) // as if they had arrived after it
		case sh.fragments[id] != nil || sh.loads[id] != nil: // a commit or load may be in progress
		case erased:
			sh.eraseAgainLocked(id)
		case !differedBefore:
			sh.suspects[id] = indexed.Version // it may have been committed during the scan, so wait for the next one
		case found:
			sh.setVersionLocked(id, version)
		default:
			sh.unindexLocked(id)
		}
	}
}

// pin keeps a cart awake until Reconcile has handled it. It returns false if the cart is not resident.
func (sh *shard) pin(id rules.ID) bool {
	r := sh.lock(id)
	if r == nil {
		return false
	}
	defer r.mu.Unlock()
	r.pinned = true
	return true
}

// Reconcile handles a cart that [Table.CompareScan] or [Table.PinIfDifferent] has pinned. Either the store has changes from a
// node that has died since, or it has lost changes. A dirty cart differs anyway and is not refreshed, except in the first scan
// of its slot, when it came from a peer rather than from the store, and after entries of the log may have been missed.
func (t *Table) Reconcile(d source.Difference) {
	r := t.shard(d.ID).lock(d.ID)
	if r == nil {
		return
	}
	defer r.mu.Unlock()
	r.pinned = false
	switch {
	case !d.First && r.dirtyLocked():
		if t.Mode.SharesStore() {
			r.stored = extent{} // the store may have lost changes, so save the whole cart regardless of other nodes' watermarks
		}
		if d.Missed {
			t.refreshFromStoreLocked(r)
		}
	case t.Clock.Moment().Purged(r.latest): // the store has purged it too
		t.dropLocked(r)
	default:
		t.refreshFromStoreLocked(r)
	}
}

// IsCurrent reports whether a cart is neither being refreshed nor waiting for another attempt.
func (t *Table) IsCurrent(id rules.ID) bool { return t.freshnessOf(id) == current }

// IsRefreshing reports whether a cart is being read from the store, and perhaps from the peers.
func (t *Table) IsRefreshing(id rules.ID) bool { return t.freshnessOf(id) == refreshing }

func (t *Table) freshnessOf(id rules.ID) freshness {
	r := t.shard(id).awake(id)
	if r == nil {
		return current // any other cart stays awake
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.freshness
}

// NoteLogged handles the part of a log entry that needs no cart. It reports whether the cart is resident or being loaded.
// Any later load reads the logged change itself.
func (t *Table) NoteLogged(e store.StoredVersion) (inUse bool) {
	sh := t.shard(e.ID)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if e.Version == source.ErasedVersion(e.ID) {
		sh.rememberErasureLocked(e.ID)
	}
	inUse = sh.isResidentLocked(e.ID) || sh.loads[e.ID] != nil
	if !inUse {
		sh.followed[e.ID].notifyLocked()
	}
	return inUse
}

// CatchUp starts refreshing a resident cart unless it is known to include a logged version. busy reports that the cart is being
// read from the store already, perhaps too early, so the call must be repeated.
func (t *Table) CatchUp(id rules.ID, version uint64) (started, busy bool) {
	sh := t.shard(id)
	sh.mu.Lock()
	loading := sh.loads[id] != nil
	sh.mu.Unlock()
	if held, resident := sh.residentVersion(id); resident && held == version {
		return false, false
	}
	if loading {
		return false, true
	}
	r := sh.lock(id)
	if r == nil {
		return false, false
	}
	defer r.mu.Unlock()
	switch {
	case r.stored.version(id) == version && !r.behindLocked(): // it has changed again since it was saved
		return false, false
	case r.freshness == refreshing:
		return false, true
	}
	t.refreshFromStoreLocked(r)
	return true, false
}

// AppendCheckable appends the ids of a shard's resident carts, and of the remembered erasures that are in owned slots or
// have fragments. It also forgets the erasures that are too old.
func (t *Table) AppendCheckable(ids []rules.ID, shard int) []rules.ID {
	sh := &t.shards[shard]
	sh.mu.Lock()
	defer sh.mu.Unlock()
	from := len(ids)
	ids = slices.AppendSeq(ids, maps.Keys(sh.carts))
	for i := range sh.slots {
		for id := range sh.slots[i].idle.All() {
			ids = append(ids, id)
		}
	}
	var old []rules.ID
	for id, at := range sh.erasures.All() {
		responsible := sh.own.has(id) || sh.fragments[id] != nil
		switch {
		case t.ticks.Load()-int64(at) > int64(store.ErasureLogAge/clock.Tick):
			old = append(old, id)
		case responsible && !sh.isResidentLocked(id):
			ids = append(ids, id)
		}
	}
	for _, id := range old {
		sh.erasures.Delete(id)
	}
	slices.SortFunc(ids[from:], source.CompareIDs) // the store then reads its index in order
	return ids
}

// PinIfDifferent reports whether a cart is resident with a version other than the stored one, which is 0 if there is none. The
// cart then stays awake until it is passed to [Table.Reconcile].
func (t *Table) PinIfDifferent(id rules.ID, stored uint64) bool {
	sh := t.shard(id)
	return sh.differsFromStore(id, stored) && sh.pin(id)
}

// differsFromStore compares a resident cart with its stored version. If the store has lost the cart's erasure, it erases the cart again.
func (sh *shard) differsFromStore(id rules.ID, stored uint64) bool {
	sh.mu.Lock()
	_, erased := sh.erasures.Get(id)
	erasureLost := erased && stored != source.ErasedVersion(id)
	if erasureLost {
		sh.eraseAgainLocked(id)
	}
	sh.mu.Unlock()
	if !erasureLost {
		version, resident := sh.residentVersion(id)
		return resident && version != stored
	}
	r := sh.lock(id)
	if r == nil {
		return false
	}
	defer r.mu.Unlock()
	sh.table.joinStateLocked(r, &crdt.State{Erased: true}, knownSafe) // it may have been loaded from the restored store
	return true
}

// eraseAgainLocked saves the tombstone of a cart.
func (sh *shard) eraseAgainLocked(id rules.ID) {
	erased := &crdt.Delta{State: crdt.State{Erased: true}}
	sh.addFragmentLocked(id, erased, tombstonePayload(), knownSafe, noPeer)
}

// RememberErasure records that a cart was erased, so that a restore of the database does not bring it back.
func (t *Table) RememberErasure(id rules.ID) {
	sh := t.shard(id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.rememberErasureLocked(id)
}

func (sh *shard) rememberErasureLocked(id rules.ID) {
	if _, known := sh.erasures.Get(id); !known {
		sh.erasures.Set(id, uint64(sh.table.ticks.Load()))
	}
}
