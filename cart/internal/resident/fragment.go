package resident

import (
	"errors"
	"math"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// fragments holds the deltas of one cart that cannot be joined into it yet, because the cart is not resident or lacks
// their base. This node counts as their holder, so it keeps them until they are saved. The shard's lock guards all
// fields.
type fragments struct {
	id        rules.ID
	shard     *shard
	deltas    []fragment
	taken     []*crdt.Delta // the deltas in the current commit
	queued    bool          // in the committer's queue
	scheduled bool          // in the flusher's queue
	rejected  bool          // quarantined by the committer
	unsaved   bool          // counted in the flusher's backlog
	since     int64         // when the oldest unsaved delta arrived, in elapsed nanoseconds
	takenAt   int64         // when the committer last took deltas, in elapsed nanoseconds

	scheduledSince int64 // identifies its entry in the flusher's queue
}

// coversLocked reports whether one of the fragments already contains all of d.
func (f *fragments) coversLocked(d *crdt.Delta) bool {
	return slices.ContainsFunc(f.deltas, func(g fragment) bool { return g.end.erased || d.Within(g.base, g.end.vv) })
}

// addLocked appends an encoded delta to a compatible fragment, or starts a new one. Fragments that are saved or being
// saved are never extended.
func (f *fragments) addLocked(encoded []byte, events span, safe bool, sender uint64) {
	t := f.shard.table
	i := slices.IndexFunc(f.deltas, func(g fragment) bool {
		sameHolders := safe || g.sender == sender
		open := !g.taken && !g.saved && !g.pulled && len(g.encoded) < maxMerged
		return g.safe == safe && sameHolders && open && g.mergeable(events)
	})
	if i < 0 {
		i = len(f.deltas)
		f.deltas = append(f.deltas, fragment{safe: safe, sender: sender})
	} else {
		t.memory.used.Add(-f.deltas[i].size())
	}
	f.deltas[i].append(encoded, events, t.Clock.Elapsed())
	t.memory.used.Add(f.deltas[i].size())
}

// removeLocked drops the fragments for which gone returns true. If none is left, it also removes f from its shard.
func (f *fragments) removeLocked(gone func(g *fragment) bool) {
	t := f.shard.table
	kept := f.deltas[:0]
	for i := range f.deltas {
		if g := &f.deltas[i]; gone(g) {
			t.memory.used.Add(-g.size())
		} else {
			kept = append(kept, *g)
		}
	}
	clear(f.deltas[len(kept):])
	f.deltas = kept
	if f.unsaved && f.allSavedLocked() {
		f.unsaved = false
		t.backlog.Remove(f.since)
	}
	if len(kept) == 0 && f.shard.fragments[f.id] == f {
		delete(f.shard.fragments, f.id)
		f.shard.unindexIfDroppedLocked(f.id)
		t.memory.used.Add(-sizeFragments)
	}
}

// releaseSavedLocked moves the saved fragments to the retained changes, unless their cart is being loaded.
func (f *fragments) releaseSavedLocked() {
	loading := f.shard.loads[f.id] != nil
	f.removeLocked(func(g *fragment) bool {
		if g.saved && !loading {
			f.shard.retainLocked(f.id, g)
		}
		return g.saved && !loading
	})
}

// fragmentsForLocked returns the fragments of a cart, creating the entry if necessary. The caller must add a fragment
// to it.
func (sh *shard) fragmentsForLocked(id rules.ID) *fragments {
	f := sh.fragments[id]
	if f == nil {
		f = &fragments{id: id, shard: sh}
		sh.table.memory.used.Add(sizeFragments)
		sh.fragments[id] = f
	}
	return f
}

// addFragmentLocked keeps the delta d, whose encoding is payload, as a fragment. It updates the index and schedules a
// save. sender is the start id of a peer, or 0.
func (sh *shard) addFragmentLocked(id rules.ID, d *crdt.Delta, payload []byte, safe bool, sender uint64) {
	t := sh.table
	f := sh.fragmentsForLocked(id)
	if f.coversLocked(d) {
		t.counters.duplicates.Add(1)
		return
	}
	f.addLocked(payload, spanOf(d), safe, sender)
	f.markUnsavedLocked()
	sh.touchLocked(id)
	sh.followed[id].notifyLocked()
	if sh.merged[id] != 0 {
		t.observer.Changed(id)
	}
	t.observer.Observe(id, &d.State)
	switch {
	case sh.isResidentLocked(id): // the index already has the version of its state
	case d.Erased:
		sh.setVersionLocked(id, store.VersionHash(id, &d.State))
	default:
		// Versions are combined by XOR, so counting a redelivered first delta again would cancel it. This node would
		// then look equal to one that never had the cart.
		if span := spanHash(id, d); len(d.Base) > 0 || sh.versionLocked(id) != span {
			sh.shiftVersionLocked(id, span)
		}
	}
	f.scheduleLocked()
}

// applyWatermarkLocked marks the fragments that m covers as safe or saved.
func (f *fragments) applyWatermarkLocked(m watermark) {
	t := f.shard.table
	for i := range f.deltas {
		g := &f.deltas[i]
		if m.durable.nonEmpty() && m.durable.includes(g.end) {
			g.safe = true
		}
	}
	if t.Mode.SharesStore() && m.stored.nonEmpty() {
		now := t.Clock.Elapsed()
		for i := range f.deltas {
			g := &f.deltas[i]
			if g.saved {
				continue
			}
			if m.stored.erased || g.emptyDelta().Within(m.base, m.stored.vv) {
				g.saved = true
				t.peerSavedAt.Store(now)
			}
		}
		f.releaseSavedLocked()
		f.advanceSinceLocked(m)
	}
	f.scheduleLocked()
}

// advanceSinceLocked dates the cart in the flusher's backlog by its oldest delta that is still unsaved after m. In a busy
// region, some deltas always arrive during another owner's commit, and the age would otherwise include the saved ones.
func (f *fragments) advanceSinceLocked(m watermark) {
	if !f.unsaved {
		return
	}
	since := int64(math.MaxInt64)
	for i := range f.deltas {
		if g := &f.deltas[i]; f.needsSaving(*g) {
			since = min(since, g.unsavedSince(m))
		}
	}
	if since > f.since {
		f.shard.table.backlog.Move(f.since, since)
		f.since = since
	}
}

// finishLoadLocked ends the load of a cart, and releases the saved fragments that were kept for it.
func (sh *shard) finishLoadLocked(id rules.ID) {
	delete(sh.loads, id)
	if f := sh.fragments[id]; f != nil {
		f.releaseSavedLocked()
	}
}

// takeFragmentsLocked removes and returns the fragments that can be joined into state. It also returns when the oldest
// unsaved fragment arrived.
func (sh *shard) takeFragmentsLocked(id rules.ID, state *crdt.State) (fit []fragment, since int64) {
	f := sh.fragments[id]
	if f == nil {
		return nil, 0
	}
	since = f.since
	f.removeLocked(func(g *fragment) bool {
		fits := canJoin(state, g.span)
		if fits {
			fit = append(fit, *g)
		}
		return fits
	})
	return fit, since
}

// joinFragmentsLocked joins all fragments into r whose base it now has. The caller must hold r.mu, but not the shard's
// lock.
func (t *Table) joinFragmentsLocked(r *Cart) {
	sh := t.shard(r.id)
	for {
		sh.mu.Lock()
		fit, since := sh.takeFragmentsLocked(r.id, r.latest)
		sh.mu.Unlock()
		if len(fit) == 0 {
			return
		}
		unconfirmed := false
		for _, f := range fit {
			if f.savedIn == 0 || !extentOf(r.latest).includes(f.end) { // retained changes are almost always included already
				_ = t.joinOneLocked(r, f.delta(), f.safe, f.sender) // r has its base
			}
			r.savedIn = max(r.savedIn, f.savedOr(t.retention.now()))
			unconfirmed = unconfirmed || !f.safe
		}
		r.backdateLocked(since)
		if unconfirmed && len(r.pending) > 0 {
			r.resendLocked() // the author, which would confirm it, may have died
		}
	}
}

var errPartial = errors.New("cart: this node has only part of the cart and cannot fetch the rest")

func (sh *shard) hasFragments(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.fragments[id] != nil
}

// hasFragmentsBeyond reports whether a fragment of the cart has events outside e.
func (sh *shard) hasFragmentsBeyond(id rules.ID, e extent) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	f := sh.fragments[id]
	return f != nil && slices.ContainsFunc(f.deltas, func(g fragment) bool { return !e.includes(g.end) })
}

