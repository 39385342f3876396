package rules

import (
	"maps"
	"slices"
	"strings"
	"time"

	"cartd/crdt"
)

// LiveListings is the shop's catalog endpoint as one request sees it. Its methods never block. The caller notes what
// they could not answer, looks that up, and repeats the computation. Items are named by their line's key; see [ItemOf].
type LiveListings interface {
	// Covers reports whether the endpoint is the catalog for a SKU.
	Covers(sku string) bool
	// Listing returns an item's listing, and false if it is not known.
	Listing(currency, key string) (Listing, bool)
	// Confirmed reports whether the shop returned the item's listing during this request. Only such a listing may
	// replace a price, so that a stale cache cannot undo a newer one.
	Confirmed(key string) bool

	// ForLimits returns the listings for lines that need only their sales limit, and may be in no catalog.
	ForLimits() LiveListings
	// WasLimited reports whether the last known listing of an item has a sales limit. It causes no lookup.
	WasLimited(currency, key string) bool
	// LimitHidden reports whether an outage of the shop has left an item without any listing, so that it may have a limit.
	LimitHidden(key string) bool
}

// ItemOf returns the item for the key of a line in a [State].
func ItemOf(key string) Item {
	sku, options := splitKey(key)
	return Item{SKU: sku, Options: collectPairs(pairsOf(options))}
}

// Catalogs holds the sources of products. The zero value has none, and accepts every line.
type Catalogs struct {
	Live LiveListings // may be nil
	File *Catalogue   // for the SKUs that Live does not cover; may be nil
	At   time.Time    // decides which of File's sales are on

	// KeepPrices makes [Catalogs.Check] look up nothing but sales limits.
	KeepPrices bool
}

func (by Editor) catalogs() Catalogs {
	return Catalogs{Live: by.Live, File: by.Catalogue, At: by.Now.Time}
}

// source is the origin of a [product].
type source uint8

const (
	noCatalog source = iota
	fromFile
	fromShop
	unanswered // the shop's endpoint covers the SKU, but its listing is not known
)

// product is the entry for one line in either catalog. Looking it up copies no text.
type product struct {
	source          source
	forSale         bool
	inOtherCurrency bool // the file has a price, but not in the cart's currency
	anyOptions      bool
	price           int64
	title, image    catalogText

	minimum, step, maximum int64 // the quantity rule; maximum is -1 if there is none

	sharedStock *SharedStock // nil unless other SKUs draw on the same units

	// salesLimit is valid if limited is true. An unanswered product has the limit of its expired listing, if any.
	salesLimit int64
	limited    bool

	sharedSpelling string // see [Listing.SharedSpelling]
}

// smallest returns the lowest quantity in which p is sold.
func (p *product) smallest() int64 { return smallestQuantity(p.minimum, p.step) }

// soldOut reports whether the quantity rule allows no quantity at all.
func (p *product) soldOut() bool { return p.maximum >= 0 && p.maximum < p.smallest() }

// limitedTo returns the error for more than the given units. It names the highest multiple of the step that is allowed.
func (p *product) limitedTo(units int64) *QuantityError {
	return &QuantityError{Limit: LimitMax, Value: units - units%max(p.step, 1)}
}

// catalogText is an optional title or image. At most one of its fields is set.
type catalogText struct {
	listed *string
	packed []byte // points into a page of a Catalogue
}

func (t catalogText) exists() bool { return t.listed != nil || t.packed != nil }

func (t catalogText) equals(s string) bool {
	if t.listed != nil {
		return *t.listed == s
	}
	return string(t.packed) == s
}

// String returns the text. It copies packed text, so that carts do not keep the pages of a replaced catalog alive.
func (t catalogText) String() string {
	if t.listed != nil {
		return *t.listed
	}
	return string(t.packed)
}

// replaces reports whether the text exists and differs from a line's register.
func (t catalogText) replaces(line crdt.Registers, register string) bool {
	old, _ := line.Get(register)
	return t.exists() && !t.equals(old)
}

// isLive reports whether the shop's endpoint is the catalog for the line with the given key.
func (c Catalogs) isLive(key string) bool {
	if c.Live == nil {
		return false
	}
	sku, _ := splitKey(key)
	return c.Live.Covers(sku)
}

