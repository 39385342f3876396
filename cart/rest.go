package cart

import (
	"encoding/binary"
	"slices"

	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/base/offheap"
)

// A clean cart that nobody uses rests: all that is left of it is a string of bytes outside of the heap. It is still resident, and
// goes on under the same replica id when it wakes.

// restingCart is what its residence has to remember, followed by the encoding of its state.
type idleCart []byte

const idleHeader = 21

func (c idleCart) replica() crdt.ReplicaID     { return crdt.ReplicaID(binary.LittleEndian.Uint64(c)) }
func (c idleCart) used() int64                 { return int64(binary.LittleEndian.Uint32(c[8:])) }
func (c idleCart) savedIn() period             { return period(binary.LittleEndian.Uint32(c[12:])) }
func (c idleCart) tenure() uint32              { return binary.LittleEndian.Uint32(c[16:]) }
func (c idleCart) unjoined() bool              { return c[20] != 0 }
func (c idleCart) state() (*crdt.State, error) { return crdt.DecodeState(c[idleHeader:]) }
func (c idleCart) size() int64                 { return int64(offheap.Overhead + len(c)) }

// note fills the header in. The tenure is the last of its slot in which the cart was told of all changes. r.mu is locked.
func (c idleCart) setHeaderLocked(r *resident, tenure uint32) {
	binary.LittleEndian.PutUint64(c, uint64(r.replica))
	binary.LittleEndian.PutUint32(c[8:], uint32(r.used))
	binary.LittleEndian.PutUint32(c[12:], uint32(r.savedIn))
	binary.LittleEndian.PutUint32(c[16:], tenure)
	if r.unjoined {
		c[20] = 1
	}
}

// rest puts a clean cart to rest, unless it is about to be evicted because its slot is not kept. r.mu is locked.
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

// resting returns a cart that rests, or nil. The shard is locked, and the bytes are good until it is not.
func (sh *shard) idleLocked(id rules.ID) idleCart {
	c, _ := sh.slot(id).idle.Get(id)
	return c
}

// wake returns the resident cart of id, or nil, and wakes it if it rests. The shard is locked on the way in and out, but not
// while the cart is decoded, which takes a while for a large one.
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
			sh.removeLocked(r) // the store has it
		}
		r.mu.Unlock()
	}
}

// peek returns the resident cart of id to be looked at, or nil. Of one that rests it returns a copy.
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

// residentOf returns the residence of a cart that rests, without its state.
func (sh *shard) residentOf(id rules.ID, c idleCart) *resident {
	r := &resident{id: id, replica: c.replica(), service: sh.service, used: c.used(), size: c.size()}
	r.savedIn, r.unjoined = c.savedIn(), c.unjoined()
	return r
}

// decode gives a residence the state with which it went to rest, and reports whether it could. r.mu is locked.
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

// removeResting makes a cart that rests not resident. The shard is locked.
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
