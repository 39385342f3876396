package resident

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
func (r *Cart) dirtyLocked() bool { return !r.stored.covers(r.latest) }

// dirty is like dirtyLocked, but takes the lock.
func (r *Cart) dirty() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.dirtyLocked()
}

// committingLocked reports whether r is in the committer's queue or in a commit.
func (r *Cart) committingLocked() bool { return r.queued != notQueued || r.taken != nil }

// recordChangeLocked does the bookkeeping after d has taken r from the state from to r.latest. It updates the memory
// estimate and the index, and then queues a commit, or schedules a flush if saves are deferred.
func (t *Table) recordChangeLocked(r *Cart, from *crdt.State, d *crdt.Delta) {
	t.memory.resizeLocked(r)
	t.reindexLocked(r, from, r.latest)
	if !t.Mode.SharesStore() {
		switch {
		case r.unsaved == nil:
		case canMerge(r.unsaved, d):
			d = crdt.Merge(r.unsaved, d)
		default:
			d = &crdt.Delta{State: *r.latest}
		}
		r.unsaved = d
	}
	if !t.Mode.DefersSaves() {
		t.saveLocked(r, tentative)
		return
	}
	if !r.dirtyLocked() { // a watermark reported the change as saved before it arrived
		r.settleLocked(t.Clock.Elapsed())
		return
	}
	if r.oldest == nil {
		r.markUnsavedLocked(t.Clock.Elapsed())
	}
	t.scheduleFlushLocked(r)
}

// saveLocked puts r in the committer's next batch. If it is queued already, its urgency is raised.
func (t *Table) saveLocked(r *Cart, level urgency) {
	if r.queued == notQueued {
		t.committer.Enqueue(r)
	} else {
		t.committer.Promote(r)
	}
	r.queued = max(r.queued, level)
}

// saveInRoundLocked is like saveLocked, but no request waits for the commit. The caller must start the committer's round.
func (t *Table) saveInRoundLocked(r *Cart) {
	if r.queued == notQueued {
		t.committer.Defer(r)
	}
	r.queued = required
}

// Take implements [commit.Item].
func (r *Cart) Take(batch []store.Change) []store.Change {
	r.mu.Lock()
	defer r.mu.Unlock()

	level := r.queued
	r.queued = notQueued
	if !r.dirtyLocked() && !r.confirming {
		return batch
	}
	mayWait := level != required && len(r.pending) == 0
	if mayWait && r.table.Mode.DefersSaves() {
		r.table.scheduleFlushLocked(r) // the peers have acknowledged it after all
		return batch
	}

	// The commit may still fail, so r.stored is left for Saved to advance. Meanwhile r.taken prevents eviction.
	c := store.Change{ID: r.id, Delta: r.unsaved, State: r.latest, New: !r.stored.nonEmpty(), Span: r.span}
	r.taken = r.latest
	r.unsaved, r.span = nil, nil
	if r.table.Mode.DefersSaves() {
		r.takenAt = r.table.Clock.Elapsed()
	}
	return append(batch, c)
}

// CartID implements [commit.Item].
func (r *Cart) CartID() rules.ID { return r.id }

// Rejected implements [commit.Item]. It fails the requests that depend on the commit.
func (r *Cart) Rejected(cause error) (quarantine bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.table.logRejected(r.id, r.rejected, cause)
	quarantine = r.queued == notQueued
	r.taken = nil
	r.queued = required
	r.rejected = true
	if !r.table.Mode.SharesStore() {
		r.unsaved = &crdt.Delta{State: *r.latest}
	}
	if !r.table.Mode.Clustered() {
		for _, c := range r.pending {
			c.closeLocked()
		}
	}
	r.broadcastLocked()
	return quarantine
}

