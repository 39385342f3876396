package cart

import (
	"encoding/binary"
	"errors"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// fragments are deltas of a cart that is not resident, or that it cannot be joined with yet. They count as
// held: nothing of them is let go before the store has it. Guarded by the shard's lock.
type fragments struct {
	id        rules.ID
	shard     *shard
	deltas    []fragment
	taken     []*crdt.Delta // what the committer is saving
	queued    bool          // the committer will take them
	scheduled bool          // the flusher will look at them
	rejected  bool          // the store refuses them
	unsaved   bool          // the store, which nodes share, lacks something of them
	since     int64         // when the first of that came, in elapsed nanoseconds
	takenAt   int64         // when taken was, likewise
}

// fragment is a delta, as what it is to be merged from: most are saved by another node and let go before anybody
// needs more of them than which events they have.
type fragment struct {
	span
	encoded []byte // deltas, each after its length in 4 bytes
	sender  uint64 // the peer that it came from, or 0
	safe    bool   // enough nodes hold it
	taken   bool   // the committer is saving it
	saved   bool   // the store has it, but who is loading the cart may have asked the store before
	savedIn period // when it got it, where the fragment was retained
}

const (
	sizeFragments = 160 // and their place in the shard
	sizeFragment  = 96
	// maxMerged bounds what other deltas are merged with: who needs that has to go through it for each of them.
	maxMerged = 16 << 10 // bytes
)

// size estimates the memory of a fragment that counts against the budget. A retained fragment has its own limit, and must
// not make the node reject the load that borrows it, or changes from peers meanwhile.
func (g *fragment) size() int64 {
	if g.savedIn != 0 {
		return 0
	}
	return int64(sizeFragment + sizeDot*(len(g.base)+len(g.end.vv)) + cap(g.encoded))
}

// append adds a delta, which is its encoding and has the events of o.
func (g *fragment) append(encoded []byte, o span) {
	if g.encoded == nil {
		g.span = o
		g.encoded = make([]byte, 0, 4+len(encoded))
	} else {
		g.span = g.merge(o)
	}
	g.encoded = binary.BigEndian.AppendUint32(g.encoded, uint32(len(encoded)))
	g.encoded = append(g.encoded, encoded...)
}

// delta returns the merged delta.
func (g *fragment) delta() (merged *crdt.Delta) {
	for b := g.encoded; len(b) > 0; {
		n := 4 + binary.BigEndian.Uint32(b)
		d, err := crdt.DecodeDelta(b[4:n])
		if err != nil {
			panic(err) // it was decoded when it came
		}
		if merged != nil {
			d = crdt.Merge(merged, d)
		}
		merged, b = d, b[n:]
	}
	return merged
}

// covers reports whether all of a delta is known already.
func (f *fragments) coversLocked(d *crdt.Delta) bool {
	return slices.ContainsFunc(f.deltas, func(g fragment) bool { return g.end.erased || d.Within(g.base, g.end.vv) })
}

// add keeps the encoding of a delta, together with those that it can be merged with. What the committer is saving
// stays as it is.
func (f *fragments) addLocked(encoded []byte, events span, safe bool, sender uint64) {
	s := f.shard.service
	i := slices.IndexFunc(f.deltas, func(g fragment) bool {
		return g.safe == safe && (safe || g.sender == sender) && !g.taken && !g.saved && len(g.encoded) < maxMerged && g.mergeable(events)
	})
	if i < 0 {
		i = len(f.deltas)
		f.deltas = append(f.deltas, fragment{safe: safe, sender: sender})
	} else {
		s.memory.used.Add(-f.deltas[i].size())
	}
	f.deltas[i].append(encoded, events)
	s.memory.used.Add(f.deltas[i].size())
}

// remove lets go the fragments for which gone is true, and the rest of f with the last of them.
func (f *fragments) removeLocked(gone func(g *fragment) bool) {
	s := f.shard.service
	kept := f.deltas[:0]
	for i := range f.deltas {
		if g := &f.deltas[i]; gone(g) {
			s.memory.used.Add(-g.size())
		} else {
			kept = append(kept, *g)
		}
	}
	clear(f.deltas[len(kept):])
	f.deltas = kept
	if f.unsaved && f.allSavedLocked() {
		f.unsaved = false
		s.flusher.backlog.remove(f.since)
	}
	if len(kept) == 0 && f.shard.fragments[f.id] == f {
		delete(f.shard.fragments, f.id)
		f.shard.unindexIfDroppedLocked(f.id)
		s.memory.used.Add(-sizeFragments)
	}
}

// release retains the fragments that the store has, unless their cart is being loaded, and lets them go. The shard is locked.
func (f *fragments) releaseSavedLocked() {
	loading := f.shard.loads[f.id] != nil
	f.removeLocked(func(g *fragment) bool {
		if g.saved && !loading {
			f.shard.retainLocked(f.id, g)
		}
		return g.saved && !loading
	})
}

// fragmentsFor returns the fragments of a cart, for who adds one. The shard is locked.
func (sh *shard) fragmentsForLocked(id rules.ID) *fragments {
	f := sh.fragments[id]
	if f == nil {
		f = &fragments{id: id, shard: sh}
		sh.service.memory.used.Add(sizeFragments)
		sh.fragments[id] = f
	}
	return f
}

// keep holds a delta, which a payload is the encoding of, as a fragment. Its sender is a peer, or 0. The shard is locked.
func (sh *shard) addFragmentLocked(id rules.ID, d *crdt.Delta, payload []byte, safe bool, sender uint64) {
	s := sh.service
	f := sh.fragmentsForLocked(id)
	if f.coversLocked(d) {
		s.counters.duplicates.Add(1)
		return
	}
	f.addLocked(payload, spanOf(d), safe, sender)
	f.markUnsavedLocked()
	sh.touchLocked(id)
	sh.followed[id].notifyLocked()
	if sh.merged[id] != 0 {
		s.customers.Changed(id)
	}
	s.customers.Observe(id, &d.State)
	switch {
	case sh.isResidentLocked(id): // whose version is that of its state
	case d.Erased:
		sh.setVersionLocked(id, store.VersionHash(id, &d.State))
	default:
		// What came before and has been saved since must not be taken out again: then nodes would be equal
		// to those that never had it.
		if span := spanHash(id, d); len(d.Base) > 0 || sh.versionLocked(id) != span {
			sh.shiftVersionLocked(id, span)
		}
	}
	f.scheduleLocked()
}

// applyWatermark takes what a peer knows of their safety. The shard is locked.
func (f *fragments) applyWatermarkLocked(m watermark) {
	s := f.shard.service
	for i := range f.deltas {
		g := &f.deltas[i]
		g.safe = g.safe || m.durable.nonEmpty() && m.durable.includes(g.end)
	}
	if s.mode.sharesStore() && m.stored.nonEmpty() {
		for i := range f.deltas {
			g := &f.deltas[i]
			g.saved = g.saved || m.stored.erased || g.emptyDelta().Within(m.base, m.stored.vv)
		}
		f.releaseSavedLocked()
	}
	f.scheduleLocked()
}

// loaded ends a load of a cart, and lets go what was kept for it. The shard is locked.
func (sh *shard) finishLoadLocked(id rules.ID) {
	delete(sh.loads, id)
	if f := sh.fragments[id]; f != nil {
		f.releaseSavedLocked()
	}
}

// takeFragments hands over the fragments of a cart that can be joined to a state of it, and since when the store lacks
// some of them. The shard is locked.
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

// joinFragments joins a resident cart with the fragments that fit by now. r.mu is locked.
func (s *Service) joinFragmentsLocked(r *resident) {
	sh := s.shard(r.id)
	for {
		sh.mu.Lock()
		fit, since := sh.takeFragmentsLocked(r.id, r.latest)
		sh.mu.Unlock()
		if len(fit) == 0 {
			return
		}
		unconfirmed := false
		for _, f := range fit {
			if f.savedIn == 0 || !extentOf(r.latest).includes(f.end) { // what was retained is hardly ever news
				_ = s.joinOneLocked(r, f.delta(), f.safe, f.sender) // it fits
			}
			r.savedIn = max(r.savedIn, f.savedOr(s.retention.now()))
			unconfirmed = unconfirmed || !f.safe
		}
		r.backdateLocked(since)
		if unconfirmed && len(r.pending) > 0 {
			r.resendLocked() // who could tell that it is safe may be gone
		}
	}
}

var errPartial = errors.New("cart: this node has a part of the cart, and cannot reach the rest")

// keeps reports whether the shard has fragments of a cart.
func (sh *shard) hasFragments(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.fragments[id] != nil
}

// keepsBeyond reports whether the shard has fragments of a cart that an extent does not include.
func (sh *shard) hasFragmentsBeyond(id rules.ID, e extent) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	f := sh.fragments[id]
	return f != nil && slices.ContainsFunc(f.deltas, func(g fragment) bool { return !e.includes(g.end) })
}

// beginning returns what the fragments of a cart make of it, if they begin with its first event and leave no
// gap: where the store has nothing of it, they are the whole cart. Else it returns nil.
func (sh *shard) assemble(id rules.ID) (whole *crdt.State, safe bool) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	f := sh.fragments[id]
	if f == nil {
		return nil, false
	}
	whole, gap := f.joinToLocked(new(crdt.State))
	if gap || !whole.Erased && whole.Lifetime.Created == 0 {
		return nil, false
	}
	return whole, !slices.ContainsFunc(f.deltas, func(g fragment) bool { return !g.safe })
}

// keepsGap reports whether some of the fragments of a cart cannot be joined with what is stored of it.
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

// keepsGaps reports whether there are fragments of resident carts that the store lacks: they need what this node does
// not have, and no version that others compare with tells of them.
func (s *Service) hasUnsavedGaps() bool {
	for i := range s.shards {
		sh := &s.shards[i]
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

// joinTo joins the fragments that can be joined to a state, and tells whether others are left.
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
