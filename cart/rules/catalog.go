package rules

import (
	"fmt"
	"math"
	"time"
)

// Catalogue is a shop's catalog of products and prices. It must not be modified once it is in use.
type Catalogue struct {
	table            priceTable
	prices, products int
	salesLimits      map[string]int64 // by canonical SKU, with or without a price
	limited          *sortedSKUs      // nil if salesLimits is
	unlisted         map[string]bool  // by canonical SKU

	sharedStocks map[string]*SharedStock // by canonical SKU
}

// Sale is a temporary price of a product. Its bounds have a resolution of one second.
type Sale struct {
	Amount      int64     // in minor units
	From, Until time.Time // From is inclusive and Until is exclusive; a zero time means no bound
}

// Put adds a product's price in one currency, with the title and image in d, if any. It returns an error if d has no
// price, a value is invalid for a cart line, the same spelling of the SKU already has a price in that currency, or the
// catalog is full.
func (c *Catalogue) Put(sku string, d Details) error { return c.PutOnSale(sku, d, nil) }

// PutOnSale is like [Catalogue.Put], but also records a temporary price if sale is not nil.
func (c *Catalogue) PutOnSale(sku string, d Details, sale *Sale) error {
	return c.PutProduct(sku, d, sale, QuantityRule{})
}

