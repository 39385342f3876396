package crdt

import (
	"slices"
	"strings"
)

// asState converts a merge result to a State and computes its derived fields. prev is an input of the merge, whose
// derived fields are reused as far as possible.
func (d *Delta) asState(prev *State) *State {
	s := d.State
	if !s.Erased { // a tombstone has no lines, so prev's derived fields do not apply
		s.derive(prev)
	}
	return &s
}

// merge sets z, which must be the zero Delta, to the merge of a and b.
func (z *Delta) merge(a, b *Delta) {
	if a.Erased || b.Erased {
		z.Erased = true
		return
	}
	if a.VV.Cutoff() != 0 || b.VV.Cutoff() != 0 {
		keptA, keptB := a.without(b), b.without(a)
		a, b = &keptA, &keptB
	}
	m := merger{a: a, b: b}
	m.aKills, m.bKills = a.mayKill(b), b.mayKill(a)
	z.Base, z.VV = uniteSpans(nil, make(VV, 0, max(len(a.VV), len(b.VV))), a.Base, a.VV, b.Base, b.VV)
	m.base = z.Base

	z.Lines = m.mergeLines()
	z.Members = m.mergeMembers()
	z.Registers = mergeRegisters(a.Registers, b.Registers)
	z.Operations = m.mergeOperations()
	z.Lifetime, z.Horizon = a.Lifetime.join(b.Lifetime), max(a.Horizon, b.Horizon)
	z.Cancelled = z.Cancelled.union(a.Cancelled, b.Cancelled)
	z.Forgotten = z.Forgotten.union(a.Forgotten, b.Forgotten)
}

// merger merges the contents of two deltas. With A and B as their sets of live dots, the result keeps
//
//	live = (A∩B) ∪ {d ∈ A: B does not kill d} ∪ {d ∈ B: A does not kill d}
//
// except for the dots in base, which is the base of the result.
type merger struct {
	a, b           *Delta
	aKills, bKills bool // whether that side may remove entries of the other
	base           VV
}

func (m *merger) belowBase(d Dot) bool { return len(m.base) > 0 && m.base.Has(d) }

func (m *merger) keepA(d Dot) bool { return !(m.bKills && m.b.kills(d)) && !m.belowBase(d) }

func (m *merger) keepB(d Dot) bool { return !(m.aKills && m.a.kills(d)) && !m.belowBase(d) }

// dotted is an entry, set member or operation record, each of which is identified by the dot of its event.
type dotted interface{ dot() Dot }

func mergeDotted[S ~[]E, E dotted](m *merger, z, a, b S) S {
	for len(a) > 0 && len(b) > 0 {
		x, y := a[0].dot(), b[0].dot()
		switch {
		case x == y: // both intervals contain it, so they overlap and it is above the result's base
			z = append(z, a[0])
			a, b = a[1:], b[1:]
		case x.Compare(y) < 0:
			if m.keepA(x) {
				z = append(z, a[0])
			}
			a = a[1:]
		default:
			if m.keepB(y) {
				z = append(z, b[0])
			}
			b = b[1:]
		}
	}
	for i := range a {
		if m.keepA(a[i].dot()) {
			z = append(z, a[i])
		}
	}
	for i := range b {
		if m.keepB(b[i].dot()) {
			z = append(z, b[i])
		}
	}
	return z
}

func (m *merger) mergeLines() (z []*Line) {
	a, b := m.a.Lines, m.b.Lines
	if len(a) > 0 || len(b) > 0 {
		z = make([]*Line, 0, max(len(a), len(b))+min(len(b), 1))
	}
	for len(a) > 0 && len(b) > 0 {
		if a[0] == b[0] {
			z = m.appendLine(z, a[0])
			a, b = a[1:], b[1:]
			continue
		}
		switch c := strings.Compare(a[0].Key, b[0].Key); {
		case c < 0 && m.canShareA() && m.b.Horizon == 0:
			n, _ := findLine(a, b[0].Key)
			z, a = append(z, a[:n]...), a[n:]
		case c < 0:
			z, a = m.appendLine(z, m.keepLine(a[0].raised(m.b.Horizon), m.bKills, m.keepA)), a[1:]
		case c > 0:
			z, b = m.appendLine(z, m.keepLine(b[0].raised(m.a.Horizon), m.aKills, m.keepB)), b[1:]
		default:
			merged := m.mergeLine(a[0].raised(b[0].Floor), b[0].raised(a[0].Floor))
			z = m.appendLine(z, merged)
			a, b = a[1:], b[1:]
		}
	}
	if !m.bKills && len(m.base) == 0 && m.b.Horizon == 0 {
		z, a = append(z, a...), nil
	}
	for _, l := range a {
		z = m.appendLine(z, m.keepLine(l.raised(m.b.Horizon), m.bKills, m.keepA))
	}
	for _, l := range b {
		z = m.appendLine(z, m.keepLine(l.raised(m.a.Horizon), m.aKills, m.keepB))
	}
	return z
}

