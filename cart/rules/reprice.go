package rules

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartd/crdt"
)

// PriceCheck lists the lines that disagree with a catalog. It never includes a line priced by a back end, or an unpriced line that
// the catalog does not list.
type PriceCheck struct {
	Outdated   []LineView // the line's price, which the view shows, is missing or differs from the catalog's
	NotForSale []LineView // the catalog no longer has the product in the cart's currency
}

// OK reports whether all lines agree with the catalog.
func (p PriceCheck) OK() bool { return len(p.Outdated)+len(p.NotForSale) == 0 }

// CheckCart returns the lines of a cart whose price is outdated at the given time, or whose product is no longer sold.
// It skips lines priced by a back end. A nil catalog accepts every line.
func (c *Catalogue) CheckCart(s *State, at time.Time) (p PriceCheck) {
	for l := range s.Ordered() {
		if quantity := s.Quantity(l); quantity > 0 {
			c.checkLine(&p, lineViewOf(l, quantity), CurrencyOf(s), at)
		}
	}
	return p
}

// CheckOffer is like [Catalogue.CheckCart], but covers only the lines of an offer that [OfferOf] made from s.
func (c *Catalogue) CheckOffer(s *State, o *Offer, at time.Time) (p PriceCheck) {
	for _, l := range o.Lines {
		c.checkLine(&p, lineViewOf(s.Line(lineKey(l.SKU, l.Options)), l.Quantity), o.Currency, at)
	}
	return p
}

func (c *Catalogue) checkLine(p *PriceCheck, l LineView, currency string, at time.Time) {
	if c == nil || pricedByBackEnd(l.line.Registers) {
		return
	}
	switch product, _ := c.table.find(l.SKU, currency); {
	case product.sku == nil && l.HasPrice:
		p.NotForSale = append(p.NotForSale, l)
	case product.sku != nil && (!l.HasPrice || l.UnitPrice != product.prices.at(at)):
		p.Outdated = append(p.Outdated, l)
	}
}

// Reprice returns the event that updates each line whose price is missing or differs from the catalog's, or nil if
// there is no such line. It skips lines priced by a back end and products that the catalog does not list in the cart's
// currency. An updated line also gets the catalog's title and image, if the catalog has them and they fit the cart's
// text limit.
//
// The event writes only registers, so it changes no quantity and cannot revive a removed line. It is dated one tick
// after the cart's last change and sets no expiry, so the cart's lifetime and abandonment timer are unaffected. Each
// write is dated one tick after the value that it replaces, so a concurrent write from a back end wins.
func (by Editor) Reprice(s *State) *crdt.Delta {
	outdated := by.Catalogue.CheckCart(by.Now.Show(s), by.Now.Time).Outdated
	if len(outdated) == 0 {
		return nil
	}
	e := &edit{Editor: by, state: s}
	event := crdt.Event{Replica: by.Replica, At: s.Lifetime.Updated + 1}
	d := event.Touch(s)
	spare := by.Limits.maxText(s) - textOf(s)
	for _, l := range outdated {
		replace := func(register, value string) {
			write := crdt.Event{Replica: by.Replica, At: 1}
			if old := l.line.Registers.Find(register); old != nil {
				write.At = old.Stamp.At + 1
			}
			write.WriteLine(d, l.line.Key, register, value, false)
		}
		// Keep the line's title or image if the catalog has none, because a back end may have set it. Also keep it if
		// the new text would exceed the cart's limit.
		describe := func(register string, text *string) {
			old, _ := l.line.Registers.Get(register)
			if growth := len(valueOf(text)) - len(old); text != nil && *text != old && growth <= max(spare, 0) {
				replace(register, *text)
				spare -= growth
			}
		}
		product := e.catalogDetails(l.line.Key)
		replace(registerPrice, strconv.FormatInt(product.UnitPrice.Amount, 10))
		describe(registerTitle, product.Title)
		describe(registerImage, product.ImageURL)
	}
	e.checkpoint(event, d)
	return d
}

// NotForSaleError rejects a checkout because the cart has products that are no longer sold. It wraps an [Error] with the reason
// [CheckoutConflict].
type NotForSaleError struct {
	Lines []LineView // at least one
}

func (e *NotForSaleError) Error() string { return e.Unwrap().Error() }

func (e *NotForSaleError) Unwrap() error {
	const maxNamed = 5
	var skus []string
	for _, l := range e.Lines {
		if sku := `"` + l.SKU + `"`; !slices.Contains(skus, sku) {
			skus = append(skus, sku)
		}
	}
	named := strings.Join(skus[:min(len(skus), maxNamed)], ", ")
	if len(skus) > maxNamed {
		named += fmt.Sprintf(" and %d more", len(skus)-maxNamed)
	}
	return &Error{Reason: CheckoutConflict, Detail: "the cart has products that are no longer sold; remove " + named}
}
