package cart

import (
	"math"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"cartd/crdt"
)

// Catalogue is what a shop sells, and for how much. Once a [Service] has it, it does not change.
type Catalogue struct {
	offers           offerTable
	prices, products int
}

// Sale is a price that holds for a time, to the second.
type Sale struct {
	Amount      int64     // minor units
	From, Until time.Time // Until is the first moment after it; zero: without that bound
}

// CanonicalSKU returns what all spellings of a SKU have in common: nothing blank or invisible around it, not the ="…" of
// spreadsheets, and its accents composed (NFC). The case of letters counts.
func CanonicalSKU(sku string) string {
	unseen := func(r rune) bool { return unicode.IsSpace(r) || r > unicode.MaxASCII && unicode.Is(unicode.Cf, r) }
	sku = strings.TrimFunc(sku, unseen)
	if text, ok := strings.CutPrefix(sku, `="`); ok && strings.HasSuffix(text, `"`) {
		sku = strings.TrimFunc(text[:len(text)-1], unseen)
	}
	return norm.NFC.String(sku)
}

// Decimals returns how many digits the minor unit of a currency has by ISO 4217, and whether carts can be in it.
func Decimals(currency string) (digits int, ok bool) {
	switch currency {
	case "BIF", "CLP", "DJF", "GNF", "ISK", "JPY", "KMF", "KRW", "PYG", "RWF", "UGX", "VND", "VUV", "XAF", "XOF", "XPF":
		return 0, true
	case "BHD", "IQD", "JOD", "KWD", "LYD", "OMR", "TND":
		return 3, true
	}
	return 2, checkCurrency("", currency) == nil
}

// Put enters what a product costs in a currency, and what it is called and looks like there, if d says so. It refuses
// what no line could have, and a second price in one currency for one spelling of a SKU.
func (c *Catalogue) Put(sku string, d Details) error { return c.PutOnSale(sku, d, nil) }

// PutOnSale is Put for a product that has another price during a sale, unless that is nil.
func (c *Catalogue) PutOnSale(sku string, d Details, sale *Sale) error {
	if err := checkText("/sku", "the SKU", sku, MaxSKU, true); err != nil {
		return err
	}
	if d.UnitPrice == nil {
		return invalid("/unit_price", "a price is needed")
	}
	if err := d.check(); err != nil {
		return err
	}
	prices := schedule{regular: d.UnitPrice.Amount}
	if sale != nil {
		if sale.Amount < 0 || sale.Amount > MaxPrice {
			return invalid("/sale", "a price of %d is not between 0 and %d minor units", sale.Amount, int64(MaxPrice))
		}
		prices.sale, prices.from, prices.until = sale.Amount, sale.From.Unix(), math.MaxInt64
		if !sale.Until.IsZero() {
			prices.until = sale.Until.Unix()
		}
	}
	o, known := c.offers.find(sku, d.UnitPrice.Currency)
	if string(o.sku) == sku {
		return invalid("/sku", "the SKU has a price in %s already", d.UnitPrice.Currency)
	}
	if !c.offers.add(sku, d, prices) {
		return invalid("/sku", "the catalogue is full")
	}
	c.prices++
	if !known {
		c.products++
	}
	return nil
}

// Len returns how many prices there are.
func (c *Catalogue) Len() int { return c.prices }

// Products returns how many products there are, in whatever currencies.
func (c *Catalogue) Products() int { return c.products }

// Find returns what there is to know of a product in a currency at a time, or nil, and whether there is such a product at
// all. SKUs are compared by [CanonicalSKU]; of several that match, the one that is spelt as sku goes first.
func (c *Catalogue) Find(sku, currency string, at time.Time) (offer *Details, known bool) {
	o, known := c.offers.find(sku, currency)
	if o.sku == nil {
		return nil, known
	}
	// Copies, so that no cart keeps a page of a catalogue that has been replaced.
	text := func(b []byte) *string {
		if b == nil {
			return nil
		}
		return new(string(b))
	}
	return &Details{UnitPrice: &Money{o.prices.at(at), currency}, Title: text(o.title), ImageURL: text(o.image)}, true
}

// schedule is what a product costs when.
type schedule struct {
	regular, sale int64
	from, until   int64 // Unix time of the sale
}

func (s schedule) at(t time.Time) int64 {
	if s.from <= t.Unix() && t.Unix() < s.until {
		return s.sale
	}
	return s.regular
}

// offer completes what a command says of the product that it puts into the line of key: from the catalogue, where there
// is one. A line that has to be there already has its price, and keeps it. Only who is trusted may add what the
// catalogue does not have.
func (e *edit) offer(line LineRef, key string, d Details) (Details, error) {
	if e.catalogue == nil || line.Required {
		return d, nil
	}
	sku, _ := splitKey(key)
	currency := currencyOf(e.state)
	offer, known := e.catalogue.Find(sku, currency, e.now.Time)
	pointer := "/sku"
	if line.SKU == "" {
		pointer = "/line_item_id"
	}
	switch {
	case offer == nil && e.trusted:
		return d, nil
	case !known:
		return d, invalid(pointer, "the shop does not sell this")
	case offer == nil:
		return d, &Error{Reason: WrongCurrency, Pointer: pointer, Detail: "the shop does not sell this in " + currency}
	}
	l := e.state.Line(key)
	if l == nil {
		l = new(crdt.Line)
	}
	// What the line says already is not written again: most adds are to lines that are there.
	if amount, ok := priceOf(l); d.UnitPrice == nil && (!ok || amount != offer.UnitPrice.Amount) {
		d.UnitPrice = offer.UnitPrice
	}
	if d.Title == nil && !says(l, registerTitle, offer.Title) {
		d.Title = offer.Title
	}
	if d.ImageURL == nil && !says(l, registerImage, offer.ImageURL) {
		d.ImageURL = offer.ImageURL
	}
	return d, nil
}

// says reports whether a register of a line has a value, where that is not nil.
func says(l *crdt.Line, register string, value *string) bool {
	has, ok := l.Registers.Get(register)
	return ok && value != nil && has == *value
}
