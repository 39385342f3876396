package resident

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/offheap"
)

// memory accounts for the carts in memory. Table.trim keeps them within the budget.
type memory struct {
	budget    int64        // in bytes
	used      atomic.Int64 // estimated bytes of resident carts, fragments and abandoned changes
	abandoned atomic.Int64 // the abandoned changes' share of used
	residents atomic.Int64
	awake     atomic.Int64 // resident carts that are not idle

	mu          sync.Mutex    // held while evicting; guards the fields below
	hand        int           // the shard to search next
	lastFailure evictionEpoch // the last search that found nothing to evict
}

// evictionSample is how many of a shard's carts are sampled to choose a victim. This approximates LRU closely. [Redis,
// "Key eviction"]
const evictionSample = 8

// evictionEpoch identifies a period without a tick or a commit. Few carts become evictable within one. tick
// starts at 1, so the zero value matches no period.
type evictionEpoch struct{ tick, commits int64 }

// trim evicts clean carts until memory is within the budget, and reports whether it succeeded. Dirty carts are never
// evicted.
func (t *Table) trim() bool {
	if t.memory.used.Load() <= t.memory.budget {
		return true
	}
	t.memory.mu.Lock()
	defer t.memory.mu.Unlock()
	now := evictionEpoch{t.ticks.Load() + 1, t.counters.commits.Load()}
	if t.memory.lastFailure == now && t.memory.used.Load() > t.memory.budget {
		return false // searching all shards again for every request would be too expensive
	}
	for misses := 0; t.memory.used.Load() > t.memory.budget; {
		sh := &t.shards[t.memory.hand]
		t.memory.hand = (t.memory.hand + 1) % source.Shards
		if t.evictOne(sh) {
			misses = 0
			continue
		}
		misses++
		if misses == source.Shards {
			t.memory.lastFailure = now
			if t.Mode.DefersSaves() && t.queue.MayExpedite(t.Clock.Elapsed()) {
				t.queue.Expedite() // saved carts can be evicted
			}
			return false
		}
	}
	return true
}

// evictOne evicts one clean cart from sh, preferring idle ones, and reports whether it found one.
func (t *Table) evictOne(sh *shard) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if !sh.evictIdleLocked() && !sh.evictAwakeLocked() {
		return false
	}
	t.counters.evictions.Add(1)
	return true
}

// evictIdleLocked evicts an idle cart. It takes the oldest entry of each slot's log, and evicts the least recently used
// of those.
func (sh *shard) evictIdleLocked() bool {
	var victim idleCart
	var victimID rules.ID
	for i := range sh.slots {
		id, c, ok := sh.slots[i].idle.Oldest()
		if !ok {
			continue
		}
		if victim == nil || idleCart(c).used() < victim.used() {
			victim, victimID = c, id
		}
	}
	if victim != nil {
		sh.removeIdleLocked(victimID, victim)
	}
	return victim != nil
}

// evictAwakeLocked evicts the least recently used clean cart in a sample of the awake ones.
func (sh *shard) evictAwakeLocked() bool {
	var victim *Cart
	n := 0
	for _, r := range sh.carts { // map order provides the random sample
		if n >= evictionSample && victim != nil {
			break
		}
		if !r.mu.TryLock() {
			continue // in use
		}
		n++
		leastRecent := victim == nil || r.used < victim.used
		if leastRecent && r.cleanLocked() {
			if victim != nil {
				victim.mu.Unlock()
			}
			victim = r
		} else {
			r.mu.Unlock()
		}
	}
	if victim == nil {
		return false
	}
	sh.removeLocked(victim)
	victim.mu.Unlock()
	return true
}

// idleCart is the off-heap form of a clean cart that is not in use: a header, followed by the encoded state. An idle
// cart is still resident, and keeps its replica id when it wakes.
type idleCart []byte

const idleHeader = 21

