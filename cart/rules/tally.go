package rules

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"cartd/crdt"
)

// Tally tracks the totals and the context checksum of one cart across states. It caches the terms (id, quantity and
// price) of all lines in one buffer, so that an update need not read the unchanged lines. The zero Tally is ready to
// use. A Tally is not safe for concurrent use.
type Tally struct {
	state    *State
	lines    []*crdt.Line // the lines in the cart, in display order
	terms    []byte       // termsSize bytes for each of those lines
	anyOrder uint64       // sum of the hashes of each line's terms
	crowded  int          // how many of the lines have too many metadata entries
	shown    uint64       // the checksum that View.shown would return
}

// TallySize is the memory that a [Tally] uses per line, in bytes, including spare capacity.
const TallySize = (termsSize + 8) * 5 / 4

// Shows reports whether c is the context of a client that was shown exactly s: the same events, and the same lines,
// quantities and prices. It may update t to describe s.
func (t *Tally) Shows(c *Context, s *State) bool {
	if !c.SeenBy(s) || !c.vector(s).Descends(s.VV) {
		return false
	}
	t.moveTo(s)
	return c.shown == t.shown // the same events look different once they have expired
}

// ReadChange is like [View.Read] for the state after, but produces a partial view: v.Lines has only the lines that were
// added or changed since the state before, and v.Removed has those that were removed. The totals still cover the whole
// cart.
func (t *Tally) ReadChange(v *View, id ID, before, after *State, limits Limits) {
	t.moveTo(after)
	v.begin(id, after)
	v.Partial = true
	v.checksum = t.shown
	v.crowded = t.crowded > 0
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

// sumUp sets the totals in v for all lines in one pass, as a fast path for View.count. If a line exceeds the quantity
// limit or a total may overflow, it leaves v unchanged and returns false.
func (t *Tally) sumUp(v *View, limits Limits) (done bool) {
	var units, subtotal, maxQuantity, maxPrice int64
	for terms := t.terms; len(terms) >= termsSize; terms = terms[termsSize:] {
		quantity, price := amountsIn(terms)
		units += quantity
		subtotal += quantity * price
		maxQuantity = max(maxQuantity, quantity)
		maxPrice = max(maxPrice, price)
	}
	_, unitsFit := multiply(maxQuantity, int64(len(t.lines)))
	if _, fits := multiply(units, maxPrice); !unitsFit || !fits || maxQuantity > limits.Quantity {
		return false
	}
	v.LineCount = len(t.lines)
	v.TotalQuantity = units
	v.Subtotal = subtotal
	v.MaxQuantity = maxQuantity
	return true
}

// amountsIn decodes the quantity and price from the output of LineView.terms. The price is 0 if the line has none.
func amountsIn(terms []byte) (quantity, price int64) {
	return int64(binary.LittleEndian.Uint64(terms[16:])), max(int64(binary.LittleEndian.Uint64(terms[24:])), 0)
}

func present(s *State, l *crdt.Line) bool { return l != nil && s.Quantity(l) > 0 }

// moveTo updates t to describe s, which may be an earlier or later state of the same cart.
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

// update changes t's cached lines from those of t.state to those of s. It returns false if so many differ that a
// rebuild is faster. t is then partly updated, and the caller must rebuild it.
func (t *Tally) update(s *State) (done bool) {
	left := MaxOperations
	for was, is := range crdt.ChangedLines(t.state, s) {
		left--
		if left < 0 {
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

// position returns the index of l in display order, or the index at which it would be inserted.
func (t *Tally) position(l *crdt.Line) int {
	i, _ := slices.BinarySearchFunc(t.lines, l, func(a, b *crdt.Line) int {
		if a.First != b.First {
			return cmp.Compare(a.First, b.First)
		}
		return strings.Compare(a.Key, b.Key)
	})
	return i
}

// replace replaces t.lines[i:k] with the line l of s, or deletes that range if l is nil.
func (t *Tally) replace(i, k int, s *State, l *crdt.Line) {
	from, to := i*termsSize, k*termsSize
	for terms := range slices.Chunk(t.terms[from:to], termsSize) {
		t.anyOrder -= xxhash.Sum64(terms)
	}
	for _, old := range t.lines[i:k] {
		if exceedsMetadata(old.Registers) {
			t.crowded--
		}
	}
	if l == nil {
		t.lines, t.terms = slices.Delete(t.lines, i, k), slices.Delete(t.terms, from, to)
		return
	}
	if exceedsMetadata(l.Registers) {
		t.crowded++
	}
	line := lineViewOf(l, s.Quantity(l))
	terms := line.terms()
	t.anyOrder += xxhash.Sum64(terms[:])
	t.lines, t.terms = slices.Replace(t.lines, i, k, l), slices.Replace(t.terms, from, to, terms[:]...)
}
