package rules

import (
	"slices"

	"cartd/crdt"
)

// offer returns what the catalogue says now of the product of a line, or nil.
func (e *edit) catalogDetails(key string) *Details {
	if e.Catalogue == nil {
		return nil
	}
	sku, _ := splitKey(key)
	offer, _ := e.Catalogue.Find(sku, CurrencyOf(e.state), e.Now.Time)
	return offer
}

// stock has an event that puts units on a line describe it: by what the caller said, else by the catalogue. A line that is
// there keeps its price while only its quantity changes, and takes the present offer where the product is added again.
func (e *edit) writeLineDetails(d *crdt.Delta, key string, explicit Details, present, added bool) error {
	var has crdt.Registers
	if l := e.state.Line(key); l != nil {
		has = l.Registers
	}
	if !present {
		// Its removal left them, for units that were added meanwhile.
		for _, r := range has {
			e.event.RetractLine(d, key, r)
		}
		has = nil
	}
	amount, priced := priceOf(has)
	if !added && priced {
		return explicit.write(e, d, key)
	}
	offer := e.catalogDetails(key)
	if offer == nil {
		return explicit.write(e, d, key)
	}
	// What the line says already is not written again: most adds are to lines that are there.
	if !priced || amount != offer.UnitPrice.Amount || pricedByBackEnd(has) {
		e.writePrice(d, key, offer.UnitPrice.Amount)
	}
	update := func(register string, value *string) {
		if text, ok := has.Get(register); ok != (value != nil) || text != valueOf(value) {
			e.event.WriteLine(d, key, register, valueOf(value), value == nil)
		}
	}
	update(registerTitle, offer.Title)
	update(registerImage, offer.ImageURL)
	return explicit.write(e, d, key)
}

// ownPrice reports whether a price that the caller says is a back end's own, and not the one that everybody gets.
func (e *edit) ownPrice(key string, price Money) bool {
	if !e.Trusted {
		return false
	}
	offer := e.catalogDetails(key)
	return offer == nil || *offer.UnitPrice != price
}

// pricedByBackEnd reports whether a line has a back end's own price. The note counts for the price of the same event alone, so
// the two agree after any merge, also with nodes that do not know of it.
func pricedByBackEnd(line crdt.Registers) bool {
	note, price := line.Find(registerOwnPrice), line.Find(registerPrice)
	return note != nil && price != nil && !note.Deleted && note.Stamp == price.Stamp
}

// observeUncovered has the event observe all of each line at a back end's price that a shopper's removal d would make grow, and
// reports whether there is one. Under a context, d may cancel just what holds a quantity down: the later of two sets, or a decrement.
func (e *edit) observeUncovered(c Command, d *crdt.Delta) (found bool) {
	_, decrements := c.(Decrement)
	if e.Trusted || e.LegacyPricing || !e.event.Narrowed || len(d.Cancelled) == 0 || !decrements && !removes(c) {
		return false
	}
	var left *State
	for _, l := range e.state.Lines {
		if len(l.Counter) < 2 || !pricedByBackEnd(l.Registers) {
			continue
		}
		if left == nil {
			left = applyDelta(e.state, d)
		}
		if quantityOf(left, l.Key) > e.state.Quantity(l) {
			e.event.Also = slices.Clone(e.event.Also) // the next steps share it
			for _, entry := range l.Counter {
				e.event.Also = e.event.Also.With(entry.Dot)
			}
			found = true
		}
	}
	return found
}

// checkSold refuses a shopper the step from before to the present state if it got her more of what is not for sale to her. It
// goes by the result: under an old context a set adds to what it has not seen.
func (e *edit) checkForSale(before *State, line LineRef, key string) error {
	if e.Trusted {
		return nil
	}
	had := quantityOf(before, key)
	if quantityOf(e.state, key) <= had {
		return nil
	}
	if had > 0 && pricedByBackEnd(before.Line(key).Registers) {
		if e.LegacyPricing {
			return nil
		}
		return invalid("/quantity", "the shop set this line's price, so only the shop can raise its quantity, unless cartd runs with --legacy-pricing")
	}
	if e.Catalogue == nil {
		return nil
	}
	pointer := "/sku"
	if line.Required {
		pointer = "/quantity"
	} else if line.SKU == "" {
		pointer = "/line_item_id"
	}
	sku, _ := splitKey(key)
	currency := CurrencyOf(e.state)
	switch offer, known := e.Catalogue.table.find(sku, currency); {
	case !known:
		return invalid(pointer, "the product is not in the shop's catalog")
	case offer.sku == nil:
		return &Error{Reason: WrongCurrency, Pointer: pointer, Detail: "the shop's catalog has no price for the product in " + currency}
	}
	return nil
}
