package resident

import "cartd/cart/rules"

// Unsaved carts cannot be evicted, so an outage of the store eventually fills the memory budget. A node then stops growing in
// three steps:
//
//	above the budget       it loads and creates no carts
//	a sixteenth above it   it rejects edits
//	an eighth above it     it rejects its peers' changes
//
// An appended change cannot be undone, so an author must stop before its equally full peers do. The room between the last two
// steps is for the changes in flight, and for essential writes.

func (m *memory) aboveEditLimit() bool { return m.used.Load() > m.budget+m.budget/16 }

// abovePeerLimit leaves out the abandoned changes. They may wait for a peer's acknowledgement, so nodes that rejected each other
// because of them would never recover.
func (m *memory) abovePeerLimit() bool { return m.used.Load()-m.abandoned.Load() > m.budget+m.budget/8 }

// A blocked cart accepts writes until this many of this node's own have failed. A few failures must not stop it, because a new
// write is the quickest way to find a holder for the earlier ones.
const (
	MaxFailedEdits     = 16
	maxFailedEssential = 256
)

// maxFailedWrites returns the applicable limit. It is lower once abandoned changes take a sixteenth of the budget, because they
// displace saved carts, which cannot be loaded again during an outage.
func (m *memory) maxFailedWrites(essential bool) int {
	limit := MaxFailedEdits
	if essential {
		limit = maxFailedEssential
	}
	if m.abandoned.Load() > m.budget/16 {
		return limit / 8
	}
	return limit
}

var (
	errMemoryFull = &rules.Error{
		Reason: rules.NotDurable,
		Detail: "unsaved carts have exhausted this node's memory budget; nothing was changed, so retry later",
	}
	errBlocked = &rules.Error{
		Reason: rules.NotDurable,
		Detail: "too many earlier writes to this cart are not durable yet; nothing was changed, so retry later",
	}
)

// CheckCapacity returns an error if another change to r would take memory that this node may be unable to free. An essential
// write erases data or completes earlier work, such as a sale, and is accepted even if memory is full.
//
// The caller must hold the write lock. Like [Cart.Edit], CheckCapacity may release the cart's lock.
func (r *Cart) CheckCapacity(essential bool) error {
	t := r.table
	failed := r.failedWritesLocked()
	switch {
	case failed >= t.memory.maxFailedWrites(essential):
		return errBlocked
	case essential || !t.memory.aboveEditLimit():
		return nil
	case failed == 0 && !t.savesStalled():
		return nil // the next commits will make room
	}

	r.mu.Unlock() // eviction comes first in the lock order
	defer r.mu.Lock()
	if !t.trim() && t.memory.aboveEditLimit() {
		return errMemoryFull
	}
	return nil
}

// fullDuringOutage reports whether memory is above the limit for edits while nothing is saved. It does not evict.
func (t *Table) fullDuringOutage() bool { return t.memory.aboveEditLimit() && t.savesStalled() }

// savesStalled reports whether this node's commits fail, and no peer saves its changes instead. Peers do so if only this node
// has lost its connection to the database.
func (t *Table) savesStalled() bool {
	since, cause := t.committer.StalledSince()
	if cause == nil {
		return false
	}
	allSaved := t.Mode.DefersSaves() && t.backlog.Empty()
	return !allSaved && t.peerSavedAt.Load() <= since
}

// expirePeerSave forgets the peers' last save if they have stopped saving. Its age alone does not show that, because there may
// have been nothing to save.
func (t *Table) expirePeerSave() {
	last := t.peerSavedAt.Load()
	old := last != 0 && t.Clock.Elapsed()-last > int64(overdueAfter)
	if old && t.Overdue() {
		t.peerSavedAt.CompareAndSwap(last, 0)
	}
}

// exhausted reports whether memory is above the budget, and eviction has failed in this tick or the previous one.
func (t *Table) exhausted() bool {
	m := &t.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	failedRecently := m.lastFailure.tick >= max(t.ticks.Load(), 1)
	return failedRecently && m.used.Load() > m.budget
}
