package rules

import (
	"iter"
	"maps"
)

// LimitSales gives a SKU a sales limit, which applies in all currencies and needs no price. The lowest limit of a SKU wins.
func (c *Catalogue) LimitSales(sku string, limit int64) {
	c.salesLimits = withLowest(c.salesLimits, CanonicalSKU(sku), min(max(limit, 0), maxSalesLimit))
	c.limited = new(sortedSKUs)
}

// SalesLimit returns the sales limit of a SKU, if it has one. c may be nil.
func (c *Catalogue) SalesLimit(sku string) (limit int64, limited bool) {
	if c == nil || len(c.salesLimits) == 0 {
		return 0, false
	}
	limit, limited = c.salesLimits[CanonicalSKU(sku)]
	return limit, limited
}

// SalesLimits iterates over the canonical SKUs that have a sales limit, in no particular order. c may be nil.
func (c *Catalogue) SalesLimits() iter.Seq2[string, int64] {
	if c == nil {
		c = new(Catalogue)
	}
	return maps.All(c.salesLimits)
}

func withLowest(limits map[string]int64, sku string, limit int64) map[string]int64 {
	if limits == nil {
		limits = make(map[string]int64)
	}
	if lowest, known := limits[sku]; !known || limit < lowest {
		limits[sku] = limit
	}
	return limits
}

// checkLimitOnly records the sales limit of a line whose price does not come from the catalog. For display, it does not
// ask the shop about a product that is not known to have a limit.
func (c Catalogs) checkLimitOnly(check *PriceCheck, currency, key string, forDisplay bool) {
	hidden := false
	if c.isLive(key) {
		if forDisplay && !c.Live.WasLimited(currency, key) {
			return
		}
		hidden = c.Live.LimitHidden(key)
		c.Live = c.Live.ForLimits()
	}
	switch p := c.product(currency, key); {
	case p.source != unanswered:
		c.checkLimit(check, key, &p, forDisplay)
	case forDisplay:
	case p.limited && c.KeepPrices:
		c.limitSales(check, key, &p)
		check.UnconfirmedLimits = append(check.UnconfirmedLimits, lineIDOf(key))
	case p.limited:
		check.Unanswered = true
	case hidden:
		sku, _ := splitKey(key)
		check.LimitOnly = with(check.LimitOnly, CanonicalSKU(sku), true)
		check.UnconfirmedLimits = append(check.UnconfirmedLimits, lineIDOf(key))
	default:
		sku, _ := splitKey(key)
		check.UnknownLimits = append(check.UnknownLimits, CanonicalSKU(sku))
	}
}

// checkLimit records what the catalog says about the sales limit of the line with the given key.
func (c Catalogs) checkLimit(check *PriceCheck, key string, of *product, forDisplay bool) {
	listed := of.forSale || of.inOtherCurrency
	switch {
	case of.limited:
		c.limitSales(check, key, of)
	case !listed && of.source != noCatalog && !forDisplay:
		sku, _ := splitKey(key)
		check.Unlisted = with(check.Unlisted, CanonicalSKU(sku), lineIDOf(key))
	}
}

// limitSales records the sales limit of the line with the given key, which must have one.
func (c Catalogs) limitSales(check *PriceCheck, key string, of *product) {
	sku, _ := splitKey(key)
	sku = CanonicalSKU(sku)
	check.SalesLimits = withLowest(check.SalesLimits, sku, of.salesLimit)
	if of.sharedSpelling != "" {
		check.SharedSpellings = with(check.SharedSpellings, sku, of.sharedSpelling)
	}
	unlisted := of.source == fromFile && !of.forSale
	if c.KeepPrices || unlisted {
		check.LimitOnly = with(check.LimitOnly, sku, true)
	}
}

// with sets a key of m, which may be nil, and returns the map.
func with[V any](m map[string]V, key string, value V) map[string]V {
	if m == nil {
		m = make(map[string]V)
	}
	m[key] = value
	return m
}