// assemble joins the fragments of a cart into a state, and reports whether all of them are safe. It returns nil unless
// they start with the cart's first event and leave no gap. If the store does not have the cart, the result is the whole
// cart.
func (sh *shard) assemble(id rules.ID) (whole *crdt.State, safe bool) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	f := sh.fragments[id]
	if f == nil {
		return nil, false
	}
	whole, gap := f.joinToLocked(new(crdt.State))
	if gap || isPartial(whole) {
		return nil, false
	}
	return whole, !slices.ContainsFunc(f.deltas, func(g fragment) bool { return !g.safe })
}

// hasGap reports whether some fragment of a cart cannot be joined into its stored state.
func (sh *shard) hasGap(id rules.ID, stored *crdt.State) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	f := sh.fragments[id]
	if f == nil {
		return false
	}
	_, gap := f.joinToLocked(stored)
	return gap
}

// hasUnsavedGaps reports whether a resident cart has unsaved fragments. Their base is missing, and the index does not
// cover them, so anti-entropy cannot prove that a peer holds them.
func (t *Table) hasUnsavedGaps() bool {
	for i := range t.shards {
		sh := &t.shards[i]
		sh.mu.Lock()
		for id, f := range sh.fragments {
			if sh.isResidentLocked(id) && !f.allSavedLocked() {
				sh.mu.Unlock()
				return true
			}
		}
		sh.mu.Unlock()
	}
	return false
}

