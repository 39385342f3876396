package cart

import (
	"maps"
	"slices"
	"sync"

	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/base/offheap"
)

// shard is a part of the carts. Who has its lock only tries for that of a resident; who has a
// resident's may take the shard's.
type shard struct {
	service *Service

	mu        sync.Mutex
	carts     map[rules.ID]*resident  // those that are awake
	peak      int                     // that carts has had since it was made
	loads     map[rules.ID]*load      // under way
	fragments map[rules.ID]*fragments // of carts that are not resident, and what a resident one still lacks the base of
	suspects  map[rules.ID]uint64     // of those that are not in memory, and differed from what was stored when that was last read
	slots     [slotsPerShard]slot
	digests   [slotsPerShard]uint64
	retained  [generations]generation

	own      shardSlots             // of which this node gets all changes
	handover shardSlots             // that it keeps beside these, until their owners have them
	recent   [2]shardSlots          // others, for which something came since the last tick, and since the one before
	scanning shardSlots             // own ones that are being read from the store
	indexed  shardSlots             // own ones of which versions tells of all that is stored
	verified shardSlots             // own ones of which the store has nothing that is not safe, but what is in memory
	nonOwned map[rules.ID]*resident // those of carts that were not told of all changes

	followed map[rules.ID]*notifier      // carts that somebody follows
	merged   map[rules.ID]crdt.Timestamp // guests' carts that went into customers', and when they expire
}

// slot is what a shard has of a slot outside of the heap. Each is small enough to be copied while requests wait.
type slot struct {
	idle     offheap.Log   // of restingCart; empty unless the slot is kept
	versions offheap.Table // of every cart that is known of; empty in a node that is alone
	tenure   uint32        // how often this node has gained or lost the slot
}

const shards = 256

// init prepares an empty shard, which owns either all its slots or none.
func (sh *shard) init(s *Service, ownsAll bool) {
	sh.service = s
	if ownsAll {
		sh.own = allOfShard
	}
	sh.carts = make(map[rules.ID]*resident)
	sh.loads = make(map[rules.ID]*load)
	sh.fragments = make(map[rules.ID]*fragments)
	sh.followed = make(map[rules.ID]*notifier)
	if s.mode.clustered() {
		sh.nonOwned = make(map[rules.ID]*resident)
	}
}

func (s *Service) shard(id rules.ID) *shard { return &s.shards[id[0]] }

func (sh *shard) slot(id rules.ID) *slot { return &sh.slots[slotInShard(id)] }

// holds reports whether a cart is resident, awake or not. The shard is locked.
func (sh *shard) isResidentLocked(id rules.ID) bool {
	return sh.carts[id] != nil || sh.idleLocked(id) != nil
}

// inMemory reports whether a cart is resident or has fragments. The shard is locked.
func (sh *shard) inMemoryLocked(id rules.ID) bool {
	return sh.isResidentLocked(id) || sh.fragments[id] != nil
}

// awake returns the resident cart of id unless it rests, or nil.
func (sh *shard) awake(id rules.ID) *resident {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.carts[id]
}

// lock wakes the resident cart of id and returns it locked, or nil.
func (sh *shard) lock(id rules.ID) *resident {
	for r := sh.get(id); r != nil; r = sh.get(id) {
		r.mu.Lock()
		if r.phase != evicted {
			return r
		}
		r.mu.Unlock()
	}
	return nil
}

func (sh *shard) get(id rules.ID) *resident {
	r, _ := sh.find(id)
	return r
}

// find wakes the resident cart of id and returns it, or nil, and whether it is a visitor.
func (sh *shard) find(id rules.ID) (r *resident, nonOwned bool) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	r = sh.wakeLocked(id)
	return r, sh.nonOwned[id] != nil
}

// owns reports whether this node owns a cart.
func (sh *shard) owns(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.own.has(id)
}

// attach makes a cart one of those that are awake. The shard is locked.
func (sh *shard) attachLocked(r *resident, nonOwned bool) {
	sh.carts[r.id] = r
	sh.service.memory.awake.Add(1)
	sh.peak = max(sh.peak, len(sh.carts))
	if nonOwned {
		sh.nonOwned[r.id] = r
	}
}

// detach undoes attach. The cart is locked, and so is the shard.
func (sh *shard) detachLocked(r *resident) {
	r.phase = evicted
	if r.versionShift != 0 {
		sh.slot(r.id).versions.Set(r.id, sh.versionLocked(r.id))
	}
	delete(sh.carts, r.id)
	delete(sh.nonOwned, r.id)
	sh.service.memory.awake.Add(-1)
	sh.service.memory.used.Add(-r.size)
}

// remove makes a cart not resident. It is locked, and so is the shard.
func (sh *shard) removeLocked(r *resident) {
	sh.retainResidentLocked(r)
	sh.detachLocked(r)
	sh.unindexIfDroppedLocked(r.id)
	sh.service.memory.residents.Add(-1)
}

// residents returns the carts that are awake, none of them locked.
func (sh *shard) residents() []*resident {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return slices.AppendSeq(make([]*resident, 0, len(sh.carts)), maps.Values(sh.carts))
}

// residentIDs returns the ids of the carts that are awake, and of some that rest.
func (sh *shard) residentIDs(wanted func(idleCart) bool) []rules.ID {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	ids := slices.Collect(maps.Keys(sh.carts))
	for i := range sh.slots {
		for id, c := range sh.slots[i].idle.All() {
			if wanted(c) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// compact gives back some of the memory of carts that have moved, and reports whether there may be more.
func (sh *shard) compact() (more bool) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for i := range sh.slots {
		if sh.slots[i].idle.Compact() {
			return true
		}
	}
	if len(sh.carts)*8 < sh.peak { // a map does not shrink, and the collector reads all of it
		sh.carts, sh.peak = maps.Collect(maps.All(sh.carts)), len(sh.carts)
	}
	return false
}

// close gives back the memory that the collector does not know of.
func (sh *shard) close() {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for i := range sh.slots {
		sh.slots[i].idle.Clear()
		sh.slots[i].versions.Clear()
	}
}
