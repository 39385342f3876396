package crdt

import "slices"

// Difference returns the delta that turns before into after, which must include all events of before. The delta's base
// is before's version vector, unless after has been compacted since. It then contains the whole state.
func Difference(before, after *State) *Delta {
	if after.Erased {
		return &Delta{State: State{Erased: true}}
	}
	if after.compactedSince(before) {
		return &Delta{State: *after}
	}
	d := &Delta{Base: before.VV}
	d.VV, d.Lifetime = after.VV, after.Lifetime
	if d.Lifetime.Created == before.Lifetime.Created {
		d.Lifetime.Created = 0
	}
	if after.Horizon != before.Horizon {
		d.Horizon = after.Horizon
	}
	for i := 0; after.Horizon != 0 && i < len(before.Lines); i++ {
		if l := before.Lines[i]; after.Line(l.Key) == nil {
			d.Horizon, d.Cancelled = after.Horizon, l.Counter.AppendDots(d.Cancelled)
		}
	}
	for _, l := range after.Lines {
		d.addLine(before.Line(l.Key), l)
	}
	d.Members, d.Cancelled = subtract(before.Members, after.Members, byDot, d.Cancelled)
	d.Operations, d.Forgotten = subtract(before.Operations, after.Operations, Operation.compare, nil)
	d.Registers = after.Registers.writtenSince(before.Registers)
	slices.SortFunc(d.Cancelled, Dot.Compare)
	slices.SortFunc(d.Forgotten, Dot.Compare)
	return d
}

// addLine adds the changes between two versions of a line to d. before is nil for a new line. If d has a horizon, it
// must name the floor even of an unchanged line.
func (d *Delta) addLine(before, after *Line) {
	if before == nil {
		d.Lines = append(d.Lines, after)
		return
	}
	if d.Horizon == 0 && before.same(after) {
		return
	}
	l := &Line{
		Key:       after.Key,
		First:     after.First,
		Floor:     after.Floor,
		Registers: after.Registers.writtenSince(before.raised(after.Floor).Registers),
	}
	l.Counter, d.Cancelled = subtract(before.Counter, after.Counter, byDot, d.Cancelled)
	changed := l.First != before.First || l.Floor != before.Floor || len(l.Counter) > 0 || len(l.Registers) > 0
	needed := changed || d.Horizon != 0
	if needed && !l.impliedBy(d.Horizon) {
		d.Lines = append(d.Lines, l)
	}
}

func byDot[E dotted](a, b E) int { return a.dot().Compare(b.dot()) }

// subtract compares two sorted lists. It returns the elements that are only in after, and appends to removed the dots
// of those that are only in before.
func subtract[S ~[]E, E dotted](before, after S, compare func(a, b E) int, removed Dots) (added S, _ Dots) {
	for _, e := range before {
		for len(after) > 0 && compare(after[0], e) < 0 {
			added, after = append(added, after[0]), after[1:]
		}
		if len(after) > 0 && compare(after[0], e) == 0 {
			after = after[1:]
		} else {
			removed = append(removed, e.dot())
		}
	}
	return append(added, after...), removed
}

func (r Registers) writtenSince(before Registers) (written Registers) {
	for _, w := range r {
		if len(before) == 0 || before[0].Name != w.Name || before[0].Stamp != w.Stamp {
			written = append(written, w)
		}
		if len(before) > 0 && before[0].Name == w.Name { // r has every register of before
			before = before[1:]
		}
	}
	return written
}
