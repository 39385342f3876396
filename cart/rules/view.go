package rules

import (
	"encoding/binary"
	"iter"
	"math"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"cartd/crdt"
)

// View is a cart as a shopper sees it. A View can be reused: [View.Read] allocates nothing for a cart no larger than
// the previous one. Values obtained from a View are valid until it is refilled.
type View struct {
	ID            ID
	Currency      string
	Lines         []LineView // in the order in which they were first added
	Codes         []string   // discount codes, sorted
	TotalQuantity int64
	Subtotal      int64 // total of the priced lines, in minor units
	Warnings      []string
	LineCount     int   // number of lines in the cart, even in a partial view
	MaxQuantity   int64 // largest quantity on any line

	// Partial means that Lines has only the lines affected by a change. Removed then lists the lines that the change
	// removed.
	Partial bool
	Removed []LineID

	// Selection is set by the caller. If it is not nil, [View.Read] and [View.ReadOffer] treat the cart as if it had no
	// other lines.
	Selection []LineID

	state    *State
	overflow bool   // Subtotal omits a line because of overflow
	crowded  bool   // a line has too many metadata entries
	checksum uint64 // checksum of all lines, set only in a partial view
}

// LineView is one line of a [View].
type LineView struct {
	ID          LineID
	Position    int // zero-based index among all lines of the cart; set only in a partial view
	SKU         string
	Quantity    int64
	UnitPrice   int64 // in minor units; valid if HasPrice is true
	Subtotal    int64
	HasPrice    bool
	HasSubtotal bool // false if there is no price or the subtotal overflows int64

	BackEndPrice bool // a back end set the price, so neither the catalog nor a quote replaces it

	options string
	line    *crdt.Line
}

// Read fills v with the view of cart id in state s. Exceeded limits are reported in v.Warnings.
func (v *View) Read(id ID, s *State, limits Limits) {
	v.readAll(id, selectLines(s, v.Selection), limits)
}

// readAll is like Read, but ignores v.Selection.
func (v *View) readAll(id ID, s *State, limits Limits) {
	v.begin(id, s)
	for l := range s.Ordered() {
		if q := s.Quantity(l); q > 0 {
			line := lineViewOf(l, q)
			v.Lines = append(v.Lines, line)
			v.count(&line.ID, q, line.UnitPrice, limits)
			v.crowded = v.crowded || exceedsMetadata(l.Registers)
		}
	}
	v.end(limits)
}

func lineViewOf(l *crdt.Line, quantity int64) LineView {
	line := LineView{ID: lineIDOf(l.Key), Quantity: quantity, line: l}
	line.SKU, line.options = splitKey(l.Key)
	if price, ok := priceOf(l.Registers); ok {
		line.UnitPrice, line.HasPrice = price, true
		line.Subtotal, line.HasSubtotal = multiply(quantity, price)
		line.BackEndPrice = pricedByBackEnd(l.Registers)
	}
	return line
}

// begin resets v and fills in the fields that do not depend on the lines.
func (v *View) begin(id ID, s *State) {
	v.Reset()
	v.ID = id
	v.Currency = CurrencyOf(s)
	v.Codes = codesOf(v.Codes, s)
	v.state = s
}

// count adds a line to the totals. price is 0 for an unpriced line.
func (v *View) count(id *LineID, quantity, price int64, limits Limits) {
	v.LineCount++
	v.MaxQuantity = max(v.MaxQuantity, quantity)
	v.TotalQuantity, _ = add(v.TotalQuantity, quantity)
	amount, fits := multiply(quantity, price)
	if fits {
		v.Subtotal, fits = add(v.Subtotal, amount)
	}
	if !fits {
		v.overflow = true
	}
	if quantity > limits.Quantity {
		v.Warnings = append(v.Warnings, "the line "+id.String()+" holds more than "+strconv.FormatInt(limits.Quantity, 10)+" units")
	}
}

// end adds the warnings about the whole cart, once all lines are counted.
func (v *View) end(limits Limits) {
	if v.LineCount > limits.Lines {
		v.Warnings = append(v.Warnings, "the cart has more than "+strconv.Itoa(limits.Lines)+" lines")
	}
	if len(v.Codes) > MaxCodes {
		v.Warnings = append(v.Warnings, "the cart has more than "+strconv.Itoa(MaxCodes)+" discount codes")
	}
	if exceedsMetadata(v.state.Registers) {
		v.Warnings = append(v.Warnings, "the cart has more than "+strconv.Itoa(MaxMetadata)+" metadata entries")
	}
	if v.crowded {
		v.Warnings = append(v.Warnings, "a line has more than "+strconv.Itoa(MaxMetadata)+" metadata entries")
	}
	if v.overflow {
		v.Warnings = append(v.Warnings, "the subtotal excludes lines whose amount is too large")
	}
}

