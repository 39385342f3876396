package crdt

import (
	"iter"
	"slices"
)

// ChangedLines returns an iterator over the lines whose events or quantities differ between a and b. It yields each
// line as it is in a and in b, with nil for a state that does not have it. Lines that the states share in memory are
// skipped without comparison, unless aliases or origins could change their quantities.
func ChangedLines(a, b *State) iter.Seq2[*Line, *Line] {
	return func(yield func(*Line, *Line) bool) {
		alike := sameCountingRules(a, b)
		for left, right := a.Lines, b.Lines; ; {
			if alike {
				n := sharedLines(left, right)
				left, right = left[n:], right[n:]
			}
			var x, y *Line
			switch {
			case len(left)+len(right) == 0:
				return
			case len(right) == 0, len(left) > 0 && left[0].Key < right[0].Key:
				x, left = left[0], left[1:]
			case len(left) == 0 || left[0].Key > right[0].Key:
				y, right = right[0], right[1:]
			default:
				x, left = left[0], left[1:]
				y, right = right[0], right[1:]
				if x.same(y) && a.Quantity(x) == b.Quantity(y) {
					continue
				}
			}
			if !yield(x, y) {
				return
			}
		}
	}
}

// sameCountingRules reports whether a and b have the same muted aliases and origins, so that a shared line has the same
// quantity in both.
func sameCountingRules(a, b *State) bool {
	return slices.Equal(a.muted, b.muted) && slices.Equal(a.Registers.WithPrefix(OriginPrefix), b.Registers.WithPrefix(OriginPrefix))
}

// sharedLines returns the length of the longest prefix in which a and b hold identical pointers.
func sharedLines(a, b []*Line) (n int) {
	const block = 32 // comparing arrays is faster than comparing pointers one by one
	both := min(len(a), len(b))
	for n+block <= both && *(*[block]*Line)(a[n:]) == *(*[block]*Line)(b[n:]) {
		n += block
	}
	for n < both && a[n] == b[n] {
		n++
	}
	return n
}