// appendLine appends l to z, unless the result's horizon implies it.
func (m *merger) appendLine(z []*Line, l *Line) []*Line {
	if l.impliedBy(max(m.a.Horizon, m.b.Horizon)) {
		return z
	}
	return append(z, l)
}

// mergeLine merges two versions of a line that have the same floor.
func (m *merger) mergeLine(a, b *Line) *Line {
	if len(m.base) == 0 && a.same(b) {
		return a
	}
	z := new(Line)
	z.Key, z.Floor = a.Key, a.Floor
	z.First = minNonzero(a.First, b.First)
	z.Counter = mergeDotted(m, slices.Grow(z.Counter, len(a.Counter)+len(b.Counter)), a.Counter, b.Counter)
	z.Registers = mergeRegisters(a.Registers, b.Registers)
	return z
}

// same reports whether l and o, which have the same key, contain the same events. Comparing dots and stamps is enough,
// because a dot determines its entry, and a name and stamp determine a register write.
func (l *Line) same(o *Line) bool {
	if l.First != o.First || l.Floor != o.Floor {
		return false
	}
	if len(l.Counter) != len(o.Counter) || len(l.Registers) != len(o.Registers) {
		return false
	}
	for i := range l.Counter {
		if l.Counter[i].Dot != o.Counter[i].Dot {
			return false
		}
	}
	for i := range l.Registers {
		if l.Registers[i].Stamp != o.Registers[i].Stamp || l.Registers[i].Name != o.Registers[i].Name {
			return false
		}
	}
	return true
}

// keepLine filters a line that only one side of the merge has, keeping the entries for which keep returns true. kills
// says whether the other side may remove any. If all are kept, it returns l itself.
func (m *merger) keepLine(l *Line, kills bool, keep func(Dot) bool) *Line {
	if !kills && len(m.base) == 0 {
		return l
	}
	kept := 0
	for i := range l.Counter {
		if keep(l.Counter[i].Dot) {
			kept++
		}
	}
	if kept == len(l.Counter) {
		return l
	}
	z := new(Line)
	z.Key = l.Key
	z.First = l.First
	z.Floor = l.Floor
	for i := range l.Counter {
		if keep(l.Counter[i].Dot) {
			z.Counter = append(z.Counter, l.Counter[i])
		}
	}
	z.Registers = l.Registers
	return z
}

// canShareA reports whether the content that only a has survives unchanged, and its slices may be shared with the
// result.
func (m *merger) canShareA() bool { return !m.bKills && len(m.base) == 0 }

func (m *merger) mergeMembers() Set {
	if len(m.b.Members) == 0 && m.canShareA() {
		return m.a.Members
	}
	return mergeDotted(m, nil, m.a.Members, m.b.Members)
}

func mergeRegisters(a, b Registers) (z Registers) {
	if len(b) == 0 {
		return a
	}
	return z.join(a, b)
}

func (m *merger) mergeOperations() (z Operations) {
	a, b := m.a.Operations, m.b.Operations
	if len(m.a.Forgotten) == 0 && len(m.b.Forgotten) == 0 && m.canShareA() {
		return insertOperations(a, b)
	}
	for len(a) > 0 || len(b) > 0 {
		c := -1
		switch {
		case len(a) == 0:
			c = 1
		case len(b) > 0:
			c = a[0].compare(b[0])
		}
		var o Operation
		var keep bool
		switch {
		case c < 0:
			o, a = a[0], a[1:]
			keep = !m.b.covers(o.Dot)
		case c > 0:
			o, b = b[0], b[1:]
			keep = !m.a.covers(o.Dot)
		default:
			o, keep = a[0], true
			o.Spent = a[0].Spent || b[0].Spent
			a, b = a[1:], b[1:]
		}
		if !keep || m.belowBase(o.Dot) {
			continue
		}
		if !m.a.Forgotten.Has(o.Dot) && !m.b.Forgotten.Has(o.Dot) {
			o.Spent = o.Spent || m.a.Cancelled.Has(o.Dot) || m.b.Cancelled.Has(o.Dot)
			z = append(z, o)
		}
	}
	return z
}

// insertOperations is the fast path of mergeOperations for when all of a survives and nothing is forgotten. No event of
// b is in a then, so it inserts the few records of b into the many of a by binary search.
func insertOperations(a, b Operations) Operations {
	if len(b) == 0 {
		return a
	}
	z := make(Operations, 0, len(a)+len(b))
	for _, o := range b {
		i, _ := slices.BinarySearchFunc(a, o, Operation.compare)
		z = append(append(z, a[:i]...), o)
		a = a[i:]
	}
	return append(z, a...)
}
