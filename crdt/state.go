package crdt

import (
	"cmp"
	"iter"
	"slices"
)

// State is the whole CRDT value at one replica: lines, a set, registers, operation records, and the version vector of
// the events that produced them. States with equal version vectors are equal and have the same encoding. The zero value
// is an empty state.
//
// A State is immutable, and callers must not modify its fields. Applying a delta or joining returns a new State that
// shares the unchanged parts.
type State struct {
	VV         VV
	Lines      []*Line // sorted by key
	Members    Set
	Registers  Registers
	Operations Operations
	Lifetime   Lifetime
	Horizon    Timestamp // the Floor of every line that the state does not have; see [Event.Prune]
	Erased     bool      // marks a tombstone, which has no other content and absorbs every join

	muted  Dots         // derived from Operations: live entries that do not count because of an alias
	order  []int32      // derived: indexes into Lines, sorted by (First, Key)
	weight packedWeight // derived: size of Lines; zero if not computed
}

// packedWeight is a [Weight] in less memory, because every write allocates a State.
type packedWeight struct {
	entries, registers int32
	text               int
}

// Weight measures the size of a state's lines.
type Weight struct {
	Entries, Registers int
	Text               int // bytes of line keys, register names and register values
}

func (w Weight) plus(v Weight) Weight {
	return Weight{w.Entries + v.Entries, w.Registers + v.Registers, w.Text + v.Text}
}

func (w Weight) minus(v Weight) Weight {
	return Weight{w.Entries - v.Entries, w.Registers - v.Registers, w.Text - v.Text}
}

func (l *Line) weight() Weight {
	return Weight{len(l.Counter), len(l.Registers), len(l.Key) + l.Registers.Text()}
}

// Weight returns the total size of the lines of s.
func (s *State) Weight() Weight {
	if w := s.weight; w != (packedWeight{}) {
		return Weight{int(w.entries), int(w.registers), w.text}
	}
	return s.weightFrom(&State{})
}

// weightFrom returns the [Weight] of s: the number of entries, registers and bytes of text in its lines. It starts from
// the weight of prev, an earlier state of s, and adjusts it for the lines that differ.
func (s *State) weightFrom(prev *State) Weight {
	var w Weight
	before := prev.Lines
	if len(before) > 0 {
		w = prev.Weight()
	}
	for lines := s.Lines; len(lines) > 0; lines = lines[1:] {
		n := sharedLines(lines, before)
		lines, before = lines[n:], before[n:]
		if len(lines) == 0 {
			break
		}
		for len(before) > 0 && before[0].Key <= lines[0].Key { // pruned or replaced
			w, before = w.minus(before[0].weight()), before[1:]
		}
		w = w.plus(lines[0].weight())
	}
	for _, l := range before {
		w = w.minus(l.weight())
	}
	return w
}

// Line returns the line with the given key, or nil if there is none.
func (s *State) Line(key string) *Line {
	if i, ok := findLine(s.Lines, key); ok {
		return s.Lines[i]
	}
	return nil
}

// Ordered returns an iterator over the lines in the order in which they were first added, with ties broken by key. It
// includes removed lines.
func (s *State) Ordered() iter.Seq[*Line] {
	return func(yield func(*Line) bool) {
		for _, i := range s.order {
			if !yield(s.Lines[i]) {
				return
			}
		}
	}
}

// Counts reports whether the live entry or member with dot d takes effect. It does not if an alias of its operation is
// spent or has a smaller dot.
func (s *State) Counts(d Dot) bool { return len(s.muted) == 0 || !s.muted.Has(d) }

// Quantity returns the quantity of l, which must be a line of s. The result is never negative, and is 0 if the line is
// absent.
func (s *State) Quantity(l *Line) int64 { return max(0, s.sum(l.Counter, s.Counts)) }

// InDebt reports whether concurrent decrements have made the sum of l negative. l must be a line of s.
func (s *State) InDebt(l *Line) bool { return s.sum(l.Counter, s.Counts) < 0 }

// derive computes the derived fields of s. prev is an earlier state whose derived fields are reused as far as possible,
// or nil.
func (s *State) derive(prev *State) {
	if prev == nil {
		prev = &State{}
	}
	if sameSlice(s.Operations, prev.Operations) {
		s.muted = prev.muted
	} else {
		s.muted = s.Operations.muted(func(Dot) bool { return true })
	}
	if sameDisplayOrder(s.Lines, prev.Lines) {
		s.order = prev.order
	} else {
		s.order = s.orderFrom(prev)
	}
	w := s.weightFrom(prev)
	s.weight = packedWeight{int32(w.Entries), int32(w.Registers), w.Text}
}

// sameDisplayOrder reports whether a and b have the same keys and First timestamps, and so the same display order.
func sameDisplayOrder(a, b []*Line) bool {
	if len(a) != len(b) {
		return false
	}
	for i := sharedLines(a, b); i < len(a); i += 1 + sharedLines(a[i+1:], b[i+1:]) {
		if a[i].First != b[i].First || a[i].Key != b[i].Key {
			return false
		}
	}
	return true
}

// orderFrom computes the display order of s, starting from that of the earlier state prev. A new line usually belongs
// at the end, in which case no sorting is needed.
func (s *State) orderFrom(prev *State) []int32 {
	if len(s.Lines) < len(prev.Lines) { // lines were pruned
		prev = &State{}
	}
	moved := make([]int32, len(prev.Lines)) // maps an index in prev.Lines to one in s.Lines
	order := make([]int32, len(prev.order), len(s.Lines))
	checkFrom := max(len(order)-1, 0) // order is known to be sorted before this index
	k := 0
	for i, l := range s.Lines {
		isNew := k == len(prev.Lines) || l != prev.Lines[k] && l.Key != prev.Lines[k].Key
		if isNew {
			order = append(order, int32(i))
			continue
		}
		if l != prev.Lines[k] && l.First != prev.Lines[k].First {
			checkFrom = 0
		}
		moved[k] = int32(i)
		k++
	}
	if k < len(prev.Lines) { // a line was pruned, and others were added
		return s.orderFrom(&State{})
	}
	for at, i := range prev.order {
		order[at] = moved[i]
	}
	compare := func(i, k int32) int {
		a, b := s.Lines[i], s.Lines[k]
		if c := cmp.Compare(a.First, b.First); c != 0 {
			return c
		}
		return cmp.Compare(i, k)
	}
	if !slices.IsSortedFunc(order[checkFrom:], compare) {
		slices.SortFunc(order, compare)
	}
	return order
}

// sameSlice reports whether a and b have the same length and backing memory, or are both empty.
func sameSlice[E any](a, b []E) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}
