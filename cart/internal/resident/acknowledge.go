package resident

import (
	"cmp"
	"slices"
)

// onHeld returns the callback for a payload that has the given events, and r's changes with the serials first to last. The
// callback takes the start id of a peer that holds the payload.
//
// A dead peer's outbox keeps its callbacks, but counts only their payloads. The callback therefore refers to neither the changes
// nor r, which would each keep a whole state in memory.
func (r *Cart) onHeld(first, last uint64, events span) func(holder uint64) {
	sh, id := r.table.shard(r.id), r.id
	ownEvents := events.clone()
	return func(holder uint64) {
		if cart := sh.awake(id); cart != nil { // a cart stays awake while a change is pending or awaited
			cart.acknowledge(holder, first, last, ownEvents)
		}
	}
}

// acknowledge counts a peer as a holder of the given events, and of the pending changes with the serials first to last. If that
// makes a change durable, it wakes the request in [Cart.Await].
func (r *Cart) acknowledge(holder, first, last uint64, events span) {
	r.mu.Lock()
	defer r.mu.Unlock()

	start, _ := slices.BinarySearchFunc(r.pending, first, func(c *Change, serial uint64) int { return cmp.Compare(c.serial, serial) })
	for _, c := range r.pending[start:] {
		if c.serial > last {
			break
		}
		r.addHolderLocked(c, holder)
	}

	r.creditZoneLocked(holder, events)
	r.advanceLocked()
}

// wholeLocked returns r.latest as a payload, and a callback that counts a peer as a holder of all changes that are
// pending now.
func (r *Cart) wholeLocked() (payload []byte, held func(holder uint64)) {
	return statePayload(r.latest), r.onHeld(0, r.table.serials.Load(), span{end: extentOf(r.latest)})
}
