package rules

import "cartd/crdt"

// apply subtracts from the units that the caller has seen. If none are left and the line has a concurrent set, it
// subtracts from that set, because a decrement that arrives before a set also counts on top of it.
func (c Decrement) apply(e *edit, key string, present bool) (*crdt.Delta, error) {
	if !e.needsEvent(present) {
		return nil, nil
	}

	onlyUnseenUnits := present && e.event.Quantity(e.state, key) == 0
	if onlyUnseenUnits {
		if units := e.unitsOfUnseenSet(key); units > 0 {
			// The cart no longer knows how many units the caller saw, so the decrement may have been meant as a
			// removal. A set survives a concurrent removal, and therefore keeps one unit.
			return e.subtractUnseen(key, min(c.Quantity, units-1)), nil
		}
	}

	return e.event.Decrement(e.state, key, c.Quantity), nil
}

// unitsOfUnseenSet returns how many units of a line remain from a set that the current event has not observed. The line
// must have no observed units, so these are all units except those of unobserved adds.
func (e *edit) unitsOfUnseenSet(key string) int64 {
	line := e.state.Line(key)
	units := e.state.Quantity(line)

	hasUnseenSet := false
	for _, entry := range line.Counter {
		observed := e.event.Context.Has(entry.Dot) || e.event.Also.Has(entry.Dot)
		if observed || !e.state.Counts(entry.Dot) {
			continue
		}

		if entry.Kind == crdt.Assignment {
			hasUnseenSet = true
		} else if entry.N > 0 {
			units -= entry.N
		}
	}

	if !hasUnseenSet {
		return 0
	}
	return max(0, units)
}

// subtractUnseen returns a delta that subtracts n units from a line, regardless of the caller's context. n must be less
// than the line's quantity, so that the delta cancels no entry.
func (e *edit) subtractUnseen(key string, n int64) *crdt.Delta {
	if n == 0 {
		return e.event.Cancel(e.state, nil) // records the operation, so that a retry cannot take effect later
	}

	event := e.event
	event.Narrowed = false
	return event.Decrement(e.state, key, n)
}