func (c idleCart) replica() crdt.ReplicaID { return crdt.ReplicaID(binary.LittleEndian.Uint64(c)) }

func (c idleCart) used() int64 { return int64(binary.LittleEndian.Uint32(c[8:])) }

func (c idleCart) savedIn() period { return period(binary.LittleEndian.Uint32(c[12:])) }

func (c idleCart) tenure() uint32 { return binary.LittleEndian.Uint32(c[16:]) }

func (c idleCart) unjoined() bool { return c[20] != 0 }

func (c idleCart) state() (*crdt.State, error) { return crdt.DecodeState(c[idleHeader:]) }

func (c idleCart) size() int64 { return int64(offheap.Overhead + len(c)) }

// setHeaderLocked fills in the header from r. tenure is the last tenure of the slot during which the cart received all
// changes. A node that shares its store without peers passes its term as the lease's holder instead. The caller must
// hold r.mu.
func (c idleCart) setHeaderLocked(r *Cart, tenure uint32) {
	binary.LittleEndian.PutUint64(c, uint64(r.replica))
	binary.LittleEndian.PutUint32(c[8:], uint32(r.used))
	binary.LittleEndian.PutUint32(c[12:], uint32(r.savedIn))
	binary.LittleEndian.PutUint32(c[16:], tenure)
	if r.unjoined {
		c[20] = 1
	}
}

// makeIdleLocked moves the clean cart r off the heap. It does nothing if r's slot is not kept, because r will be
// evicted soon. The caller must hold r.mu, but not the shard's lock.
func (sh *shard) makeIdleLocked(r *Cart) {
	c := idleCart(crdt.AppendState(make([]byte, idleHeader, 512), r.latest))
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if !sh.keptLocked().has(r.id) {
		return
	}
	slot := sh.slot(r.id)
	tenure := slot.tenure
	if sh.nonOwned[r.id] != nil {
		tenure--
	}
	if lease := sh.table.lease; lease != nil {
		tenure = lease.Shorten(r.stamp)
	}
	c.setHeaderLocked(r, tenure)
	sh.detachLocked(r)
	slot.idle.Put(r.id, c)
	sh.table.memory.used.Add(c.size())
}

// idleLocked returns an idle cart, or nil. The bytes are valid only while the shard's lock is held.
func (sh *shard) idleLocked(id rules.ID) idleCart {
	c, _ := sh.slot(id).idle.Get(id)
	return c
}

// wakeLocked returns a resident cart, waking it if it is idle, or nil. It releases the shard's lock while it decodes
// the cart, which is slow for a large one.
func (sh *shard) wakeLocked(id rules.ID) *Cart {
	for {
		if r := sh.carts[id]; r != nil {
			return r
		}
		c := slices.Clone(sh.idleLocked(id))
		if c == nil {
			return nil
		}
		r := sh.residentOf(id, c)
		r.mu.Lock()
		sh.slot(id).idle.Delete(id)
		nonOwned := sh.table.Mode.Clustered() && c.tenure() != sh.slot(id).tenure
		sh.attachLocked(r, nonOwned)
		sh.mu.Unlock()
		decoded := r.decodeLocked(c)
		sh.table.memory.resizeLocked(r)
		sh.mu.Lock()
		if !decoded {
			sh.removeLocked(r) // it was clean, so it can be reloaded from the store
		}
		r.mu.Unlock()
	}
}

// peek returns a resident cart for reading, or nil. For an idle cart it returns a temporary copy, and does not wake it.
func (sh *shard) peek(id rules.ID) *Cart {
	sh.mu.Lock()
	r, c := sh.carts[id], slices.Clone(sh.idleLocked(id))
	sh.mu.Unlock()
	if c != nil {
		r = sh.residentOf(id, c)
		if !r.decodeLocked(c) {
			return nil
		}
	}
	return r
}

