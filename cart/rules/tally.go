package rules

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"cartd/crdt"
)

// Tally follows a cart from state to state, and keeps the terms of its lines side by side. Totals and the checksum of a context
// then need no look at the lines that a change left alone. The zero Tally is ready to use, by one goroutine at a time.
type Tally struct {
	state    *State
	lines    []*crdt.Line // that are in the cart, in the order in which they are shown
	terms    []byte       // of each of these
	anyOrder uint64       // the sum of their hashes
	shown    uint64       // as View.shown has it
}

// TallySize is the memory that a [Tally] takes for a line, in bytes, with room to grow.
const TallySize = (termsSize + 8) * 5 / 4

// Shows reports whether c is the context of a client that was shown s, and neither more nor less.
func (t *Tally) Shows(c *Context, s *State) bool {
	if !c.SeenBy(s) || !c.vector(s).Descends(s.VV) {
		return false
	}
	t.moveTo(s)
	return c.shown == t.shown // the same events are shown differently once they have expired
}

// ReadChange is [View.Read] for the state after a change, but leaves out the lines that are as they were before it.
func (t *Tally) ReadChange(v *View, id ID, before, after *State, limits Limits) {
	t.moveTo(after)
	v.begin(id, after)
	v.Partial, v.checksum = true, t.shown
	for was, is := range crdt.ChangedLines(before, after) {
		if present(after, is) {
			line := lineViewOf(is, after.Quantity(is))
			line.Position = t.position(is)
			v.Lines = append(v.Lines, line)
		} else if present(before, was) {
			v.Removed = append(v.Removed, lineIDOf(was.Key))
		}
	}
	slices.SortFunc(v.Lines, func(a, b LineView) int { return a.Position - b.Position })
	if !t.sumUp(v, limits) {
		for terms := range slices.Chunk(t.terms, termsSize) {
			quantity, price := amountsIn(terms)
			v.count((*LineID)(terms), quantity, price, limits)
		}
	}
	v.end(limits)
}

// sumUp is View.count for all lines at once. It does nothing where one may need a warning.
func (t *Tally) sumUp(v *View, limits Limits) (done bool) {
	var units, subtotal, maxQuantity, maxPrice int64
	for terms := t.terms; len(terms) >= termsSize; terms = terms[termsSize:] {
		quantity, price := amountsIn(terms)
		units, subtotal, maxQuantity, maxPrice = units+quantity, subtotal+quantity*price, max(maxQuantity, quantity), max(maxPrice, price)
	}
	_, unitsFit := multiply(maxQuantity, int64(len(t.lines)))
	if _, fits := multiply(units, maxPrice); !unitsFit || !fits || maxQuantity > limits.Quantity {
		return false
	}
	v.LineCount, v.TotalQuantity, v.Subtotal, v.MaxQuantity = len(t.lines), units, subtotal, maxQuantity
	return true
}

// amountsIn reads what LineView.terms wrote. The price is 0 where there is none.
func amountsIn(terms []byte) (quantity, price int64) {
	return int64(binary.LittleEndian.Uint64(terms[16:])), max(int64(binary.LittleEndian.Uint64(terms[24:])), 0)
}

func present(s *State, l *crdt.Line) bool { return l != nil && s.Quantity(l) > 0 }

// moveTo makes t the tally of another state of its cart, which may be an earlier one.
func (t *Tally) moveTo(s *State) {
	if t.state == s {
		return
	}
	if t.state == nil || !t.update(s) {
		*t = Tally{lines: make([]*crdt.Line, 0, len(s.Lines)), terms: make([]byte, 0, len(s.Lines)*termsSize)}
		for l := range s.Ordered() {
			if present(s, l) {
				t.replace(len(t.lines), len(t.lines), s, l)
			}
		}
	}
	t.state = s
	if _, anyOrder := CustomerOf(s); anyOrder {
		t.shown = t.anyOrder + xxhash.Sum64(nil)
	} else {
		t.shown = xxhash.Sum64(t.terms)
	}
}

// update brings in the lines that differ in s, unless they are so many that it is quicker to begin anew.
func (t *Tally) update(s *State) (done bool) {
	left := MaxOperations
	for was, is := range crdt.ChangedLines(t.state, s) {
		if left--; left < 0 {
			return false
		}
		if present(t.state, was) {
			i := t.position(was)
			if present(s, is) && is.First == was.First {
				t.replace(i, i+1, s, is)
				continue
			}
			t.replace(i, i+1, s, nil)
		}
		if present(s, is) {
			i := t.position(is)
			t.replace(i, i, s, is)
		}
	}
	return true
}

// position returns where a line is shown, or would be.
func (t *Tally) position(l *crdt.Line) int {
	i, _ := slices.BinarySearchFunc(t.lines, l, func(a, b *crdt.Line) int {
		if a.First != b.First {
			return cmp.Compare(a.First, b.First)
		}
		return strings.Compare(a.Key, b.Key)
	})
	return i
}

// replace puts a line of s, or none, in the place of t.lines[i:k].
func (t *Tally) replace(i, k int, s *State, l *crdt.Line) {
	from, to := i*termsSize, k*termsSize
	for terms := range slices.Chunk(t.terms[from:to], termsSize) {
		t.anyOrder -= xxhash.Sum64(terms)
	}
	if l == nil {
		t.lines, t.terms = slices.Delete(t.lines, i, k), slices.Delete(t.terms, from, to)
		return
	}
	line := lineViewOf(l, s.Quantity(l))
	terms := line.terms()
	t.anyOrder += xxhash.Sum64(terms[:])
	t.lines, t.terms = slices.Replace(t.lines, i, k, l), slices.Replace(t.terms, from, to, terms[:]...)
}
