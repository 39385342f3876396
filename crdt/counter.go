package crdt

import "slices"

// Kind says whether an [Entry] adds to a line's quantity or sets it.
type Kind uint8

// The kinds of entries.
const (
	Increment  Kind = iota // adds N, which may be negative
	Assignment             // sets N ≥ 1; among those of one origin, the greatest (At, Dot) wins
)

// Entry is the quantity that one event put on one line. It is live until an event that observed it cancels it.
type Entry struct {
	Dot  Dot
	N    int64
	At   Timestamp // time of an assignment; 0 for an increment
	Kind Kind
}

func (e Entry) dot() Dot { return e.Dot }

func (e Entry) stamp() Stamp { return Stamp{e.At, e.Dot} }

// Counter holds the live entries of one line, sorted by dot. Entries are never folded into a sum, because an event can
// cancel an increment only by the dot under which it observed it.
type Counter []Entry

// Has reports whether c contains the entry with dot d.
func (c Counter) Has(d Dot) bool {
	_, found := slices.BinarySearchFunc(c, Entry{Dot: d}, byDot)
	return found
}

// AppendDots appends the dots of all entries to dots and returns the extended slice.
func (c Counter) AppendDots(dots Dots) Dots {
	for i := range c {
		dots = append(dots, c[i].Dot)
	}
	return dots
}

// sum adds up the increments in c and the winning assignment of each origin, skipping the entries for which counts
// returns false. Concurrent decrements can make the result negative.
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
			assignments++
			if assigned == nil || e.stamp().Compare(assigned.stamp()) > 0 {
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

// Line is a named [Counter] with its own registers and a position in the display order. A removed line stays in the
// state with its Key, First and Registers, until [Event.Prune] drops it.
type Line struct {
	Key       string
	First     Timestamp // time of the earliest event that put an entry here; joins by minimum
	Floor     Timestamp // register writes before this time have been dropped; joins by maximum
	Counter   Counter
	Registers Registers
}

// findLine returns the index of key in the sorted lines, or its insertion point, and whether it was found.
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
