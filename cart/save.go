package cart

import (
	"go.opentelemetry.io/otel/trace"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// saving tracks the progress of a resident cart's changes to the store. Changes of different ages can be in the
// flusher's queue, the committer's queue and a commit at the same time.
type saving struct {
	stored   extent      // the events that the store is known to have
	unsaved  *crdt.Delta // the changes since the last Take; only for a local store, which wants deltas
	taken    *crdt.State // the state in the current commit, or nil
	takenAt  int64       // when it was taken, in elapsed nanoseconds
	oldest   *crdt.State // the oldest unsaved state; only if saves are deferred
	oldestAt int64       // when that state was created, in elapsed nanoseconds
	span     trace.Span  // the span of the oldest traced write that is unsaved, or nil

	committed  extent // saved by this node's own commits
	confirming bool   // commit the cart even if it is not dirty; see confirmStoredLocked

	queued    urgency
	scheduled bool   // in the flusher's queue
	rejected  bool   // quarantined by the committer
	savedIn   period // when the cart was last saved
}

// urgency says whether a cart is in the committer's queue, and whether its commit may be skipped. It only increases
// until the cart is taken.
type urgency uint8

const (
	notQueued urgency = iota
	tentative         // a shared database may skip the commit if peers have made the changes safe by then
	required
)

// dirtyLocked reports whether r has unsaved changes.
func (r *resident) dirtyLocked() bool { return !r.stored.covers(r.latest) }

// dirty is like dirtyLocked, but takes the lock.
func (r *resident) dirty() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.dirtyLocked()
}

// recordChangeLocked does the bookkeeping after d has taken r from the state from to r.latest. It updates the memory
// estimate and the index, and then queues a commit, or schedules a flush if saves are deferred.
func (s *Service) recordChangeLocked(r *resident, from *crdt.State, d *crdt.Delta) {
	s.memory.resizeLocked(r)
	s.reindexLocked(r, from, r.latest)
	if !s.mode.sharesStore() {
		switch {
		case r.unsaved == nil:
		case r.unsaved.Adjoins(d):
			d = crdt.Merge(r.unsaved, d)
		default: // a delta implies removals by the range that it covers, so deltas with a gap cannot be merged
			d = &crdt.Delta{State: *r.latest}
		}
		r.unsaved = d
	}
	if !s.mode.defersSaves() {
		s.saveLocked(r, tentative)
		return
	}
	if !r.dirtyLocked() { // a watermark reported the change as saved before it arrived
		r.settleLocked(s.clock.Elapsed())
		return
	}
	if r.oldest == nil {
		r.markUnsavedLocked(s.clock.Elapsed())
	}
	s.flusher.scheduleLocked(r)
}

// saveLocked puts r in the committer's queue, or raises its urgency if it is queued already.
func (s *Service) saveLocked(r *resident, level urgency) {
	if r.queued == notQueued {
		s.committer.Enqueue(r)
	}
	r.queued = max(r.queued, level)
}

// Take implements [commit.Item].
func (r *resident) Take(batch []store.Change) []store.Change {
	r.mu.Lock()
	defer r.mu.Unlock()
	level := r.queued
	r.queued = notQueued
	if !r.dirtyLocked() && !r.confirming {
		return batch
	}
	if r.service.mode.defersSaves() && level != required && len(r.pending) == 0 {
		r.service.flusher.scheduleLocked(r) // the peers have acknowledged it after all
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

// Rejected implements [commit.Item]. It fails the requests that depend on the commit.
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

// Saved implements [commit.Item]. It unblocks the requests that wait for the commit, and announces it to the other
// owners.
func (r *resident) Saved() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stored = r.stored.join(extentOf(r.taken))
	r.committed, r.confirming = extentOf(r.taken), false
	r.taken, r.savedIn = nil, r.service.retention.now()
	r.clearRejectedLocked()
	if r.unjoined { // the store may now be able to join its parts
		r.unjoined = false
		r.service.loader.refreshLocked(r)
	}
	r.settleLocked(r.takenAt)
	r.service.announceLocked(r)
}

// clearRejectedLocked ends r's quarantine, if it is quarantined.
func (r *resident) clearRejectedLocked() {
	if r.rejected {
		r.rejected = false
		r.service.logAccepted(r.id)
		r.service.committer.RetryQuarantined()
	}
}

// settleLocked updates r after r.stored has changed. It marks the saved changes as safe, wakes the waiters, and
// schedules another flush if r is still dirty. since is the time from which the remaining changes count as unsaved.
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

// markUnsavedLocked records r.latest as the oldest unsaved state, and counts r in the flusher's backlog as of since.
func (r *resident) markUnsavedLocked(since int64) {
	r.markSavedLocked()
	r.oldest, r.oldestAt = r.latest, since
	r.service.flusher.backlog.add(since)
}

// backdateLocked moves the time at which r became dirty back to since. It accounts for fragments that arrived before
// the cart was loaded.
func (r *resident) backdateLocked(since int64) {
	if r.oldest != nil && since < r.oldestAt {
		r.service.flusher.backlog.move(r.oldestAt, since)
		r.oldestAt = since
	}
}

// markSavedLocked removes r from the flusher's backlog.
func (r *resident) markSavedLocked() {
	if r.oldest != nil {
		r.oldest, r.savedIn = nil, r.service.retention.now()
		r.service.flusher.backlog.remove(r.oldestAt)
	}
}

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
