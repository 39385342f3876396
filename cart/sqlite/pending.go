package sqlite

import (
	"slices"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// entry holds the committed changes of a cart that may not be in its snapshot yet. It is immutable, so a reader can
// keep using its copy while the map entry is replaced.
type entry struct {
	state  *crdt.State   // join of the committed full states; nil if there were only deltas
	deltas []*crdt.Delta // changes that are not known to be in any state
}

func (e entry) empty() bool { return e.state == nil && len(e.deltas) == 0 }

// with returns e joined with the change c.
func (e entry) with(c store.Change) entry {
	switch {
	case c.State == nil && c.Delta.Erased: // a tombstone is a full state, so it can replace a damaged row
		e.state = &c.Delta.State
	case c.State == nil:
		e.deltas = mergeInto(e.deltas, c.Delta)
	case e.state == nil || stored.Descends(c.State, e.state):
		e.state = c.State
	default:
		e.state = crdt.Join(e.state, c.State)
	}
	if e.state != nil {
		e.state, e.deltas = stored.Apply(e.state, e.deltas)
	}
	return e
}

// applyTo joins e with the cart's snapshot, which may be nil. It also returns the deltas whose base is in neither. The
// state is nil if there is no snapshot and nothing can be joined.
func (e entry) applyTo(snapshot *crdt.State) (state *crdt.State, left []*crdt.Delta) {
	state = snapshot
	switch {
	case e.state == nil:
	case state == nil || stored.Descends(e.state, state):
		state = e.state
	default:
		state = crdt.Join(state, e.state)
	}
	return stored.Apply(state, e.deltas)
}

// without returns the deltas that are not in others, compared by pointer.
func without(deltas, others []*crdt.Delta) []*crdt.Delta {
	if len(others) == 0 {
		return deltas
	}
	gone := make(map[*crdt.Delta]bool, len(others))
	for _, d := range others {
		gone[d] = true
	}
	return slices.DeleteFunc(slices.Clone(deltas), func(d *crdt.Delta) bool { return gone[d] })
}

// mergeInto returns a copy of deltas with d added. It merges d with every delta for which mergeable holds.
func mergeInto(deltas []*crdt.Delta, d *crdt.Delta) []*crdt.Delta {
	separate := make([]*crdt.Delta, 0, len(deltas)+1)
	for _, o := range deltas {
		if mergeable(o, d) {
			d = crdt.Merge(o, d)
		} else {
			separate = append(separate, o)
		}
	}
	return append(separate, d)
}

// mergeable reports whether the merge of a and b applies to every state that a or b applies to. Merging is then
// harmless even if the base of one of them never arrives.
func mergeable(a, b *crdt.Delta) bool { return follows(a, b) || follows(b, a) }

// follows reports whether two conditions hold. First, b applies to any state after a has been applied. Second, any
// state that b applies to either accepts a or already includes it. The state includes a if b depends on all of a's
// events, since a state with an event also has that event's dependencies.
func follows(a, b *crdt.Delta) bool {
	if a.Erased || b.Erased {
		return true
	}
	appliesAfterA := a.Adjoins(b) && a.VV.Descends(b.Base)
	if !appliesAfterA {
		return false
	}
	return b.VV.Descends(a.Base) || needsAll(b, a)
}

// needsAll reports whether b's base includes all events of a.
func needsAll(b, a *crdt.Delta) bool {
	return !slices.ContainsFunc(a.VV, func(end crdt.Dot) bool { return !a.Base.Has(end) && !b.Base.Has(end) })
}

// settleLocked removes the changes that were written to a cart's snapshot from s.pending. The caller must hold s.mu.
func (s *Store) settleLocked(id rules.ID, written entry) {
	e := s.pending[id]
	if e.state == written.state {
		e.state = nil
	}
	e.deltas = without(e.deltas, written.deltas)
	if e.empty() {
		delete(s.pending, id)
	} else {
		s.pending[id] = e
	}
}