// Reset clears v and releases its references to the cart, but keeps its selection, and its buffers for reuse.
func (v *View) Reset() {
	clear(v.Lines)
	clear(v.Codes)
	*v = View{Lines: v.Lines[:0], Codes: v.Codes[:0], Warnings: v.Warnings[:0], Removed: v.Removed[:0], Selection: v.Selection}
}

// multiply returns a*b for non-negative factors, and whether the product fits into an int64.
func multiply(a, b int64) (int64, bool) {
	high, low := bits.Mul64(uint64(a), uint64(b))
	return int64(low), high == 0 && low <= math.MaxInt64
}

// add returns a+b and true for non-negative operands, or a and false on overflow.
func add(a, b int64) (int64, bool) {
	if a > math.MaxInt64-b {
		return a, false
	}
	return a + b, true
}

// Priced reports whether v.Subtotal covers all of v.Lines: each has a price, and their sum does not overflow.
func (v *View) Priced() bool {
	return !v.overflow && !slices.ContainsFunc(v.Lines, func(l LineView) bool { return !l.HasPrice })
}

// State returns the state from which v was filled, without the lines outside v.Selection.
func (v *View) State() *State { return v.state }

// Version returns the [Version] of the view's state.
func (v *View) Version() uint64 { return Version(v.state) }

// Customer returns the id of the customer who owns the cart, and false for a guest cart.
func (v *View) Customer() (string, bool) { return CustomerOf(v.state) }

// Note returns the note, if there is one.
func (v *View) Note() (string, bool) { return v.state.Registers.Get(registerNote) }

// Email returns the email address, if there is one.
func (v *View) Email() (string, bool) { return v.state.Registers.Get(registerEmail) }

// Metadata iterates over the cart's metadata, sorted by name.
func (v *View) Metadata() iter.Seq2[string, string] { return metadataOf(v.state.Registers) }

// CreatedAt returns when the cart was created, to the millisecond.
func (v *View) CreatedAt() time.Time { return v.state.Lifetime.Created.Time() }

// UpdatedAt returns when the cart was last changed, to the millisecond.
func (v *View) UpdatedAt() time.Time { return v.state.Lifetime.Updated.Time() }

// ExpiresAt returns when the cart expires, to the millisecond.
func (v *View) ExpiresAt() time.Time { return v.state.Lifetime.Expires.Time() }

// Title returns the line's title, if it has one.
func (l *LineView) Title() (string, bool) { return l.line.Registers.Get(registerTitle) }

// ImageURL returns the URL of the line's image, if it has one.
func (l *LineView) ImageURL() (string, bool) { return l.line.Registers.Get(registerImage) }

// Adjustable reports whether a back end priced the line and lets the shopper change its quantity at that price.
func (l *LineView) Adjustable() bool { return adjustable(l.line.Registers) }

// Options iterates over the line's options, sorted by name.
func (l *LineView) Options() iter.Seq2[string, string] { return pairsOf(l.options) }

// Metadata iterates over the line's metadata, sorted by name.
func (l *LineView) Metadata() iter.Seq2[string, string] { return metadataOf(l.line.Registers) }

func metadataOf(registers crdt.Registers) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for i := range registers {
			name, ok := strings.CutPrefix(registers[i].Name, prefixMetadata)
			if ok && !registers[i].Deleted && !yield(name, registers[i].Value) {
				return
			}
		}
	}
}

// shown returns the checksum of every line's id, quantity and price, which a context carries to identify the contents
// that the client saw. For a customer cart it ignores the order of the lines, because a login merge changes that order.
// For a guest cart it depends on the order, so that contexts are the same in every release.
func (v *View) shown() (sum uint64) {
	if v.Partial {
		return v.checksum
	}
	_, anyOrder := v.Customer()
	var inOrder xxhash.Digest
	inOrder.Reset()
	for i := range v.Lines {
		if terms := v.Lines[i].terms(); anyOrder {
			sum += xxhash.Sum64(terms[:])
		} else {
			inOrder.Write(terms[:])
		}
	}
	return sum + inOrder.Sum64()
}

const termsSize = 32 // bytes

// terms encodes the facts on which a shopper bases a purchase: the line's id, quantity and price (-1 if it has none).
func (l *LineView) terms() (b [termsSize]byte) {
	price := int64(-1)
	if l.HasPrice {
		price = l.UnitPrice
	}
	copy(b[:], l.ID[:])
	binary.LittleEndian.PutUint64(b[16:], uint64(l.Quantity))
	binary.LittleEndian.PutUint64(b[24:], uint64(price))
	return b
}

// RemovedLines returns the lines that are no longer in the cart, with the details that the cart still stores for them.
func RemovedLines(s *State) (removed []LineView) {
	for l := range s.Ordered() {
		if s.Quantity(l) == 0 {
			line := LineView{ID: lineIDOf(l.Key), line: l}
			line.SKU, line.options = splitKey(l.Key)
			removed = append(removed, line)
		}
	}
	return removed
}