// joinToLocked joins as many fragments as possible into s, and reports whether any remain.
func (f *fragments) joinToLocked(s *crdt.State) (state *crdt.State, gap bool) {
	left := slices.Clone(f.deltas)
	for n := -1; n != len(left); {
		n = len(left)
		left = slices.DeleteFunc(left, func(g fragment) bool {
			fits := canJoin(s, g.span)
			if fits {
				s, _ = s.Apply(g.delta())
			}
			return fits
		})
	}
	return s, len(left) > 0
}

// allSavedLocked reports whether no fragment needs saving.
func (f *fragments) allSavedLocked() bool { return !slices.ContainsFunc(f.deltas, f.needsSaving) }

// needsSaving reports whether g is unsaved and may be saved. In a cluster, a local store gets only safe fragments,
// because a later load could not distinguish the unsafe ones.
func (f *fragments) needsSaving(g fragment) bool {
	maySave := g.safe || f.shard.table.Mode.CommitIsSafe()
	return maySave && !g.saved
}

// markUnsavedLocked counts the cart in the flusher's backlog.
func (f *fragments) markUnsavedLocked() {
	if t := f.shard.table; t.Mode.DefersSaves() && !f.unsaved {
		f.unsaved, f.since = true, t.Clock.Elapsed()
		t.backlog.Add(f.since)
	}
}

// scheduleLocked arranges for the unsaved fragments to be saved: by the flusher if saves are deferred, otherwise
// immediately.
func (f *fragments) scheduleLocked() {
	t := f.shard.table
	switch {
	case f.queued || f.scheduled || f.allSavedLocked():
	case t.Mode.DefersSaves():
		f.scheduled, f.scheduledSince = true, max(f.since, f.takenAt)
		t.queue.Add(f.id, f.scheduledSince)
	default:
		f.queued = true
		t.committer.Enqueue(f)
	}
}

// saveInRoundLocked adds f to the committer's next round, unless it is queued already.
func (f *fragments) saveInRoundLocked() {
	if !f.queued {
		f.queued = true
		f.shard.table.committer.Defer(f)
	}
}

func (f *fragments) CartID() rules.ID { return f.id }

// Rejected implements [commit.Item]. The taken fragments become unsaved again.
func (f *fragments) Rejected(cause error) (quarantine bool) {
	f.shard.mu.Lock()
	defer f.shard.mu.Unlock()
	f.shard.table.logRejected(f.id, f.rejected, cause)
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
	f.takenAt = f.shard.table.Clock.Elapsed()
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
	t := sh.table
	sh.mu.Lock()
	if f.rejected {
		f.rejected = false
		t.logAccepted(f.id)
	}
	for i := range f.deltas {
		g := &f.deltas[i]
		g.saved = g.saved || g.taken
		g.taken = false
	}
	f.releaseSavedLocked()
	if f.unsaved { // deltas arrived during the commit
		t.backlog.Move(f.since, f.takenAt)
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
		if t.Mode.DefersSaves() {
			t.Peers.Mark(f.id, m.encode())
		}
	}
	clear(f.taken)
}