// residentOf returns a cart with the header fields of c, but no state.
func (sh *shard) residentOf(id rules.ID, c idleCart) *Cart {
	r := &Cart{id: id, replica: c.replica(), table: sh.table, used: c.used(), size: c.size()}
	r.savedIn, r.unjoined = c.savedIn(), c.unjoined()
	if lease := sh.table.lease; lease != nil {
		r.stamp = lease.Restore(c.tenure())
	}
	return r
}

// decodeLocked restores r's state from c, and reports whether it succeeded. The caller must hold r.mu, or the only
// reference to r.
func (r *Cart) decodeLocked(c idleCart) bool {
	state, err := c.state()
	if err != nil {
		r.table.Log.Error("cannot decode an idle cart in memory; it will be reloaded from the store automatically", "cart", r.id.String(), "error", err)
		r.latest, r.savedIn = new(crdt.State), 0
		return false
	}
	r.latest, r.durable, r.stored = state, state, extentOf(state)
	return true
}

// removeIdleLocked evicts an idle cart, and retains its state if it was saved recently.
func (sh *shard) removeIdleLocked(id rules.ID, c idleCart) {
	if sh.table.retention.recent(c.savedIn()) {
		if r := sh.residentOf(id, c); r.decodeLocked(slices.Clone(c)) {
			sh.retainResidentLocked(r)
		}
	}
	sh.slot(id).idle.Delete(id)
	sh.unindexIfDroppedLocked(id)
	sh.table.memory.used.Add(-c.size())
	sh.table.memory.residents.Add(-1)
}

// Memory estimates in bytes. TestEstimatesOfMemory compares them with measurements.
const (
	sizeResident = 290 // including the shard's map entry
	sizeState    = 336
	sizeDot      = 16 // one entry of a version vector
	sizeLine     = 100
	sizeEntry    = 48
	sizeRegister = 84
	sizeMember   = 52
	sizeRecord   = 56
	sizeChange   = 340 // including its channel and the flusher's entry
	sizeLineRef  = 12  // what a state needs for a line that it shares with another state
)

// measureLocked estimates the memory of r in bytes.
func (r *Cart) measureLocked() int64 {
	size := sizeResident + sizeOfState(r.latest) + r.display.sizeLocked(r.latest)
	if r.rendering != nil {
		size += int64(r.rendering.Size())
	}
	return size
}

func sizeOfState(s *crdt.State) int64 {
	w := s.Weight()
	size := sizeState + sizeDot*len(s.VV) + sizeRecord*len(s.Operations) + sizeOfRegisters(s.Registers) +
		sizeLine*len(s.Lines) + sizeEntry*w.Entries + sizeRegister*w.Registers + w.Text
	for i := range s.Members {
		size += sizeMember + len(s.Members[i].Value)
	}
	return int64(size)
}

// measure estimates the bytes of memory that c keeps in addition to its cart's latest state.
func (c *Change) measure() int64 {
	size := int64(sizeChange)
	if s := c.state; s != nil {
		size += int64(sizeState + sizeDot*len(s.VV) + sizeRecord*len(s.Operations) + sizeLineRef*len(s.Lines))
	}
	if c.delta != nil {
		size += sizeOfState(&c.delta.State)
	}
	return size
}

func (m *memory) addAbandoned(bytes int64) {
	m.used.Add(bytes)
	m.abandoned.Add(bytes)
}

func sizeOfRegisters(registers crdt.Registers) int {
	return sizeRegister*len(registers) + registers.Text()
}

// resizeLocked updates r's size estimate and the total. The caller must hold r.mu.
func (m *memory) resizeLocked(r *Cart) {
	size := r.measureLocked()
	m.used.Add(size - r.size)
	r.size = size
}

// sizeOfChange estimates how many bytes a store has to write for c.
func sizeOfChange(c *store.Change) int64 {
	if c.Delta != nil {
		return sizeOfState(&c.Delta.State)
	}
	return sizeOfState(c.State)
}
