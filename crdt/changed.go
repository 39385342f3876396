package crdt

import (
	"iter"
	"slices"
)

// ChangedLines iterates over the lines that differ between two states, in their events or their quantity, as a and as b has
// them: nil where one has none. Lines that the two share in memory are passed over unread, unless they may count differently.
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
			case len(right) == 0 || len(left) > 0 && left[0].Key < right[0].Key:
				x, left = left[0], left[1:]
			case len(left) == 0 || left[0].Key > right[0].Key:
				y, right = right[0], right[1:]
			default:
				x, y, left, right = left[0], right[0], left[1:], right[1:]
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

// countAlike reports whether any line has the same quantity in both states.
func sameCountingRules(a, b *State) bool {
	return slices.Equal(a.muted, b.muted) && slices.Equal(a.Registers.WithPrefix(OriginPrefix), b.Registers.WithPrefix(OriginPrefix))
}

// sharedLines returns how many lines at the beginning of a and b are the same in memory.
func sharedLines(a, b []*Line) (n int) {
	const block = 32 // arrays are compared many bytes at a time
	both := min(len(a), len(b))
	for n+block <= both && *(*[block]*Line)(a[n:]) == *(*[block]*Line)(b[n:]) {
		n += block
	}
	for n < both && a[n] == b[n] {
		n++
	}
	return n
}
