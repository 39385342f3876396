package cart

import (
	"maps"
	"math"
	"sync/atomic"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/internal/base/slots"
)

// This file is for a region with more nodes than a cart has owners. A node indexes the slots that it owns
// and is told of their changes. It keeps what it has of those that it is handing over, and for a while of any that
// something came for: who replicates tells only later that they are to be handed over. Of the rest it keeps what the store
// lacks. A resident cart that this node does not own is a visitor: nobody tells it of its changes. So is one that was
// resident when its slot was gained.

// ownership is the part of the slot assignment that is not kept per shard.
type ownership struct {
	placed   atomic.Bool  // the node knows which slots it owns
	verified atomic.Bool  // all owned slots have been verified since the node last gained any
	gained   sched.Signal // notified when slots need to be read from the store
}

// Keep tells which slots this node owns, and which it keeps for a handover: the bit slot%64 of the word slot/64.
// Those that it gains are indexed soon, and [Service.Seeded] then. Of those that are neither it lets go
// what is in memory and in the index, once the store has it; nothing is deleted from the store. One call is made at
// a time. A node that is alone keeps all.
func (s *Service) Keep(own, handover [slots.Count / 64]uint64) {
	if !s.mode.clustered() {
		return
	}
	gained := false
	for i := range s.shards {
		own, handover := (*slotSet)(&own).ofShard(i), (*slotSet)(&handover).ofShard(i)
		if s.shards[i].assign(own, handover) {
			gained = true
		}
	}
	s.ownership.placed.Store(true)
	if gained {
		s.ownership.verified.Store(false)
		s.ownership.gained.Notify()
	}
}

// Seeded returns the slots that this node owns of which Digests and EachVersion tell of every cart that is stored.
func (s *Service) Seeded() [slots.Count / 64]uint64 {
	var seeded slotSet
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		seeded.addShard(i, sh.indexed)
		sh.mu.Unlock()
	}
	return seeded
}

// Indexed reports whether these are all that this node owns, and it knows which it does.
func (s *Service) Indexed() bool {
	if !s.mode.clustered() || !s.ownership.placed.Load() {
		return false
	}
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		missing := sh.own &^ sh.indexed
		sh.mu.Unlock()
		if missing != 0 {
			return false
		}
	}
	return true
}

// kept returns the slots of which the shard lets go nothing. The shard is locked.
func (sh *shard) keptLocked() shardSlots { return sh.own | sh.handover | sh.recent[0] | sh.recent[1] }

// assign tells which slots are own, and which are kept for a handover. It reports whether some are own that were not.
func (sh *shard) assign(own, handover shardSlots) (gained bool) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	before := sh.keptLocked()
	gained = own&^sh.own != 0
	if changed := own ^ sh.own; changed != 0 {
		for i := range changed.all() {
			sh.slots[i].tenure++ // those that rest wake as visitors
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
	sh.scanning &= own
	sh.indexed &= own
	sh.verified &= own
	sh.releaseLocked(before&^sh.keptLocked(), math.MaxInt64)
	return gained
}

// touch notes that something came for a cart that others own. The shard is locked.
func (sh *shard) touchLocked(id rules.ID) { sh.recent[0] |= slotBit(id) &^ sh.own }

// age lets a tick of the janitor pass for the slots that are not own.
func (sh *shard) age(now int64) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	before := sh.keptLocked()
	sh.recent = [2]shardSlots{0, sh.recent[0]}
	sh.releaseLocked(before&^sh.keptLocked(), now-1)
	sh.evictNonOwnedLocked(now - 1)
}

// release lets go of some slots. What is not clean, or was used since a tick, stays for now, in the index as well. The
// shard is locked.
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

// evictVisitors evicts the carts that are clean, whose slots are not kept, and that were not used since a tick. The
// shard is locked.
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

// lapse takes a cart out of the index that has left memory, if its slot is not kept. The shard is locked.
func (sh *shard) unindexIfDroppedLocked(id rules.ID) {
	if !sh.keptLocked().has(id) && !sh.inMemoryLocked(id) {
		sh.unindexLocked(id)
	}
}
