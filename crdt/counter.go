package crdt

import "slices"

// Kind is what an entry does to its line.
type Kind uint8

// The kinds of entries.
const (
	Increment  Kind = iota // adds N, which may be negative
	Assignment             // sets N ≥ 1; of several assignments of one origin that of the greatest (At, Dot) counts
)

// Entry is the effect of one event on one line, for as long as no event that observed it cancels it.
type Entry struct {
	Dot  Dot
	N    int64
	At   Timestamp // of an assignment; 0 for an increment
	Kind Kind
}

func (e Entry) dot() Dot { return e.Dot }

func (e Entry) stamp() Stamp { return Stamp{e.At, e.Dot} }

// Counter is the live entries of one line, sorted by dot. Nothing is summed away: an increment can
// be cancelled only under the dot under which it was observed.
type Counter []Entry

// Has reports whether the entry of d is live.
func (c Counter) Has(d Dot) bool {
	_, found := slices.BinarySearchFunc(c, Entry{Dot: d}, byDot)
	return found
}

// AppendDots appends the dots of all entries.
func (c Counter) AppendDots(dots Dots) Dots {
	for i := range c {
		dots = append(dots, c[i].Dot)
	}
	return dots
}

// sum returns the assignment that counts, for each origin, plus all increments that do. The sum of concurrent
// decrements can be below zero.
func (s *State) sum(c Counter, counts func(Dot) bool) int64 {
	var sum int64
	var assigned *Entry
	assignments := 0
	for i := range c {
		switch e := &c[i]; {
		case !counts(e.Dot):
		case e.Kind == Increment:
			sum += e.N
		default:
			if assignments++; assigned == nil || e.stamp().Compare(assigned.stamp()) > 0 {
				assigned = e
			}
		}
	}
	if assignments > 1 && len(s.Registers.WithPrefix(OriginPrefix)) > 0 {
		for _, e := range s.lastAssignments(c, counts) {
			sum += e.N
		}
	} else if assigned != nil {
		sum += assigned.N
	}
	return sum
}

// Line is a counter with a name, a place and registers of its own. A line that was removed keeps
// Key, First and Registers.
type Line struct {
	Key       string
	First     Timestamp // of the first event that put an entry here (min-register)
	Counter   Counter
	Registers Registers
}

// findLine returns the index of key in lines, or where it belongs.
func findLine(lines []*Line, key string) (int, bool) {
	return slices.BinarySearchFunc(lines, key, func(l *Line, key string) int {
		switch {
		case l.Key < key:
			return -1
		case l.Key > key:
			return 1
		}
		return 0
	})
}
