package rules

import (
	"math"
	"time"
)

// Catalogue is what a shop sells, and for how much. Once it is in use, it does not change.
type Catalogue struct {
	table            priceTable
	prices, products int
}

// Sale is a price that holds for a time, to the second.
type Sale struct {
	Amount      int64     // minor units
	From, Until time.Time // Until is the first moment after it; zero: without that bound
}

// Put enters what a product costs in a currency, and what it is called and looks like there, if d says so. It refuses
// what no line could have, and a second price in one currency for one spelling of a SKU.
func (c *Catalogue) Put(sku string, d Details) error { return c.PutOnSale(sku, d, nil) }

// PutOnSale is Put for a product that has another price during a sale, unless that is nil.
func (c *Catalogue) PutOnSale(sku string, d Details, sale *Sale) error {
	if d.UnitPrice == nil {
		return invalid("/unit_price", "a price is required")
	}
	var f faults
	f.text("/sku", "the SKU", sku, identifier, MaxSKU)
	f.details(d)
	prices := schedule{regular: d.UnitPrice.Amount}
	if sale != nil {
		f.price("/sale", sale.Amount)
		prices.sale, prices.from, prices.until = sale.Amount, sale.From.Unix(), math.MaxInt64
		if !sale.Until.IsZero() {
			prices.until = sale.Until.Unix()
		}
	}
	if len(f) > 0 {
		return f[0]
	}
	o, known := c.table.find(sku, d.UnitPrice.Currency)
	if string(o.sku) == sku {
		return invalid("/sku", "the SKU already has a price in %s", d.UnitPrice.Currency)
	}
	if !c.table.add(sku, d, prices) {
		return invalid("/sku", "the catalog is full")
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
	o, known := c.table.find(sku, currency)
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

// tellsApart reports whether two spellings of a SKU have offers of their own, as a file of --catalog may.
func (c *Catalogue) distinguishes(sku, canonical, currency string) bool {
	if c == nil {
		return false
	}
	a, _ := c.table.find(sku, currency)
	b, _ := c.table.find(canonical, currency)
	return string(a.sku) == sku && string(b.sku) != sku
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
