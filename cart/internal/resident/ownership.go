package resident

import (
	"maps"
	"math"
	"sync/atomic"

	"cartd/cart/internal/sched"
	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/internal/base/slots"
)

// ownership is the part of the slot assignment that is not kept per shard.
//
// A node indexes the slots that it owns, and receives all their changes. It also keeps the slots that it is handing
// over. It briefly keeps any slot that received a change, because the replicator starts that handover only later. Of
// all other slots it keeps only unsaved changes.
//
// A resident cart in a slot that the node does not own is a non-owned copy, and must be refreshed before use. So is a
// cart that was already resident when its slot was gained.
type ownership struct {
	placed   atomic.Bool  // the node knows which slots it owns
	verified atomic.Bool  // all owned slots have been verified since the node last gained any
	gained   sched.Signal // notified when slots need to be read from the store
}

// Keep sets the slots that this node owns, and those that it keeps for a handover. Slot n is bit n%64 of word n/64.
//
// Gained slots are indexed in the background, and then appear in [Table.Seeded]. Carts in other slots leave memory
// and the index once they are saved, but are not deleted from the store. Calls must not overlap. A standalone node
// ignores them and keeps all slots.
func (t *Table) Keep(own, handover [slots.Count / 64]uint64) {
	if !t.Mode.Clustered() {
		return
	}
	gained := false
	for i := range t.shards {
		own, handover := (*slotSet)(&own).ofShard(i), (*slotSet)(&handover).ofShard(i)
		if t.shards[i].assign(own, handover) {
			gained = true
		}
	}
	t.ownership.placed.Store(true)
	if gained {
		t.ownership.verified.Store(false)
		t.ownership.gained.Notify()
	}
}

// Seeded returns the slots that are fully indexed, so that [Table.Digests] and [Table.EachVersion] cover all
// their stored carts. There are none while the node follows the change log.
func (t *Table) Seeded() [slots.Count / 64]uint64 {
	var seeded slotSet
	for i := range t.shards {
		sh := &t.shards[i]
		sh.mu.Lock()
		seeded.addShard(i, sh.indexed)
		sh.mu.Unlock()
	}
	return seeded
}

// Indexed reports whether this node knows which slots it owns, and either follows the change log or has indexed all
// of them.
func (t *Table) Indexed() bool {
	switch {
	case !t.Mode.Clustered() || !t.ownership.placed.Load():
		return false
	case t.Rollbacks.Following.Load():
		return true
	}
	for i := range t.shards {
		sh := &t.shards[i]
		sh.mu.Lock()
		missing := sh.own &^ sh.indexed
		sh.mu.Unlock()
		if missing != 0 {
			return false
		}
	}
	return true
}

// keptLocked returns the slots whose carts may stay in memory and in the index.
func (sh *shard) keptLocked() shardSlots { return sh.activeLocked() | sh.lingering }

// activeLocked returns the slots that this node owns, is handing over, or has just received a change in.
func (sh *shard) activeLocked() shardSlots { return sh.own | sh.handover | sh.recent[0] | sh.recent[1] }

// lingerLocked keeps the slots in before while the shared store is down. A handover then covers only unsaved changes, so the
// new owners can fetch the other carts only from this node's memory.
func (sh *shard) lingerLocked(before shardSlots) {
	sh.lingering = 0
	if sh.table.Store.Down.Load() {
		sh.lingering = before
	}
}

// indexableLocked returns the slots whose stored carts belong in a full index. Those in a local store must be handed over
// too, because no other node can read them.
func (sh *shard) indexableLocked() shardSlots {
	if sh.table.Mode.SharesStore() {
		return sh.own
	}
	return sh.own | sh.handover
}

// assign sets the shard's owned and handover slots, and reports whether it gained any to own or to index.
func (sh *shard) assign(own, handover shardSlots) (gained bool) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	before := sh.keptLocked()
	indexable := sh.indexableLocked()
	gained = own&^sh.own != 0
	if changed := own ^ sh.own; changed != 0 {
		for i := range changed.all() {
			sh.slots[i].tenure++ // idle carts will wake as non-owned copies
		}
		for id, r := range sh.carts {
			if changed.has(id) {
				sh.nonOwned[id] = r
			}
		}
		for id, n := range sh.followed {
			if changed.has(id) {
				n.notifyLocked()
			}
		}
	}
	sh.own, sh.handover = own, handover
	sh.scanning &= sh.indexableLocked()
	sh.indexed &= sh.indexableLocked()
	sh.verified &= own
	sh.lingerLocked(before)
	sh.releaseLocked(before&^sh.keptLocked(), math.MaxInt64)
	return gained || sh.indexableLocked()&^indexable != 0
}

// touchLocked records that a cart has changed, which keeps its slot for two ticks if it is not owned.
func (sh *shard) touchLocked(id rules.ID) { sh.recent[0] |= slotBit(id) &^ sh.own }

// age runs once per tick. It releases the non-owned slots without recent changes, and evicts unused non-owned
// copies.
func (sh *shard) age(now int64) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	before := sh.keptLocked()
	sh.recent = [2]shardSlots{0, sh.recent[0]}
	sh.lingerLocked(before)
	sh.releaseLocked(before&^sh.keptLocked(), now-1)
	sh.evictNonOwnedLocked(now - 1)
}

// releaseLocked evicts and unindexes the carts of the slots in gone. Awake carts that are not clean, or were used at or
// after the tick since, stay for now.
func (sh *shard) releaseLocked(gone shardSlots, since int64) {
	if gone == 0 {
		return
	}
	sh.evictNonOwnedLocked(since)
	for i := range gone.all() {
		for id, c := range sh.slots[i].idle.All() {
			sh.removeIdleLocked(id, c)
		}
	}
	for id := range maps.Collect(sh.versionsInLocked(gone)) {
		sh.unindexIfDroppedLocked(id)
	}
}

// evictNonOwnedLocked evicts the clean carts outside the kept slots that were last used before the tick since.
func (sh *shard) evictNonOwnedLocked(since int64) {
	kept := sh.keptLocked()
	for id, r := range sh.nonOwned {
		if kept.has(id) || !r.mu.TryLock() {
			continue
		}
		if r.cleanLocked() && r.used < since {
			sh.removeLocked(r)
		}
		r.mu.Unlock()
	}
}

// unindexIfDroppedLocked removes a cart from the index if it is no longer in memory. A full index keeps it if this node
// owns its slot, is handing the slot over, or has recently received a change in it.
func (sh *shard) unindexIfDroppedLocked(id rules.ID) {
	inFullIndex := !sh.partial && sh.keptLocked().has(id)
	if inFullIndex || sh.inMemoryLocked(id) {
		return
	}
	if sh.partial && sh.versionLocked(id) == source.ErasedVersion(id) {
		sh.rememberErasureLocked(id)
	}
	sh.unindexLocked(id)
}

// OwnsAll reports whether this node owns every slot.
func (t *Table) OwnsAll() bool {
	own := allOfShard
	for i := range t.shards {
		sh := &t.shards[i]
		sh.mu.Lock()
		own &= sh.own
		sh.mu.Unlock()
	}
	return own == allOfShard
}

// SlotsGained returns a channel that is closed when this node's slots next need to be read from the store, and whether it knows
// its slots yet.
func (t *Table) SlotsGained() (next <-chan struct{}, placed bool) {
	next = t.ownership.gained.Next()
	return next, t.ownership.placed.Load()
}

// RevisitSlots wakes the callers of [Table.SlotsGained], because the store has changed in a way that they cannot notice.
func (t *Table) RevisitSlots() { t.ownership.gained.Notify() }
