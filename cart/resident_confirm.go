package cart

// SynchronousStore is a Store whose commits can wait for a standby. Load can then return a commit that the standby does not
// have, because the wait was interrupted. Only a successful Commit proves durability, even if it has nothing new to write.
type SynchronousStore interface {
	// Synchronous reports whether commits waited for a standby when the store was last used. It does no I/O.
	Synchronous() bool
}

func (s *Service) storeIsSynchronous() bool {
	store, ok := s.store.(SynchronousStore)
	return ok && store.Synchronous()
}

// storedDurably reports whether the store is known to hold state durably. r.mu must be locked.
func (r *resident) storedDurably(state *State) bool {
	return r.stored.covers(state) && (r.committed.covers(state) || !r.service.storeIsSynchronous())
}

// confirmStored is like storedDurably, but also requests a commit if state was only read from the store, or a peer reported it as
// stored. r.mu must be locked.
func (r *resident) confirmStored(state *State) bool {
	if r.storedDurably(state) {
		return true
	}
	if r.stored.covers(state) && r.taken == nil && !r.confirming {
		r.confirming = true
		r.service.save(r, required)
	}
	return false
}
