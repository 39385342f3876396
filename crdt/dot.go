package crdt

import (
	"cmp"
	"slices"
)

// ReplicaID identifies one load of a state into one process. Draw a new random id whenever a state is created or
// loaded, and never reuse one: a replica that lost its memory and kept its id would issue the same dot twice.
type ReplicaID uint64

// Dot identifies an event by its replica and sequence number. Sequence numbers start at 1 and have no gaps.
type Dot struct {
	Replica ReplicaID
	Seq     uint64
}

// Compare orders dots by replica id, then by sequence number.
func (d Dot) Compare(e Dot) int {
	if c := cmp.Compare(d.Replica, e.Replica); c != 0 {
		return c
	}
	return cmp.Compare(d.Seq, e.Seq)
}

// Dots is a set of dots, sorted and without duplicates.
type Dots []Dot

// Has reports whether d is in the set.
func (s Dots) Has(d Dot) bool {
	low, high := 0, len(s)
	for low < high {
		mid := int(uint(low+high) >> 1)
		switch c := s[mid].Compare(d); {
		case c == 0:
			return true
		case c < 0:
			low = mid + 1
		default:
			high = mid
		}
	}
	return false
}

// With returns the set s with d added. It may modify the underlying array of s.
func (s Dots) With(d Dot) Dots {
	i, found := slices.BinarySearchFunc(s, d, Dot.Compare)
	if found {
		return s
	}
	return slices.Insert(s, i, d)
}

// union appends the sorted union of a and b to s.
func (s Dots) union(a, b Dots) Dots {
	for len(a) > 0 && len(b) > 0 {
		switch c := a[0].Compare(b[0]); {
		case c < 0:
			s, a = append(s, a[0]), a[1:]
		case c > 0:
			s, b = append(s, b[0]), b[1:]
		default:
			s = append(s, a[0])
			a, b = a[1:], b[1:]
		}
	}
	return append(append(s, a...), b...)
}
