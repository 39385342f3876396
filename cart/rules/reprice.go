package rules

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"cartd/crdt"
)

// PriceCheck is the result of comparing a cart with the catalog. Its lists are in display order.
type PriceCheck struct {
	Outdated    []LineView // the line's price, which the view shows, is missing or differs from the catalog's
	Retitled    []LineView // only the line's title or image differs from the catalog's
	NotForSale  []LineView
	Unavailable []UnavailableLine
	Unanswered  bool // the shop's endpoint has not confirmed the price of some line

	// QuantityRules has Min and Step, both at least 1, of the lines for which either is greater.
	QuantityRules map[LineID]QuantityRule

	Unpriced []LineView // the lines without a price, including outdated ones
	Subtotal int64      // as in a [View]
	Overflow bool       // Subtotal omits a line because of overflow

	// SalesLimits has the lowest sales limit of each SKU that has one, by [CanonicalSKU].
	SalesLimits map[string]int64
	// SharedSpellings has the [Listing.SharedSpelling] of those SKUs in SalesLimits that have one.
	SharedSpellings map[string]string
	// LimitOnly has those SKUs in SalesLimits for which the catalog is no source of prices: all with
	// [Catalogs.KeepPrices], and otherwise those that the products file does not sell in the cart's currency. It also has
	// the SKUs of UnconfirmedLimits.
	LimitOnly map[string]bool
	// UnknownLimits has the canonical SKUs of the lines that need no price from the shop's endpoint, and for which it has
	// not responded, unless they are among UnconfirmedLimits. It is set only if texts is false.
	UnknownLimits []string
	// Unlisted has the lines for which the catalog has neither a product nor a sales limit, by canonical SKU. Such a product may
	// have been removed because it has reached its limit. It is set only if texts is false.
	Unlisted map[string]LineID
	// UnconfirmedLimits has the lines that may have another limit than in SalesLimits, because the shop's endpoint has not
	// responded. Either it is down and no listing is cached, or [Catalogs.KeepPrices] uses the last known limit. It is set
	// only if texts is false.
	UnconfirmedLimits []LineID
}

// UnavailableLine is a line whose quantity the catalog does not allow.
type UnavailableLine struct {
	LineView
	QuantityError
}

// OK reports whether no line has an outdated price, is not for sale, or has a quantity that is not available.
func (p *PriceCheck) OK() bool { return len(p.Outdated)+len(p.NotForSale)+len(p.Unavailable) == 0 }

// Check compares the lines of s with the catalog, and also their titles and images if texts is true. A line that a back
// end priced is checked only for its quantity, and only if it is adjustable, but it counts toward a sales limit. An
// unpriced line that the products file does not list is not NotForSale, because the shop may price it after the checkout.
func (c Catalogs) Check(s *State, texts bool) (check PriceCheck) {
	currency := CurrencyOf(s)
	shared := make(sharedUnits)
	for l := range s.Ordered() {
		quantity := s.Quantity(l)
		if quantity <= 0 {
			continue
		}
		amount, priced := priceOf(l.Registers)
		check.count(quantity, amount)
		if !priced {
			check.Unpriced = append(check.Unpriced, lineViewOf(l, quantity))
		}
		if c.KeepPrices || fixedPrice(l.Registers) {
			c.checkLimitOnly(&check, currency, l.Key, texts)
			continue
		}
		p := c.product(currency, l.Key)
		if p.source != unanswered {
			c.checkLimit(&check, l.Key, &p, texts)
		}
		if err := c.checkQuantity(s, &p, l.Key, quantity, shared); err != nil {
			check.Unavailable = append(check.Unavailable, UnavailableLine{lineViewOf(l, quantity), *err})
		}
		check.recordQuantityRule(l.Key, &p)
		var list *[]LineView
		switch {
		case p.source == unanswered:
			check.Unanswered = true
		case p.source == noCatalog, pricedByBackEnd(l.Registers):
		case !p.forSale:
			if priced || p.source == fromShop {
				list = &check.NotForSale
			}
		case !priced || amount != p.price:
			if c.confirmed(&p, l.Key) {
				list = &check.Outdated
			} else {
				check.Unanswered = true
			}
		case texts:
			retitled := p.title.replaces(l.Registers, registerTitle) || p.image.replaces(l.Registers, registerImage)
			if retitled && c.confirmed(&p, l.Key) {
				list = &check.Retitled
			}
		}
		if list != nil {
			*list = append(*list, lineViewOf(l, quantity))
		}
	}
	return check
}

func (p *PriceCheck) count(quantity, price int64) {
	amount, fits := multiply(quantity, price)
	if fits {
		p.Subtotal, fits = add(p.Subtotal, amount)
	}
	p.Overflow = p.Overflow || !fits
}

// recordQuantityRule records the minimum and the step of the line with the given key, if it has either.
func (p *PriceCheck) recordQuantityRule(key string, of *product) {
	if !of.forSale || max(of.minimum, of.step) <= 1 {
		return
	}
	if p.QuantityRules == nil {
		p.QuantityRules = make(map[LineID]QuantityRule)
	}
	p.QuantityRules[lineIDOf(key)] = QuantityRule{Min: max(of.minimum, 1), Step: max(of.step, 1)}
}

// PriceIn returns the price that the line has in s, another state of its cart. ok is false if the line is not in that
// state or has no price.
func (l *LineView) PriceIn(s *State) (amount int64, ok bool) {
	if now := s.Line(l.line.Key); present(s, now) {
		return priceOf(now.Registers)
	}
	return 0, false
}

// Reprice returns the event that gives the Outdated and Retitled lines of check the catalog's price, title and image,
// or nil if it would change nothing. check comes from catalogs and from s or an earlier state. A line whose
// details were written since is skipped, because they may be newer than the catalog's. A line keeps its title or image
// if the catalog has none, or if the new text would exceed the cart's limit.
//
// The event writes only registers, so it changes no quantity and cannot revive a removed line. It is dated one tick
// after the cart's last change and sets no expiry, so the cart's lifetime and abandonment timer are unaffected. Each
// write is dated one tick after the value that it replaces, so a concurrent write from a back end wins.
func (by Editor) Reprice(s *State, catalogs Catalogs, check *PriceCheck) *crdt.Delta {
	shown := by.Now.Show(s)
	event := by.event(s, s.Lifetime.Updated+1)
	d := event.Touch(s)
	spare := by.Limits.maxText(s) - textOf(s)
	for _, checked := range slices.Concat(check.Outdated, check.Retitled) {
		l := shown.Line(checked.line.Key)
		if !present(shown, l) || !slices.Equal(l.Registers, checked.line.Registers) {
			continue
		}
		replace := func(register, value string) {
			write := crdt.Event{Replica: by.Replica, At: l.Floor + 1}
			if old := l.Registers.Find(register); old != nil {
				write.At = old.Stamp.At + 1
			}
			write.WriteLine(d, l.Key, register, value, false)
		}
		describe := func(register string, text catalogText) {
			old, _ := l.Registers.Get(register)
			if value := text.String(); text.replaces(l.Registers, register) && len(value)-len(old) <= max(spare, 0) {
				replace(register, value)
				spare -= len(value) - len(old)
			}
		}
		p := catalogs.product(CurrencyOf(s), l.Key)
		if !checked.HasPrice || checked.UnitPrice != p.price {
			replace(registerPrice, strconv.FormatInt(p.price, 10))
		}
		describe(registerTitle, p.title)
		describe(registerImage, p.image)
	}
	if len(d.Lines) == 0 {
		return nil
	}
	(&edit{Editor: by, state: s}).checkpoint(event, d)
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
