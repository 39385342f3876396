package rules

import (
	"slices"

	"cartd/cart/rules/handoff"
	"cartd/crdt"
)

// ErasePart returns the delta that removes the registers, entries and discount codes of part from s. part is a selection from
// s, or from an earlier state of it. Later writes survive.
//
// A line of part that is left without entries is dropped, because its key has its options. The time of the last write advances
// by less than a millisecond, so the delta causes no reminder.
func (by Editor) ErasePart(s, part *State) *crdt.Delta {
	event := by.event(s, s.Lifetime.Updated+2) // after the retractions, which are dated one tick after a write
	d := event.Cancel(s, liveAmong(s, part))
	for _, r := range part.Registers {
		event.Retract(d, r)
	}
	handoff.Revoke(s, event, d) // an agent's view lists the lines
	for _, l := range part.Lines {
		if s.Line(l.Key) == nil {
			continue
		}
		for _, r := range l.Registers {
			event.RetractLine(d, l.Key, r)
		}
	}
	return crdt.Merge(d, by.dropEmptied(applyDelta(s, d), part))
}

// liveAmong returns the entries and discount codes of part that s still has.
func liveAmong(s, part *State) (live crdt.Dots) {
	for _, l := range part.Lines {
		current := s.Line(l.Key)
		for _, e := range l.Counter {
			if current != nil && current.Counter.Has(e.Dot) {
				live = append(live, e.Dot)
			}
		}
	}
	for _, m := range part.Members {
		if slices.Contains(s.Members, m) {
			live = append(live, m.Dot)
		}
	}
	return live
}

// dropEmptied returns the event that drops those lines of part that have no entries in s.
func (by Editor) dropEmptied(s, part *State) *crdt.Delta {
	event := by.event(s, s.Lifetime.Updated+1)
	d := event.Touch(s)
	isEmptied := func(l *crdt.Line) bool { return len(l.Counter) == 0 && part.Line(l.Key) != nil }
	if !slices.ContainsFunc(s.Lines, isEmptied) {
		return d
	}
	for _, l := range s.Lines {
		if !isEmptied(l) {
			d.Lines = append(d.Lines, &crdt.Line{Key: l.Key}) // Prune keeps the lines that the delta names
		}
	}
	event.Prune(s, d, s.Lifetime.Updated)
	if d.Horizon == 0 { // the lines are dated after the cart's last write
		d.Lines = nil
	}
	return d
}
