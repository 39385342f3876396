package cart

import (
	"cartd/crdt"
)

// extent is a set of events: those of a version vector, or whatever an erased cart absorbed.
type extent struct {
	vv     crdt.VV
	erased bool
}

func extentOf(s *crdt.State) extent { return extent{s.VV, s.Erased} }

func (e extent) covers(s *crdt.State) bool { return e.includes(extentOf(s)) }

func (e extent) includes(o extent) bool { return e.erased || !o.erased && e.vv.Descends(o.vv) }

// any reports whether e has anything.
func (e extent) nonEmpty() bool { return e.erased || len(e.vv) > 0 }

func (e extent) join(o extent) extent {
	if e.erased || o.erased {
		return extent{erased: true}
	}
	return extent{vv: e.vv.Join(o.vv)}
}

// span is which events a delta has: those in (base, end].
type span struct {
	base crdt.VV
	end  extent
}

func spanOf(d *crdt.Delta) span { return span{d.Base, extentOf(&d.State)} }

// bare returns a delta with these events and nothing else.
func (s span) emptyDelta() *crdt.Delta {
	return &crdt.Delta{State: crdt.State{VV: s.end.vv, Erased: s.end.erased}, Base: s.base}
}

// merge returns the span of the merge of two deltas.
func (s span) merge(o span) span { return spanOf(crdt.Merge(s.emptyDelta(), o.emptyDelta())) }

// mergeable reports whether each of two deltas has what the other needs of it, and needs nothing else that the
// other does not: then their merge loses nothing, and can be joined wherever either of them can. Of others
// one would have to wait for what the other lacks, perhaps for ever.
func (s span) mergeable(o span) bool {
	return s.end.erased || o.end.erased || s.end.vv.Descends(o.base) && o.end.vv.Descends(s.base)
}

// joins reports whether a delta can be joined to a state.
func canJoin(state *crdt.State, d span) bool {
	return state.Erased || d.end.erased || state.VV.Descends(d.base)
}