// Saved implements [commit.Item]. It unblocks the requests that wait for the commit, and announces it to the other
// owners.
func (r *Cart) Saved() {
	r.mu.Lock()
	defer r.mu.Unlock()

	// Only the taken state is saved. Changes that arrived during the commit keep the cart dirty.
	r.stored = r.stored.join(extentOf(r.taken))
	r.committed = extentOf(r.taken)
	r.confirming = false
	r.taken = nil
	r.savedIn = r.table.retention.now()
	r.clearRejectedLocked()
	if r.unjoined { // the store may now be able to join its parts
		r.unjoined = false
		r.table.refreshLocked(r)
	}
	r.settleLocked(r.takenAt)

	// The watermark relieves the other holders of saving these changes, so it must not precede the commit.
	r.table.announceLocked(r)
}

// clearRejectedLocked ends r's quarantine, if it is quarantined.
func (r *Cart) clearRejectedLocked() {
	if r.rejected {
		r.rejected = false
		r.table.logAccepted(r.id)
		r.table.committer.RetryQuarantined()
	}
}

// settleLocked updates r after r.stored has changed. It marks the saved changes as safe, wakes the waiters, and
// schedules another flush if r is still dirty. since is the time from which the remaining changes count as unsaved.
func (r *Cart) settleLocked(since int64) {
	if r.table.Mode.CommitIsSafe() {
		for _, c := range r.pending {
			if c.safe || !r.stored.covers(c.state) {
				continue
			}
			c.safe = !c.author || r.confirmStoredLocked(c.state) // only the author acknowledges a change to a client
		}
		r.advanceLocked()
	}
	if r.rejected && !r.dirtyLocked() { // another node has saved it
		r.clearRejectedLocked()
	}
	r.broadcastLocked()
	switch {
	case !r.table.Mode.DefersSaves():
	case r.dirtyLocked():
		if r.oldest == nil || r.stored.covers(r.oldest) {
			r.markUnsavedLocked(since)
		}
		r.table.scheduleFlushLocked(r)
	default:
		r.markSavedLocked()
		r.span = nil // another node has saved it
	}
}

// markUnsavedLocked records r.latest as the oldest unsaved state, and counts r in the flusher's backlog as of since.
func (r *Cart) markUnsavedLocked(since int64) {
	r.markSavedLocked()
	r.oldest, r.oldestAt = r.latest, since
	r.table.backlog.Add(since)
}

// backdateLocked moves the time at which r became dirty back to since. It accounts for fragments that arrived before
// the cart was loaded.
func (r *Cart) backdateLocked(since int64) {
	if r.oldest != nil && since < r.oldestAt {
		r.table.backlog.Move(r.oldestAt, since)
		r.oldestAt = since
	}
}

// markSavedLocked removes r from the flusher's backlog.
func (r *Cart) markSavedLocked() {
	if r.oldest != nil {
		r.oldest = nil
		r.savedIn = r.table.retention.now()
		r.table.backlog.Remove(r.oldestAt)
	}
}

// storedDurablyLocked reports whether the store is known to hold state durably. With a synchronous standby, only this
// node's own commit proves that.
func (r *Cart) storedDurablyLocked(state *crdt.State) bool {
	if !r.stored.covers(state) {
		return false
	}
	return r.committed.covers(state) || !r.table.Store.Synchronous()
}

// confirmStoredLocked is like storedDurablyLocked, but also requests a commit if state was only read from the store, or
// a peer reported it as saved.
func (r *Cart) confirmStoredLocked(state *crdt.State) bool {
	if r.storedDurablyLocked(state) {
		return true
	}
	commitAhead := r.taken != nil || r.confirming
	if r.stored.covers(state) && !commitAhead {
		r.confirming = true
		r.table.saveLocked(r, required)
	}
	return false
}

// logRejected logs that the store rejected a cart, unless that was already logged.
func (t *Table) logRejected(id rules.ID, logged bool, cause error) {
	if !logged {
		t.Log.Error("the store rejects a cart; keeping it in memory and retrying until the cause is fixed", "cart", id.String(), "error", cause)
	}
}

func (t *Table) logAccepted(id rules.ID) {
	t.Log.Info("the store has accepted a cart that it rejected before", "cart", id.String())
}