func (c Catalogs) product(currency, key string) product {
	switch {
	case c.isLive(key):
		l, known := c.Live.Listing(currency, key)
		limit := orNone(l.Quantities.SalesLimit)
		if !known {
			return product{source: unanswered, salesLimit: limit, limited: limit >= 0, sharedSpelling: l.SharedSpelling}
		}
		return product{
			source: fromShop, forSale: l.ForSale, anyOptions: l.AnyOptions, price: l.UnitPrice,
			title: catalogText{listed: l.Title}, image: catalogText{listed: l.ImageURL},
			minimum: l.Quantities.Min, step: l.Quantities.Step, maximum: orNone(l.Quantities.Max),
			salesLimit: limit, limited: limit >= 0, sharedSpelling: l.SharedSpelling,
		}
	case c.File != nil:
		sku, _ := splitKey(key)
		o, known := c.File.table.find(sku, currency)
		limit, limited := c.File.SalesLimit(sku)
		return product{
			source: fromFile, forSale: o.sku != nil, inOtherCurrency: known && o.sku == nil, anyOptions: true, price: o.prices.at(c.At),
			title: catalogText{packed: o.title}, image: catalogText{packed: o.image},
			minimum: o.minimum, step: o.step, maximum: o.maximum, sharedStock: c.File.sharedStockOf(sku),
			salesLimit: limit, limited: limited,
		}
	}
	return product{}
}

// confirmed reports whether p, the product of the line with the given key, may replace the line's details.
func (c Catalogs) confirmed(p *product, key string) bool {
	return p.source == fromFile || c.Live.Confirmed(key)
}

// sharedUnits caches the results of Catalogs.unitsSharing and Catalogs.unitsFrom for one state. A nil map caches nothing.
type sharedUnits map[unitsKey]int64

// unitsKey names the lines that are summed. One of its fields is set.
type unitsKey struct {
	sku   string
	stock *SharedStock
}

// checkQuantity returns the limit of p that the line with the given key breaks in s, or nil. A minimum or maximum that it
// names is a quantity in which p is sold, so that a shopper who tries it is not sent to another limit.
func (c Catalogs) checkQuantity(s *State, p *product, key string, quantity int64, shared sharedUnits) *QuantityError {
	if !p.forSale {
		return nil
	}
	if p.soldOut() {
		return p.limitedTo(0)
	}

	total := quantity
	if p.maximum > 0 && p.anyOptions {
		total = c.unitsSharing(s, key, shared)
	}
	switch {
	case p.maximum >= 0 && total > p.maximum:
		return p.limitedTo(p.maximum)
	case p.sharedStock != nil && c.unitsFrom(s, p.sharedStock, shared) > p.sharedStock.Units:
		return p.limitedTo(p.sharedStock.Units)
	case quantity < p.minimum:
		return &QuantityError{Limit: LimitMin, Value: p.smallest()}
	case p.step > 1 && quantity%p.step != 0:
		return &QuantityError{Limit: LimitStep, Value: p.step}
	}
	return nil
}

// unitsFrom sums the lines that draw on a stock of the products file.
func (c Catalogs) unitsFrom(s *State, stock *SharedStock, shared sharedUnits) int64 {
	if units, cached := shared[unitsKey{stock: stock}]; cached {
		return units
	}

	// One scan sums all stocks, so that checking a whole cart takes linear time.
	sums := make(sharedUnits)
	for _, l := range s.Lines {
		sku, _ := splitKey(l.Key)
		key := unitsKey{stock: c.File.sharedStockOf(sku)}
		if q := s.Quantity(l); q > 0 && key.stock != nil && !c.isLive(l.Key) {
			sums[key], _ = add(sums[key], q)
		}
	}
	if shared != nil {
		maps.Copy(shared, sums)
	}
	return sums[unitsKey{stock: stock}]
}

// unitsSharing sums the line with the given key and the other lines of its SKU that have no listing of their own.
func (c Catalogs) unitsSharing(s *State, key string, shared sharedUnits) int64 {
	sku, _ := splitKey(key)
	units, cached := shared[unitsKey{sku: sku}]
	if cached {
		return units
	}
	// Lines are sorted by key, and a NUL ends the SKU, so the lines of one SKU are adjacent.
	first, _ := slices.BinarySearchFunc(s.Lines, sku, func(l *crdt.Line, sku string) int { return strings.Compare(l.Key, sku) })
	for _, l := range s.Lines[first:] {
		if other, _ := splitKey(l.Key); other != sku {
			break
		}
		q := s.Quantity(l)
		if q <= 0 {
			continue
		}
		if l.Key == key || c.product(CurrencyOf(s), l.Key).anyOptions {
			units, _ = add(units, q)
		}
	}
	if shared != nil {
		shared[unitsKey{sku: sku}] = units
	}
	return units
}
