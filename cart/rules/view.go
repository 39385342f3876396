package rules

import (
	"encoding/binary"
	"iter"
	"math"
	"math/bits"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"cartd/crdt"
)

// View is a cart as a shopper sees it. It can be filled again, and then allocates nothing for a
// cart that is no larger; what it returns is valid until then.
type View struct {
	ID            ID
	Currency      string
	Lines         []LineView // in the order in which they were first added
	Codes         []string   // discount codes, sorted
	TotalQuantity int64
	Subtotal      int64 // of the lines that have a price, in minor units
	Warnings      []string
	LineCount     int   // lines in the cart
	MaxQuantity   int64 // on one of them

	// Partial says that Lines has only those that a change has touched, and Removed those that it took out of the cart.
	Partial bool
	Removed []LineID

	state    *State
	overflow bool   // Subtotal leaves out a line
	checksum uint64 // of all lines, where the view is partial
}

// LineView is a line that is in the cart.
type LineView struct {
	ID          LineID
	Position    int // among all lines of the cart, from 0; only in a partial view
	SKU         string
	Quantity    int64
	UnitPrice   int64 // minor units; see HasPrice
	Subtotal    int64
	HasPrice    bool
	HasSubtotal bool // false where there is no price, or the product is beyond an int64

	options string
	line    *crdt.Line
}

// Read fills v with the cart of id at the state s, as limits would have it.
func (v *View) Read(id ID, s *State, limits Limits) {
	v.begin(id, s)
	for l := range s.Ordered() {
		if q := s.Quantity(l); q > 0 {
			line := lineViewOf(l, q)
			v.Lines = append(v.Lines, line)
			v.count(&line.ID, q, line.UnitPrice, limits)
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
	}
	return line
}

// begin fills v with what there is to a cart beside its lines.
func (v *View) begin(id ID, s *State) {
	v.Reset()
	v.ID, v.Currency, v.Codes, v.state = id, CurrencyOf(s), codesOf(v.Codes, s), s
}

// count adds a line to the totals. Its price is 0 where it has none.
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
		v.Warnings = append(v.Warnings, "the line "+id.String()+" has more than "+strconv.FormatInt(limits.Quantity, 10)+" units")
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
	if v.overflow {
		v.Warnings = append(v.Warnings, "the subtotal excludes lines whose amount is too large")
	}
}

// Reset lets go of the cart that v was filled with.
func (v *View) Reset() {
	clear(v.Lines)
	clear(v.Codes)
	*v = View{Lines: v.Lines[:0], Codes: v.Codes[:0], Warnings: v.Warnings[:0], Removed: v.Removed[:0]}
}

// multiply returns a·b of factors that are not negative, and whether it fits.
func multiply(a, b int64) (int64, bool) {
	high, low := bits.Mul64(uint64(a), uint64(b))
	return int64(low), high == 0 && low <= math.MaxInt64
}

// add returns a+b of summands that are not negative, and whether it fits; else a.
func add(a, b int64) (int64, bool) {
	if a > math.MaxInt64-b {
		return a, false
	}
	return a + b, true
}

// State returns the state that is shown.
func (v *View) State() *State { return v.state }

// Version is the version of the state that is shown.
func (v *View) Version() uint64 { return Version(v.state) }

// Customer returns whose the cart is, unless it is a guest's.
func (v *View) Customer() (string, bool) { return CustomerOf(v.state) }

// Note returns the note, if there is one.
func (v *View) Note() (string, bool) { return v.state.Registers.Get(registerNote) }

// Email returns the e-mail address, if there is one.
func (v *View) Email() (string, bool) { return v.state.Registers.Get(registerEmail) }

// Metadata iterates over the cart's metadata, sorted by name.
func (v *View) Metadata() iter.Seq2[string, string] { return metadataOf(v.state.Registers) }

// CreatedAt is when the cart was created, to the millisecond.
func (v *View) CreatedAt() time.Time { return v.state.Lifetime.Created.Time() }

// UpdatedAt is when the cart was last changed, to the millisecond.
func (v *View) UpdatedAt() time.Time { return v.state.Lifetime.Updated.Time() }

// ExpiresAt is when the cart ends, to the millisecond.
func (v *View) ExpiresAt() time.Time { return v.state.Lifetime.Expires.Time() }

// Title returns the line's title, if it has one.
func (l *LineView) Title() (string, bool) { return l.line.Registers.Get(registerTitle) }

// ImageURL returns the URL of the line's image, if it has one.
func (l *LineView) ImageURL() (string, bool) { return l.line.Registers.Get(registerImage) }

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

// shown is a checksum of the terms of all lines. In a customer's cart their order has no part in it, since a merge changes that. A
// guest's has the same context in every release.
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

// terms returns what a shopper decides by: which line it is, its quantity and its price.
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
