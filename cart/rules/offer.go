package rules

import (
	"iter"
	"slices"

	"cartd/crdt"
)

// Offer is a frozen copy of a cart as a client saw it, for payment.
type Offer struct {
	Currency      string
	Lines         []OfferLine
	Codes         []string // sorted
	TotalQuantity int64
	Subtotal      int64 // total of the priced lines, in minor units

	// These fields have their values from when the offer was made, whether or not the client had seen them.
	Note, Email *string
	Metadata    []Pair // sorted by name
}

// OfferLine is a line of an offer. Its fields correspond to those of a [LineView], with nil for absent values.
//
// The order of the fields is a stored format: the ledger encodes this struct, like [Offer], as a msgpack array without
// field names. Do not add, remove or reorder fields, or stored checkouts would be misread or fail to decode. New data
// belongs in the extensions in cart/checkout/row_extensions.go.
type OfferLine struct {
	ID                  LineID
	SKU                 string
	Options             []Pair
	Title, ImageURL     *string
	Quantity            int64
	UnitPrice, Subtotal *int64
	Metadata            []Pair
}

// CheckoutConflict is the reason for rejecting an offer or a sale whose items have since been removed, sold or
// repriced.
const CheckoutConflict Reason = "checkout-conflict"

var (
	errNotAsShown   = &Error{Reason: CheckoutConflict, Detail: "an item shown under this Cart-Context was removed, sold or repriced; review the cart and open the checkout again"}
	errNothingShown = &Error{Reason: Invalid, Detail: "the cart was empty at this Cart-Context, so there is nothing to check out"}

	errSelectionNotShown = &Error{
		Reason: CheckoutConflict,
		Detail: "a line in line_item_ids was not in the cart at this Cart-Context; review the cart and open the checkout again",
	}
)

// MaxOrderID is the maximum length of an order id, in bytes.
const MaxOrderID = 255

// CheckOrderID returns an [Invalid] error if id is not a valid order id.
func CheckOrderID(id string) error {
	if problem := identifier.violation(id, MaxOrderID); problem != "" {
		return invalid("/order_id", "the order id %s", problem)
	}
	return nil
}

// ReadOffer returns the cart as it was shown under context c, and the claim that selling it removes from the cart. Units
// and discount codes added later are left out. s must contain all events of c. ReadOffer also fills v with the view of the
// offer. The offer shares memory with v, so v must not be refilled.
//
// It returns an [Invalid] error if the cart was shown empty, and a [CheckoutConflict] error if a shown line was since
// removed, sold or repriced. Unless trusted is true (the caller is a back end), it is also a conflict if the offer has
// more units at a back-end price that is not adjustable than s has now.
//
// If v has a selection, the offer and the claim cover only those lines, and c must have shown each of them. The other lines
// must also be as shown, because a context has one checksum for all.
func (v *View) ReadOffer(id ID, s *State, c *Context, trusted bool, limits Limits) (Offer, Claim, error) {
	if v.Selection == nil && c.shown == (&View{state: s}).shown() {
		return Offer{}, Claim{}, errNothingShown
	}
	seen := restrictTo(s, c.vector(s))
	v.readAll(id, seen, limits)
	if !c.shows(v, s) {
		return Offer{}, Claim{}, errNotAsShown
	}
	if v.Selection != nil {
		v.Read(id, seen, limits)
		if len(v.Lines) == 0 || len(v.Lines) < len(lineSet(v.Selection)) {
			return Offer{}, Claim{}, errSelectionNotShown
		}
	}
	if !trusted && exceedsOwnPrice(v, s) {
		return Offer{}, Claim{}, errNotAsShown
	}
	claim := claimOf(v.state)
	claim.Lines = v.Selection
	return v.offer(), claim, nil
}

// Covers reports whether v, the view of an offer made from s, has all of the units and discount codes of s. Lines
// outside v.Selection do not count.
func (v *View) Covers(s *State) bool {
	s = selectLines(s, v.Selection)
	differs := func(l LineView) bool { return l.Quantity != quantityOf(s, l.line.Key) }
	return len(v.Lines) == countLines(s) && !slices.ContainsFunc(v.Lines, differs) && slices.Equal(v.Codes, codesOf(nil, s))
}

// restrictTo returns s with only the entries and discount codes that are among events. Registers, such as prices, keep
// their current values. If an operation has several live aliases (retries on different replicas), the one with the
// smallest dot among events counts. A spent alias, whose entry was removed, voids the operation even if it is not among
// events.
func restrictTo(s *State, events crdt.VV) *State {
	if events.Descends(s.VV) {
		return s
	}
	seen := State{VV: s.VV, Registers: s.Registers, Lifetime: s.Lifetime}
	for _, l := range s.Lines {
		line := *l
		line.Counter = without(l.Counter, func(e crdt.Entry) bool { return !events.Has(e.Dot) })
		seen.Lines = append(seen.Lines, &line)
	}
	seen.Members = without(s.Members, func(m crdt.Member) bool { return !events.Has(m.Dot) })
	seen.Operations = without(s.Operations, func(o crdt.Operation) bool { return !o.Spent && !events.Has(o.Dot) })
	return applyDelta(new(State), &crdt.Delta{State: seen}) // applying recomputes the line order and which entries count
}

func without[S ~[]E, E any](all S, drop func(E) bool) S {
	return slices.DeleteFunc(slices.Clone(all), drop)
}

// exceedsOwnPrice reports whether a line with a fixed price has more units in v than it now has in the cart s. The
// check is needed because any client can forge a context that omits a decrement.
func exceedsOwnPrice(v *View, s *State) bool {
	return slices.ContainsFunc(v.Lines, func(l LineView) bool {
		return fixedPrice(l.line.Registers) && l.Quantity > quantityOf(s, l.line.Key)
	})
}

func (v *View) offer() Offer {
	o := Offer{
		Currency: v.Currency, Codes: v.Codes, TotalQuantity: v.TotalQuantity, Subtotal: v.Subtotal,
		Note: optional(v.Note()), Email: optional(v.Email()), Metadata: collectPairs(v.Metadata()),
	}
	for _, l := range v.Lines {
		o.Lines = append(o.Lines, OfferLine{
			ID: l.ID, SKU: l.SKU, Options: collectPairs(l.Options()), Title: optional(l.Title()), ImageURL: optional(l.ImageURL()),
			Quantity: l.Quantity, UnitPrice: optional(l.UnitPrice, l.HasPrice), Subtotal: optional(l.Subtotal, l.HasSubtotal),
			Metadata: collectPairs(l.Metadata()),
		})
	}
	return o
}

func optional[T any](value T, ok bool) *T {
	if !ok {
		return nil
	}
	return &value
}

func collectPairs(all iter.Seq2[string, string]) (pairs []Pair) {
	for name, value := range all {
		pairs = append(pairs, Pair{name, value})
	}
	return pairs
}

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
