package rules

import "cartd/crdt"

// selectLines returns s with only the lines in selection, or s itself if selection is nil. The result is only for reading:
// it has the version vector of s, so joining it would remove the other lines.
func selectLines(s *State, selection []LineID) *State {
	if selection == nil {
		return s
	}
	selected := lineSet(selection)
	part := State{VV: s.VV, Members: s.Members, Registers: s.Registers, Operations: s.Operations, Lifetime: s.Lifetime}
	part.Lines = without(s.Lines, func(l *crdt.Line) bool { return !selected[lineIDOf(l.Key)] })
	return applyDelta(new(State), &crdt.Delta{State: part}) // applying computes the line order and which entries count
}

func lineSet(ids []LineID) map[LineID]bool {
	set := make(map[LineID]bool, len(ids))
	for _, id := range ids {
		set[id] = true
	}
	return set
}
