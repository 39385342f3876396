package rules

import (
	"slices"

	"cartd/crdt"
)

// The checksum in a guest's context depends on the order of the lines. An add that the guest has not seen moves its
// line up if it was made before the guest's own add, and the cart does not record the line's former position. Verifying
// the checksum therefore requires a search for the order that the guest saw.

// maxReordering bounds the total number of lines hashed during the search for the line order that a guest saw.
const maxReordering = 200_000

// shows reports whether the client with context c was shown the lines, quantities and prices in v, by comparing
// checksums. v is the view of s restricted to the context's events. For a guest cart, whose checksum depends on the
// line order, it also tries other orders, up to maxReordering.
func (c *Context) shows(v *View, s *State) bool {
	if same := c.shown == v.shown(); same || KindOf(s) == CustomerCart {
		return same
	}
	var moved []int // indexes of lines that may have moved, descending, so that moving one back does not shift the next
	for i, l := range slices.Backward(v.Lines) {
		if len(l.line.Counter) < len(s.Line(l.line.Key).Counter) {
			moved = append(moved, i)
		}
	}
	found := c.shown == likelyOrder(v, moved).shown()
	search := reordering{View{Lines: slices.Clone(v.Lines), state: v.state}, c.shown, maxReordering}
	for n := 1; n <= len(moved) && !found; n++ {
		found = search.putBack(moved, n)
	}
	return found
}

// likelyOrder guesses the line order that a guest saw. It returns a view with the lines of v, in which each line whose
// index is in moved follows the lines known to have been added before it.
func likelyOrder(v *View, moved []int) *View {
	times, first := eventTimesOf(v.state), make(map[*crdt.Line]crdt.Dot)
	for _, l := range v.Lines {
		for i, e := range l.line.Counter {
			if i == 0 || times.before(e.Dot, first[l.line]) {
				first[l.line] = e.Dot
			}
		}
	}
	lines := slices.Clone(v.Lines)
	for _, from := range moved {
		added, to := first[lines[from].line], len(lines)-1
		for to > from && !times.before(first[lines[to].line], added) {
			to--
		}
		move(lines, from, to)
	}
	return &View{Lines: lines, state: v.state}
}

// reordering is a brute-force search for a line order with the checksum want.
type reordering struct {
	tried View
	want  uint64
	left  int // remaining budget, out of maxReordering
}

// putBack reports whether moving n of the lines whose indexes are in moved to later positions can produce the checksum
// r.want. It gives up and reports false once the search has used its budget.
func (r *reordering) putBack(moved []int, n int) bool {
	lines := r.tried.Lines
	if n == 0 {
		r.left -= len(lines)
		return r.tried.shown() == r.want
	}
	for ; len(moved) >= n; moved = moved[1:] {
		for to := moved[0] + 1; to < len(lines); to++ {
			if r.left <= 0 {
				return false
			}
			move(lines, to-1, to)
			if r.putBack(moved[1:], n-1) {
				return true
			}
		}
		move(lines, len(lines)-1, moved[0])
	}
	return false
}

// move moves lines[from] to index to, shifting the lines in between.
func move(lines []LineView, from, to int) {
	l := lines[from]
	if from < to {
		copy(lines[from:to], lines[from+1:])
	} else {
		copy(lines[to+1:], lines[to:from])
	}
	lines[to] = l
}
