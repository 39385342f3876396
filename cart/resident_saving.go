package cart

import (
	"go.opentelemetry.io/otel/trace"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// saving is the way of a resident cart to the store. It may be at several stations at once, with changes of different ages.
type saving struct {
	stored   extent      // what the store is known to have; the cart is dirty where that is not all
	unsaved  *crdt.Delta // the changes since the last take, for a store that wants deltas
	taken    *crdt.State // what the committer is saving
	takenAt  int64       // since when
	oldest   *crdt.State // the first state that the store did not have, and since when
	oldestAt int64       // in elapsed nanoseconds
	span     trace.Span  // the first write that is traced and that the store lacks, or nil

	committed  extent // saved by this node's own commits
	confirming bool   // commit the cart even if it is not dirty; see confirmStored

	queued    urgency
	scheduled bool   // the flusher will look at it
	rejected  bool   // the store refuses what is in it
	savedIn   period // when the store last got something of it
}

// urgency tells whether a cart is in the committer's queue, and on what terms. Until it is taken, that only rises.
type urgency uint8

const (
	notQueued urgency = iota
	tentative         // a database is spared it where enough nodes hold it by then
	required
)

// dirty reports whether the store lacks anything. r.mu is locked.
func (r *resident) dirtyLocked() bool { return !r.stored.covers(r.latest) }

// take gives the committer what the store lacks.
func (r *resident) Take(batch []store.Change) []store.Change {
	r.mu.Lock()
	defer r.mu.Unlock()
	level := r.queued
	r.queued = notQueued
	if !r.dirtyLocked() && !r.confirming {
		return batch
	}
	if r.service.mode.defersSaves() && level != required && len(r.pending) == 0 {
		r.service.flusher.scheduleLocked(r) // its peers have come round
		return batch
	}
	c := store.Change{ID: r.id, Delta: r.unsaved, State: r.latest, New: !r.stored.nonEmpty(), Span: r.span}
	r.unsaved, r.taken, r.span = nil, r.latest, nil
	if r.service.mode.defersSaves() {
		r.takenAt = r.service.clock.Elapsed()
	}
	return append(batch, c)
}

func (r *resident) CartID() rules.ID { return r.id }

// refused tells that the store refuses what was taken, and lets go who waits for that.
func (r *resident) Rejected(cause error) (quarantine bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.service.logRejected(r.id, r.rejected, cause)
	r.taken, quarantine = nil, r.queued == notQueued
	r.queued, r.rejected = required, true
	if !r.service.mode.sharesStore() {
		r.unsaved = &crdt.Delta{State: *r.latest}
	}
	if !r.service.mode.clustered() {
		for _, c := range r.pending {
			c.closeLocked()
		}
	}
	r.broadcastLocked()
	return quarantine
}

// saved tells that the store has what was taken.
func (r *resident) Saved() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stored = r.stored.join(extentOf(r.taken))
	r.committed, r.confirming = extentOf(r.taken), false
	r.taken, r.savedIn = nil, r.service.retention.now()
	r.clearRejectedLocked()
	if r.unjoined { // now they may be
		r.unjoined = false
		r.service.loader.refreshLocked(r)
	}
	r.settleLocked(r.takenAt)
	r.service.announceLocked(r)
}

// accepted notes that the store does not refuse the cart any more, and has the committer keep it apart no longer. r.mu is
// locked.
func (r *resident) clearRejectedLocked() {
	if r.rejected {
		r.rejected = false
		r.service.logAccepted(r.id)
		r.service.committer.RetryQuarantined()
	}
}

// settle draws the conclusions from what the store now has, to which it was given at a time. r.mu is locked.
func (r *resident) settleLocked(since int64) {
	if r.service.mode.commitIsSafe() {
		for _, c := range r.pending {
			// Only the author acknowledges a change to a client.
			c.safe = c.safe || r.stored.covers(c.state) && (!c.author || r.confirmStoredLocked(c.state))
		}
		r.advanceLocked()
	}
	if r.rejected && !r.dirtyLocked() { // another node has saved it
		r.clearRejectedLocked()
	}
	r.broadcastLocked()
	switch {
	case !r.service.mode.defersSaves():
	case r.dirtyLocked():
		if r.oldest == nil || r.stored.covers(r.oldest) {
			r.markUnsavedLocked(since)
		}
		r.service.flusher.scheduleLocked(r)
	default:
		r.markSavedLocked()
		r.span = nil // another node has saved it
	}
}

// lack notes that the store, which nodes share, lacks the latest state and has all before it, since a time.
// r.mu is locked.
func (r *resident) markUnsavedLocked(since int64) {
	r.markSavedLocked()
	r.oldest, r.oldestAt = r.latest, since
	r.service.flusher.backlog.add(since)
}

// backdate notes that what the store lacks of the latest state it has lacked since an earlier time, when the cart was
// not resident. r.mu is locked.
func (r *resident) backdateLocked(since int64) {
	if r.oldest != nil && since < r.oldestAt {
		r.service.flusher.backlog.move(r.oldestAt, since)
		r.oldestAt = since
	}
}

// lackNothing notes that the store has everything. r.mu is locked.
func (r *resident) markSavedLocked() {
	if r.oldest != nil {
		r.oldest, r.savedIn = nil, r.service.retention.now()
		r.service.flusher.backlog.remove(r.oldestAt)
	}
}

// save has the committer take what the store lacks of a cart. r.mu is locked.
func (s *Service) saveLocked(r *resident, level urgency) {
	if r.queued == notQueued {
		s.committer.Enqueue(r)
	}
	r.queued = max(r.queued, level)
}

// changed accounts for the step of a residence from a state to its latest by a delta, and has it saved in
// time. r.mu is locked.
func (s *Service) recordChangeLocked(r *resident, from *crdt.State, d *crdt.Delta) {
	s.memory.resizeLocked(r)
	s.reindexLocked(r, from, r.latest)
	if !s.mode.sharesStore() {
		switch {
		case r.unsaved == nil:
		case r.unsaved.Adjoins(d):
			d = crdt.Merge(r.unsaved, d)
		default: // a state tells of what is gone by what it covers: a merge would not any more
			d = &crdt.Delta{State: *r.latest}
		}
		r.unsaved = d
	}
	if !s.mode.defersSaves() {
		s.saveLocked(r, tentative)
		return
	}
	if !r.dirtyLocked() { // a watermark said so before the change came
		r.settleLocked(s.clock.Elapsed())
		return
	}
	if r.oldest == nil {
		r.markUnsavedLocked(s.clock.Elapsed())
	}
	s.flusher.scheduleLocked(r)
}
