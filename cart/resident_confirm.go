package cart

import "cartd/crdt"

// storedDurablyLocked reports whether the store is known to hold state durably. With a synchronous standby, only this
// node's own commit proves that.
func (r *resident) storedDurablyLocked(state *crdt.State) bool {
	return r.stored.covers(state) && (r.committed.covers(state) || !r.service.storeCaps.Synchronous())
}

// confirmStoredLocked is like storedDurablyLocked, but also requests a commit if state was only read from the store, or
// a peer reported it as saved.
func (r *resident) confirmStoredLocked(state *crdt.State) bool {
	if r.storedDurablyLocked(state) {
		return true
	}
	if r.stored.covers(state) && r.taken == nil && !r.confirming {
		r.confirming = true
		r.service.saveLocked(r, required)
	}
	return false
}
