package cart

import (
	"cartd/crdt"
)

// extent is a set of events: those of a version vector, or whatever an erased cart absorbed.
type extent struct {
	vv     crdt.VV
	erased bool
}

func extentOf(s *State) extent { return extent{s.VV, s.Erased} }

func (e extent) covers(s *State) bool { return e.includes(extentOf(s)) }

func (e extent) includes(o extent) bool { return e.erased || !o.erased && e.vv.Descends(o.vv) }

// any reports whether e has anything.
func (e extent) any() bool { return e.erased || len(e.vv) > 0 }

func (e extent) join(o extent) extent {
	if e.erased || o.erased {
		return extent{erased: true}
	}
	return extent{vv: e.vv.Join(o.vv)}
}
