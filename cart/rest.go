package cart

import (
	"encoding/binary"
	"slices"

	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/base/offheap"
)

// idleCart is the off-heap form of a clean cart that is not in use: a header, followed by the encoded state. An idle
// cart is still resident, and keeps its replica id when it wakes.
type idleCart []byte

const idleHeader = 21

func (c idleCart) replica() crdt.ReplicaID     { return crdt.ReplicaID(binary.LittleEndian.Uint64(c)) }
func (c idleCart) used() int64                 { return int64(binary.LittleEndian.Uint32(c[8:])) }
func (c idleCart) savedIn() period             { return period(binary.LittleEndian.Uint32(c[12:])) }
func (c idleCart) tenure() uint32              { return binary.LittleEndian.Uint32(c[16:]) }
func (c idleCart) unjoined() bool              { return c[20] != 0 }
func (c idleCart) state() (*crdt.State, error) { return crdt.DecodeState(c[idleHeader:]) }
func (c idleCart) size() int64                 { return int64(offheap.Overhead + len(c)) }

// setHeaderLocked fills in the header from r. tenure is the last tenure of the slot during which the cart received all
// changes. The caller must hold r.mu.
func (c idleCart) setHeaderLocked(r *resident, tenure uint32) {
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
func (sh *shard) makeIdleLocked(r *resident) {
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
	c.setHeaderLocked(r, tenure)
	sh.detachLocked(r)
	slot.idle.Put(r.id, c)
	sh.service.memory.used.Add(c.size())
}

// idleLocked returns an idle cart, or nil. The bytes are valid only while the shard's lock is held.
func (sh *shard) idleLocked(id rules.ID) idleCart {
	c, _ := sh.slot(id).idle.Get(id)
	return c
}

// wakeLocked returns a resident cart, waking it if it is idle, or nil. It releases the shard's lock while it decodes
// the cart, which is slow for a large one.
func (sh *shard) wakeLocked(id rules.ID) *resident {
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
		sh.attachLocked(r, c.tenure() != sh.slot(id).tenure)
		sh.mu.Unlock()
		decoded := r.decodeLocked(c)
		sh.service.memory.resizeLocked(r)
		sh.mu.Lock()
		if !decoded {
			sh.removeLocked(r) // it was clean, so it can be reloaded from the store
		}
		r.mu.Unlock()
	}
}

// peek returns a resident cart for reading, or nil. For an idle cart it returns a temporary copy, and does not wake it.
func (sh *shard) peek(id rules.ID) *resident {
	sh.mu.Lock()
	r, c := sh.carts[id], slices.Clone(sh.idleLocked(id))
	sh.mu.Unlock()
	if c != nil {
		if r = sh.residentOf(id, c); !r.decodeLocked(c) {
			return nil
		}
	}
	return r
}

// residentOf returns a resident with the header fields of c, but no state.
func (sh *shard) residentOf(id rules.ID, c idleCart) *resident {
	r := &resident{id: id, replica: c.replica(), service: sh.service, used: c.used(), size: c.size()}
	r.savedIn, r.unjoined = c.savedIn(), c.unjoined()
	return r
}

// decodeLocked restores r's state from c, and reports whether it succeeded. The caller must hold r.mu, or the only
// reference to r.
func (r *resident) decodeLocked(c idleCart) bool {
	state, err := c.state()
	if err != nil {
		r.service.log.Error("a cart in memory cannot be read", "cart", r.id.String(), "error", err)
		r.latest, r.savedIn = new(crdt.State), 0
		return false
	}
	r.latest, r.durable, r.stored = state, state, extentOf(state)
	return true
}

// removeIdleLocked evicts an idle cart, and retains its state if it was saved recently.
func (sh *shard) removeIdleLocked(id rules.ID, c idleCart) {
	if sh.service.retention.recent(c.savedIn()) {
		if r := sh.residentOf(id, c); r.decodeLocked(slices.Clone(c)) {
			sh.retainResidentLocked(r)
		}
	}
	sh.slot(id).idle.Delete(id)
	sh.unindexIfDroppedLocked(id)
	sh.service.memory.used.Add(-c.size())
	sh.service.memory.residents.Add(-1)
}
