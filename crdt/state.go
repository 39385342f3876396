package crdt

import (
	"cmp"
	"iter"
	"slices"
)

// State is one replica's knowledge: the lines, a set, registers, operation records and the version
// vector of the events that it contains. Equal version vectors mean equal states, and equal bytes
// in their encoding.
//
// A State is immutable: commands and joins make a new one, which shares what did not change. Its
// fields are for reading.
type State struct {
	VV         VV
	Lines      []*Line // sorted by key
	Members    Set
	Registers  Registers
	Operations Operations
	Lifetime   Lifetime
	Erased     bool // absorbing: joined with anything it stays, and nothing else is left

	muted  Dots    // live entries that an alias keeps from counting; derived from Operations
	order  []int32 // indexes of Lines by (First, Key); derived
	weight Weight  // of Lines; derived, or zero
}

// Weight is how much there is on lines.
type Weight struct {
	Entries, Registers int
	Text               int // bytes of keys, and of the names and values of registers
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

// Weight returns how much there is on the lines of s.
func (s *State) Weight() Weight {
	if s.weight != (Weight{}) {
		return s.weight
	}
	return s.weightFrom(&State{})
}

// weightLike returns the weight, beginning with that of like: most lines are the same ones.
func (s *State) weightFrom(prev *State) Weight {
	var w Weight
	before := prev.Lines
	if len(before) > 0 {
		w = prev.Weight()
	}
	for lines := s.Lines; len(lines) > 0; lines = lines[1:] {
		n := sharedLines(lines, before)
		if lines, before = lines[n:], before[n:]; len(lines) == 0 {
			break
		}
		if len(before) > 0 && lines[0].Key == before[0].Key { // no line ever goes
			w, before = w.minus(before[0].weight()), before[1:]
		}
		w = w.plus(lines[0].weight())
	}
	return w
}

// Line returns the line of key, or nil.
func (s *State) Line(key string) *Line {
	if i, ok := findLine(s.Lines, key); ok {
		return s.Lines[i]
	}
	return nil
}

// Ordered returns the lines in the order in which they were first added, ties by key, removed ones
// included.
func (s *State) Ordered() iter.Seq[*Line] {
	return func(yield func(*Line) bool) {
		for _, i := range s.order {
			if !yield(s.Lines[i]) {
				return
			}
		}
	}
}

// Counts reports whether the live entry or member of d counts: no alias of its operation is in the way.
func (s *State) Counts(d Dot) bool { return len(s.muted) == 0 || !s.muted.Has(d) }

// Quantity returns the quantity of l, a line of s. The line is present iff that is above zero.
func (s *State) Quantity(l *Line) int64 { return max(0, s.sum(l.Counter, s.Counts)) }

// InDebt reports whether concurrent decrements have left l, a line of s, below zero.
func (s *State) InDebt(l *Line) bool { return s.sum(l.Counter, s.Counts) < 0 }

// derive computes what State keeps beside its content; like is a state that most of it may be
// shared with, or nil.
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
	s.weight = s.weightFrom(prev)
}

// samePlaces reports whether a and b are the same lines, shown in the same order.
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

// orderLike sorts the lines, beginning with the order that they had in like: a line that is new is
// most often the last, and nothing remains to be done.
func (s *State) orderFrom(prev *State) []int32 {
	moved := make([]int32, len(prev.Lines)) // index in like -> index here
	order := make([]int32, len(prev.order), len(s.Lines))
	checkFrom := max(len(order)-1, 0) // from where on order may be wrong
	k := 0
	for i, l := range s.Lines {
		if k == len(prev.Lines) || l != prev.Lines[k] && l.Key != prev.Lines[k].Key { // no line ever goes
			order = append(order, int32(i))
			continue
		}
		if l != prev.Lines[k] && l.First != prev.Lines[k].First {
			checkFrom = 0
		}
		moved[k] = int32(i)
		k++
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

// sameSlice reports whether a and b are one slice, or both empty.
func sameSlice[E any](a, b []E) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}
