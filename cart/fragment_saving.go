package cart

import (
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// allSavedLocked reports whether no fragment needs saving.
func (f *fragments) allSavedLocked() bool { return !slices.ContainsFunc(f.deltas, f.needsSaving) }

// needsSaving reports whether g is unsaved and may be saved. In a cluster, a local store gets only safe fragments,
// because a later load could not distinguish the unsafe ones.
func (f *fragments) needsSaving(g fragment) bool {
	return !g.saved && (g.safe || f.shard.service.mode.commitIsSafe())
}

// markUnsavedLocked counts the cart in the flusher's backlog.
func (f *fragments) markUnsavedLocked() {
	if s := f.shard.service; s.mode.defersSaves() && !f.unsaved {
		f.unsaved, f.since = true, s.clock.Elapsed()
		s.flusher.backlog.add(f.since)
	}
}

// scheduleLocked arranges for the unsaved fragments to be saved: by the flusher if saves are deferred, otherwise
// immediately.
func (f *fragments) scheduleLocked() {
	s := f.shard.service
	switch {
	case f.queued || f.scheduled || f.allSavedLocked():
	case s.mode.defersSaves():
		f.scheduled = true
		s.flusher.add(s.flusher.dueEntry(f.id, max(f.since, f.takenAt)))
	default:
		f.queued = true
		s.committer.Enqueue(f)
	}
}

// flushFragments passes a cart's fragments, if any, to the committer.
func (sh *shard) flushFragments(id rules.ID) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	f := sh.fragments[id]
	if f == nil {
		return
	}
	f.scheduled = false
	if !f.queued {
		f.queued = true
		sh.service.committer.Enqueue(f)
	}
}

func (f *fragments) CartID() rules.ID { return f.id }

// Rejected implements [commit.Item]. The taken fragments become unsaved again.
func (f *fragments) Rejected(cause error) (quarantine bool) {
	f.shard.mu.Lock()
	defer f.shard.mu.Unlock()
	f.shard.service.logRejected(f.id, f.rejected, cause)
	quarantine = !f.queued
	f.queued, f.rejected = true, true
	for i := range f.deltas {
		f.deltas[i].taken = false
	}
	clear(f.taken)
	return quarantine
}

func (f *fragments) Take(batch []store.Change) []store.Change {
	f.shard.mu.Lock()
	defer f.shard.mu.Unlock()
	f.queued = false
	f.takenAt = f.shard.service.clock.Elapsed()
	f.taken = f.taken[:0]
	for i := range f.deltas {
		g := &f.deltas[i]
		if !f.needsSaving(*g) {
			continue
		}
		g.taken = true
		d := g.delta()
		f.taken = append(f.taken, d)
		batch = append(batch, store.Change{ID: f.id, Delta: d})
	}
	return batch
}

// Saved implements [commit.Item]. It releases the taken fragments and announces that they are saved.
func (f *fragments) Saved() {
	sh := f.shard
	s := sh.service
	sh.mu.Lock()
	if f.rejected {
		f.rejected = false
		s.logAccepted(f.id)
	}
	for i := range f.deltas {
		g := &f.deltas[i]
		g.saved, g.taken = g.saved || g.taken, false
	}
	f.releaseSavedLocked()
	if f.unsaved { // deltas arrived during the commit
		s.flusher.backlog.move(f.since, f.takenAt)
		f.since = f.takenAt
	}
	f.scheduleLocked()
	r := sh.carts[f.id]
	sh.mu.Unlock()
	for _, d := range f.taken {
		m := watermark{base: d.Base, stored: extentOf(&d.State)}
		if r != nil { // the cart was loaded during the commit
			r.applyWatermark(m)
		}
		if s.mode.defersSaves() {
			s.replicator.Mark(f.id, m.encode())
		}
	}
	clear(f.taken)
}
