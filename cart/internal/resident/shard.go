package resident

import (
	"iter"
	"maps"
	"slices"
	"sync"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/base/offheap"
	"cartd/internal/base/slots"
)

// shard holds the carts whose ids start with the same byte. The package documentation gives the lock order.
type shard struct {
	table *Table

	mu        sync.Mutex
	carts     map[rules.ID]*Cart      // the awake carts
	peak      int                     // the largest size of carts since the map was allocated
	loads     map[rules.ID]*load      // in progress
	fragments map[rules.ID]*fragments // deltas that cannot be joined into a resident cart yet
	suspects  map[rules.ID]uint64     // indexed versions that differed in the last scan, of carts not in memory
	slots     [slotsPerShard]slot
	digests   [slotsPerShard]uint64
	retained  [2 * generations]generation // the region's own changes, and then the pulled ones
	partial   bool                        // the index has only the carts in memory
	erasures  offheap.Table               // erased carts that a partial index lacks, with the tick at which they became known

	own       shardSlots         // this node receives all their changes
	handover  shardSlots         // kept until their owners have them
	recent    [2]shardSlots      // non-owned slots that received a change during this tick and the previous one
	lingering shardSlots         // kept until the shared store is back
	scanning  shardSlots         // owned slots in the current scan
	indexed   shardSlots         // owned slots whose index includes all stored carts
	verified  shardSlots         // owned slots whose stored states are known to be safe; see storeTrusted
	nonOwned  map[rules.ID]*Cart // the awake carts that may have missed changes

	followed map[rules.ID]*notifier      // the carts that have followers
	merged   map[rules.ID]crdt.Timestamp // merged guest carts and their expiry; see WatchMerged
}

// slot holds a shard's off-heap data for one slot. It is partitioned by slot so that copying it delays requests only
// briefly.
type slot struct {
	idle     offheap.Log   // idleCart values; empty unless the slot is kept
	versions offheap.Table // the index; empty on a standalone node
	tenure   uint32        // incremented whenever this node gains or loses the slot
}

// init prepares an empty shard that owns the given slots.
func (sh *shard) init(t *Table, own shardSlots) {
	sh.table = t
	sh.own = own
	sh.carts = make(map[rules.ID]*Cart)
	sh.loads = make(map[rules.ID]*load)
	sh.fragments = make(map[rules.ID]*fragments)
	sh.followed = make(map[rules.ID]*notifier)
	if t.Mode.Clustered() {
		sh.nonOwned = make(map[rules.ID]*Cart)
	}
}

func (t *Table) shard(id rules.ID) *shard { return &t.shards[id[0]] }

func (sh *shard) slot(id rules.ID) *slot { return &sh.slots[slotInShard(id)] }

// isResidentLocked reports whether a cart is awake or idle.
func (sh *shard) isResidentLocked(id rules.ID) bool {
	return sh.carts[id] != nil || sh.idleLocked(id) != nil
}

// inMemoryLocked reports whether a cart is resident or has fragments.
func (sh *shard) inMemoryLocked(id rules.ID) bool {
	return sh.isResidentLocked(id) || sh.fragments[id] != nil
}

// awake returns a cart if it is awake, and nil otherwise.
func (sh *shard) awake(id rules.ID) *Cart {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.carts[id]
}

// lock wakes a resident cart and returns it locked. It returns nil if the cart is not resident.
func (sh *shard) lock(id rules.ID) *Cart {
	for r := sh.get(id); r != nil; r = sh.get(id) {
		r.mu.Lock()
		if r.phase != evicted {
			return r
		}
		r.mu.Unlock()
	}
	return nil
}

func (sh *shard) get(id rules.ID) *Cart {
	r, _ := sh.find(id)
	return r
}

// find wakes a resident cart and returns it, or nil. It also reports whether the cart is a non-owned copy.
func (sh *shard) find(id rules.ID) (r *Cart, nonOwned bool) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	r = sh.wakeLocked(id)
	return r, sh.nonOwned[id] != nil
}

// owns reports whether this node owns a cart's slot.
func (sh *shard) owns(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.own.has(id)
}

// attachLocked adds r to the awake carts.
func (sh *shard) attachLocked(r *Cart, nonOwned bool) {
	sh.carts[r.id] = r
	sh.table.memory.awake.Add(1)
	sh.peak = max(sh.peak, len(sh.carts))
	if nonOwned {
		sh.nonOwned[r.id] = r
	}
}

// detachLocked removes r from the awake carts, and writes its version back to the index. The caller must hold r.mu and
// the shard's lock.
func (sh *shard) detachLocked(r *Cart) {
	r.phase = evicted
	if r.versionShift != 0 {
		sh.slot(r.id).versions.Set(r.id, sh.versionLocked(r.id))
	}
	delete(sh.carts, r.id)
	delete(sh.nonOwned, r.id)
	sh.table.memory.awake.Add(-1)
	sh.table.memory.used.Add(-r.size)
}

// removeLocked evicts the awake cart r. The caller must hold r.mu and the shard's lock.
func (sh *shard) removeLocked(r *Cart) {
	sh.retainResidentLocked(r)
	sh.detachLocked(r)
	sh.unindexIfDroppedLocked(r.id)
	sh.table.memory.residents.Add(-1)
}

// residents returns a snapshot of the awake carts, without locking them.
func (sh *shard) residents() []*Cart {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return slices.AppendSeq(make([]*Cart, 0, len(sh.carts)), maps.Values(sh.carts))
}

// residentIDs returns the ids of all awake carts, and of the idle carts for which wanted returns true.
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

// compact does one step of reclaiming the memory of carts that woke or were evicted. It reports whether there may be
// more to do.
func (sh *shard) compact() (more bool) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for i := range sh.slots {
		if sh.slots[i].idle.Compact() {
			return true
		}
	}
	if len(sh.carts)*8 < sh.peak { // a Go map never shrinks, and the garbage collector scans all of it
		sh.carts = maps.Collect(maps.All(sh.carts))
		sh.peak = len(sh.carts)
	}
	return false
}

// close frees the shard's off-heap memory.
func (sh *shard) close() {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for i := range sh.slots {
		sh.slots[i].idle.Clear()
		sh.slots[i].versions.Clear()
	}
	sh.erasures.Clear()
}

// slotsPerShard is the number of slots in a shard. The first 8 bits of a cart id select its shard, and the first 12 its
// slot.
const slotsPerShard = slots.Count / source.Shards

func slotInShard(id rules.ID) int { return slots.Of(id) % slotsPerShard }

func slotBit(id rules.ID) shardSlots { return 1 << slotInShard(id) }

// shardSlots is a bit set of the slots of one shard.
type shardSlots uint16

const allOfShard = ^shardSlots(0)

func (set shardSlots) has(id rules.ID) bool { return set&slotBit(id) != 0 }

// all iterates over the set's slots, numbered within their shard.
func (set shardSlots) all() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i := range slotsPerShard {
			if set>>i&1 != 0 && !yield(i) {
				return
			}
		}
	}
}

// slotSet is a bit set of all slots.
type slotSet [slots.Count / 64]uint64

const shardsPerWord = 64 / slotsPerShard

func (set *slotSet) ofShard(i int) shardSlots {
	return shardSlots(set[i/shardsPerWord] >> (i % shardsPerWord * slotsPerShard))
}

func (set *slotSet) addShard(i int, of shardSlots) {
	set[i/shardsPerWord] |= uint64(of) << (i % shardsPerWord * slotsPerShard)
}
