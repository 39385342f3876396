package resident

import (
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// extent is a set of events, given by a version vector. The extent of a tombstone includes all events.
type extent struct {
	vv     crdt.VV
	erased bool
}

func extentOf(s *crdt.State) extent { return extent{s.VV, s.Erased} }

func (e extent) covers(s *crdt.State) bool { return e.includes(extentOf(s)) }

func (e extent) includes(o extent) bool {
	if e.erased || o.erased {
		return e.erased
	}
	return e.vv.Descends(o.vv)
}

func (e extent) nonEmpty() bool { return e.erased || len(e.vv) > 0 }

// version returns the [store.VersionHash] of a cart that has exactly these events.
func (e extent) version(id rules.ID) uint64 {
	return store.VersionHash(id, &crdt.State{VV: e.vv, Erased: e.erased})
}

func (e extent) join(o extent) extent {
	if e.erased || o.erased {
		return extent{erased: true}
	}
	return extent{vv: e.vv.Join(o.vv)}
}

// extend returns e with the events of s, or e itself if that would leave a gap.
func (e extent) extend(s span) extent {
	switch {
	case e.includes(s.end) || !e.vv.Descends(s.base):
		return e
	case s.end.includes(e):
		return s.end
	}
	return e.join(s.end)
}

// span is the set of events in a delta: those in end but not in base.
type span struct {
	base crdt.VV
	end  extent
}

func spanOf(d *crdt.Delta) span { return span{d.Base, extentOf(&d.State)} }

// clone returns a copy of s that does not keep its delta in memory. A delta and its vectors can share one allocation.
func (s span) clone() span {
	return span{slices.Clone(s.base), extent{slices.Clone(s.end.vv), s.end.erased}}
}

// emptyDelta returns a delta that has the span s and no content.
func (s span) emptyDelta() *crdt.Delta {
	return &crdt.Delta{State: crdt.State{VV: s.end.vv, Erased: s.end.erased}, Base: s.base}
}

// merge returns the span of the delta that merging the two deltas gives.
func (s span) merge(o span) span { return spanOf(crdt.Merge(s.emptyDelta(), o.emptyDelta())) }

// mergeable reports whether the base of each delta is within the end of the other. Their merge then loses nothing, and
// can be joined wherever either of them can. Merging other deltas would make one wait for the other's base, possibly
// forever.
func (s span) mergeable(o span) bool {
	if s.end.erased || o.end.erased {
		return true
	}
	return s.end.vv.Descends(o.base) && o.end.vv.Descends(s.base)
}

// canJoin reports whether a delta can be joined into state, given d, the delta's base and end versions. It can if state
// has all events of the base, or if either of them is a tombstone.
func canJoin(state *crdt.State, d span) bool {
	return state.Erased || d.end.erased || state.VV.Descends(d.base)
}

// maxMergedRemovals limits the removals that a merged delta lists. Unlike a state, it grows with each removal.
const maxMergedRemovals = 1024

// canMerge reports whether next may be merged into an accumulated delta. A delta implies removals by the range that it covers, so
// deltas with a gap cannot be merged.
func canMerge(accumulated, next *crdt.Delta) bool {
	removals := len(accumulated.Cancelled) + len(accumulated.Forgotten)
	return removals < maxMergedRemovals && accumulated.Adjoins(next)
}

// isPartial reports whether a state lacks its cart's first event.
func isPartial(s *crdt.State) bool { return !s.Erased && s.Lifetime.Created == 0 }
