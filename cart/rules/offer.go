package rules

import (
	"iter"
	"slices"

	"cartd/crdt"
)

// Offer is a copy of what a client was shown of a cart, to be paid.
type Offer struct {
	Currency      string
	Lines         []OfferLine
	Codes         []string // sorted
	TotalQuantity int64
	Subtotal      int64 // of the lines that have a price, in minor units

	// These are as they were when the offer was made, seen or not.
	Note, Email *string
	Metadata    []Pair // sorted by name
}

// OfferLine is a line of an offer. Its fields are those of a [LineView], with nil for what the line does not have.
type OfferLine struct {
	ID                  LineID
	SKU                 string
	Options             []Pair
	Title, ImageURL     *string
	Quantity            int64
	UnitPrice, Subtotal *int64
	Metadata            []Pair
}

// CheckoutConflict refuses an offer or a sale of what was removed, sold, or costs something else by now.
const CheckoutConflict Reason = "checkout-conflict"

var (
	errNotAsShown   = &Error{Reason: CheckoutConflict, Detail: "an item shown under this Cart-Context was removed, sold or repriced; review the cart and open the checkout again"}
	errNothingShown = &Error{Reason: Invalid, Detail: "the cart was empty at this Cart-Context, so there is nothing to check out"}
)

// MaxOrderID is how many bytes the id of an order may have.
const MaxOrderID = 255

// CheckOrderID refuses what cannot be the id of the order that an offer becomes.
func CheckOrderID(id string) error {
	if flaw := identifier.violation(id, MaxOrderID); flaw != "" {
		return invalid("/order_id", "the order id %s", flaw)
	}
	return nil
}

// OfferOf returns what a context showed of a cart that has seen it, and what selling that takes out of the cart. Whatever came
// later is left out. trusted is as in an [Editor].
func OfferOf(s *State, c *Context, trusted bool) (Offer, Claim, error) {
	if c.shown == (&View{state: s}).shown() {
		return Offer{}, Claim{}, errNothingShown
	}
	seen := restrictTo(s, c.vector(s))
	var v View
	v.Read(ID{}, seen, DefaultLimits)
	if !c.shows(&v, s) || !trusted && exceedsOwnPrice(&v, s) {
		return Offer{}, Claim{}, errNotAsShown
	}
	return v.offer(), claimOf(seen), nil
}

// under returns s with only those entries and codes that are among some events. Of live aliases the smallest among these
// counts, while a spent one counts from anywhere.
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
	return applyDelta(new(State), &crdt.Delta{State: seen}) // which works out the order of lines, and what counts
}

func without[S ~[]E, E any](all S, drop func(E) bool) S {
	return slices.DeleteFunc(slices.Clone(all), drop)
}

// exceedsOwnPrice reports whether v has more units at a back end's own price than the cart has. Anybody can make up a context
// that leaves out a decrement.
func exceedsOwnPrice(v *View, s *State) bool {
	return slices.ContainsFunc(v.Lines, func(l LineView) bool {
		return pricedByBackEnd(l.line.Registers) && l.Quantity > quantityOf(s, l.line.Key)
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
