package rules

import (
	"slices"

	"cartd/crdt"
)

// filePrice returns the price that the products file has for the line with the given key. It never uses the shop's
// endpoint, so that the rules for back-end prices, logins and sales do not depend on the state of a cache.
func (e *edit) filePrice(key string) (amount int64, ok bool) {
	if e.Catalogue == nil || e.catalogs().isLive(key) {
		return 0, false
	}
	p := e.catalogs().product(CurrencyOf(e.state), key)
	return p.price, p.forSale
}

// writeLineDetails adds a line's price, title and image to d, an event that puts units on the line. The values come
// from the catalog, and those in explicit override them. A line that is not present in the cart first loses its old
// details. A priced line that is present keeps its details if only its quantity changes or its price is adjustable.
// Otherwise it takes the catalog's current ones if the product is added again (added is true).
func (e *edit) writeLineDetails(d *crdt.Delta, key string, explicit Details, present, added bool) error {
	var has crdt.Registers
	if l := e.state.Line(key); l != nil {
		has = l.Registers
	}
	if !present {
		// Delete the old registers. The removal kept them for concurrently added units.
		for _, r := range has {
			e.event.RetractLine(d, key, r)
		}
		has = nil
	}
	_, priced := priceOf(has)
	refreshes := priced && added && !adjustable(has)
	if !priced || refreshes {
		e.takeFromCatalog(d, key, has, explicit.UnitPrice != nil)
	}
	return explicit.write(e, d, key)
}

// takeFromCatalog adds the catalog's details to d, for a line that has the registers has. overridden means that the
// command brings its own price.
func (e *edit) takeFromCatalog(d *crdt.Delta, key string, has crdt.Registers, overridden bool) {
	p := e.catalogs().product(CurrencyOf(e.state), key)
	amount, priced := priceOf(has)
	own := pricedByBackEnd(has)
	if p.source == unanswered && own {
		// The back end's price must not spread to these units. The next quote prices the line.
		e.event.WriteLine(d, key, registerPrice, "", true)
	}
	if !p.forSale {
		return
	}
	pricedByShop := p.source == fromShop && priced && !own
	if pricedByShop {
		if overridden || amount == p.price || !e.Live.Confirmed(key) {
			return // the line may be newer than the cache
		}
	}
	// Skip unchanged values, because most adds are to existing lines.
	if !priced || amount != p.price || own {
		e.writePrice(d, key, p.price)
	}
	update := func(register string, value catalogText) {
		if text, ok := has.Get(register); ok != value.exists() || !value.equals(text) {
			e.event.WriteLine(d, key, register, value.String(), !value.exists())
		}
	}
	update(registerTitle, p.title)
	update(registerImage, p.image)
}

// ownPrice reports whether the price in explicit is a back-end price: one that a trusted caller set, and that is either
// held or not the price in the products file.
func (e *edit) ownPrice(key string, explicit Details) bool {
	if !e.Trusted {
		return false
	}
	amount, listed := e.filePrice(key)
	return explicit.HoldPrice || !listed || amount != explicit.UnitPrice.Amount
}

// pricedByBackEnd reports whether a line has a back-end price. The flag register applies only to a price written by the
// same event, so the two stay consistent after any merge, even with nodes that do not know the flag.
func pricedByBackEnd(line crdt.Registers) bool {
	note, price := line.Find(registerOwnPrice), line.Find(registerPrice)
	return note != nil && price != nil && !note.Deleted && note.Stamp == price.Stamp
}

// adjustableMark is the value of registerOwnPrice for an adjustable price. Releases that do not know it treat the price
// as fixed, which is the safe side.
const adjustableMark = "a"

// adjustable reports whether a line has a back-end price at which the shopper may change the quantity.
func adjustable(line crdt.Registers) bool {
	flag := line.Find(registerOwnPrice)
	return flag != nil && flag.Value == adjustableMark && pricedByBackEnd(line)
}

// fixedPrice reports whether a line has a back-end price that is not adjustable, so that a shopper must not gain units.
func fixedPrice(line crdt.Registers) bool { return pricedByBackEnd(line) && !adjustable(line) }

// observeUncovered prevents a shopper's removal or decrement d from increasing the quantity of a line with a fixed
// price. That can happen under a context, if d cancels only an entry that keeps the quantity low: the later of two
// sets, or a decrement. For each such line, it makes the current event observe all of the line's entries. It reports
// whether it found one, in which case the caller must recompute d.
func (e *edit) observeUncovered(c Command, d *crdt.Delta) (found bool) {
	cancelsUnderContext := e.event.Narrowed && len(d.Cancelled) > 0
	if e.Trusted || !cancelsUnderContext {
		return false
	}
	if _, decrements := c.(Decrement); !decrements && !removes(c) {
		return false
	}
	var left *State
	for _, l := range e.state.Lines {
		if len(l.Counter) < 2 || !fixedPrice(l.Registers) {
			continue
		}
		if left == nil {
			left = applyDelta(e.state, d)
		}
		if quantityOf(left, l.Key) > e.state.Quantity(l) {
			e.event.Also = slices.Clone(e.event.Also) // later steps share the slice
			for _, entry := range l.Counter {
				e.event.Also = e.event.Also.With(entry.Dot)
			}
			found = true
		}
	}
	return found
}

// checkForSale returns an error if the change from before to e.state gave a shopper more units of a line with a fixed
// price, more units of a product that is not for sale, or a higher quantity that the catalog does not allow.
// A back end may do all three. It compares the resulting quantities, because under a stale context a set adds to the units
// that it has not seen.
func (e *edit) checkForSale(before *State, line LineRef, key string) error {
	if e.Trusted {
		return nil
	}
	had, has := quantityOf(before, key), quantityOf(e.state, key)
	if has <= had {
		return nil
	}
	own := had > 0 && pricedByBackEnd(before.Line(key).Registers)
	if own && fixedPrice(before.Line(key).Registers) {
		return invalid("/quantity", "the shop set this line's price, so only the shop can raise its quantity")
	}
	currency := CurrencyOf(e.state)
	p := e.catalogs().product(currency, key)
	if err := e.catalogs().checkQuantity(e.state, &p, key, has, nil); err != nil {
		return err
	}
	unknown := p.source == noCatalog || p.source == unanswered
	if own || p.forSale || unknown {
		return nil
	}
	pointer := "/sku"
	if line.Required {
		pointer = "/quantity"
	} else if line.SKU == "" {
		pointer = "/line_item_id"
	}
	if p.inOtherCurrency {
		return &Error{Reason: WrongCurrency, Pointer: pointer, Detail: "the shop's catalog has no price for the product in " + currency}
	}
	return invalid(pointer, "the product is not in the shop's catalog")
}