// PutProduct is like [Catalogue.PutOnSale], but also limits the quantities in which the product is sold.
func (c *Catalogue) PutProduct(sku string, d Details, sale *Sale, q QuantityRule) error {
	if d.UnitPrice == nil {
		return invalid("/unit_price", "a price is required")
	}
	var f faults
	f.text("/sku", "the SKU", sku, identifier, MaxSKU)
	f.details(d)
	f.quantityRule(q)
	prices := schedule{regular: d.UnitPrice.Amount}
	if sale != nil {
		f.price("/sale", sale.Amount)
		prices.sale = sale.Amount
		prices.from = sale.From.Unix()
		prices.until = math.MaxInt64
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
	if !c.table.add(sku, d, prices, q) {
		return invalid("/sku", "the catalog is full")
	}
	if q.SalesLimit != nil {
		c.LimitSales(sku, *q.SalesLimit)
	}
	c.prices++
	if !known {
		c.products++
	}
	return nil
}

// Len returns the number of prices. A product has one for each of its currencies.
func (c *Catalogue) Len() int { return c.prices }

// Products returns the number of distinct products across all currencies.
func (c *Catalogue) Products() int { return c.products }

// Find returns a product's price, title and image in a currency at the given time, or nil if it has no price in that
// currency. known reports whether the product exists in any currency. SKUs are compared by [CanonicalSKU]; if several
// match, an exact match of sku is preferred.
func (c *Catalogue) Find(sku, currency string, at time.Time) (offer *Details, known bool) {
	o, known := c.table.find(sku, currency)
	if o.sku == nil {
		return nil, known
	}
	// Copy the texts, so that carts do not keep the pages of a replaced catalog alive.
	text := func(b []byte) *string {
		if b == nil {
			return nil
		}
		return new(string(b))
	}
	return &Details{UnitPrice: &Money{o.prices.at(at), currency}, Title: text(o.title), ImageURL: text(o.image)}, true
}

// distinguishes reports whether the catalog lists the exact spelling sku in currency, and a lookup of its normalized
// form, canonical, finds a different record. A --catalog file may list both spellings.
func (c *Catalogue) distinguishes(sku, canonical, currency string) bool {
	if c == nil {
		return false
	}
	a, _ := c.table.find(sku, currency)
	b, _ := c.table.find(canonical, currency)
	return string(a.sku) == sku && string(b.sku) != sku
}

// schedule holds a product's regular price and its optional sale price.
type schedule struct {
	regular, sale int64
	from, until   int64 // period of the sale price, in Unix seconds
}

func (s schedule) at(t time.Time) int64 {
	if s.from <= t.Unix() && t.Unix() < s.until {
		return s.sale
	}
	return s.regular
}

// Item is a product with one choice of options, as a catalog is asked for it.
type Item struct {
	SKU     string
	Options []Pair // sorted by name
}

// Listing is a catalog's entry for an [Item] in one currency. The zero Listing is not for sale.
type Listing struct {
	ForSale         bool
	UnitPrice       int64 // in minor units
	Title, ImageURL *string
	Quantities      QuantityRule
	// AnyOptions means that the entry matches every line of the SKU that has no entry of its own. These lines share
	// Quantities.Max.
	AnyOptions bool
	// SharedSpelling is a plainer canonical SKU under which the shop lists this limited product too, or "". A sale counts
	// toward the limits of both.
	SharedSpelling string
}

// Check returns an [Invalid] error if a cart cannot store the listing's values.
func (l Listing) Check() error {
	var f faults
	f.price("/unit_price", l.UnitPrice)
	f.details(Details{Title: l.Title, ImageURL: l.ImageURL})
	f.quantityRule(l.Quantities)
	return f.first()
}

// QuantityRule limits the quantities in which a product is sold. The zero QuantityRule allows all.
type QuantityRule struct {
	Min, Step int64  // each line has at least Min units, and a multiple of Step; 0 means no limit
	Max       *int64 // limits the sum of all lines that the product matches; nil means no limit, and 0 sold out

	// SalesLimit is the most units of the SKU that all checkouts together may ever sell, or nil. The ledger enforces it.
	SalesLimit *int64
}

// SoldOut reports whether the rule allows no quantity at all. It disregards SalesLimit.
func (r QuantityRule) SoldOut() bool {
	return r.Max != nil && *r.Max < smallestQuantity(r.Min, r.Step)
}

// smallestQuantity returns the lowest positive multiple of step that reaches minimum. It saturates on overflow.
func smallestQuantity(minimum, step int64) int64 {
	step = max(step, 1)
	steps := (max(minimum, 1)-1)/step + 1
	quantity, fits := multiply(steps, step)
	if !fits {
		return math.MaxInt64
	}
	return quantity
}

// The names of a [QuantityRule]'s limits.
const (
	LimitMin  = "min_quantity"
	LimitMax  = "max_quantity"
	LimitStep = "quantity_step"
)

// maxSalesLimit is the largest integer that every JSON parser reads exactly.
const maxSalesLimit = 1<<53 - 1

// orNone returns the value of an optional limit, or -1 if there is none.
func orNone(limit *int64) int64 {
	if limit == nil {
		return -1
	}
	return *limit
}

func (f *faults) quantityRule(r QuantityRule) {
	check := func(name string, n int64) {
		if n < 0 {
			f.add("/"+name, "%s is %d; it must not be negative", name, n)
		}
	}
	check(LimitMin, r.Min)
	check(LimitStep, r.Step)
	if r.Max != nil {
		check(LimitMax, *r.Max)
	}
	if limit := r.SalesLimit; limit != nil {
		if *limit < 0 || *limit > maxSalesLimit {
			f.add("/sales_limit", "sales_limit is %d; it must be between 0 and %d", *limit, int64(maxSalesLimit))
		}
	}
}

// QuantityError reports a quantity that breaks a [QuantityRule]. It wraps an [Error] with the reason
// [QuantityExceeded].
type QuantityError struct {
	Limit string // LimitMin, LimitMax or LimitStep
	Value int64
}

// Detail describes the limit to a shopper.
func (e *QuantityError) Detail() string {
	switch {
	case e.Limit == LimitMin:
		return fmt.Sprintf("the product is sold in quantities of at least %d", e.Value)
	case e.Limit == LimitStep:
		return fmt.Sprintf("the product is sold in multiples of %d", e.Value)
	case e.Value == 0:
		return "the product is sold out"
	}
	return fmt.Sprintf("the product is limited to a quantity of %d", e.Value)
}

func (e *QuantityError) Error() string { return e.Unwrap().Error() }

func (e *QuantityError) Unwrap() error {
	return &Error{Reason: QuantityExceeded, Pointer: "/quantity", Detail: e.Detail()}
}
