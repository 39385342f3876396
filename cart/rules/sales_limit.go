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
		c.limitSales(check, key, &p)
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

// limitSales records the sales limit of the line with the given key, if it has one.
func (c Catalogs) limitSales(check *PriceCheck, key string, of *product) {
	if !of.limited {
		return
	}
	sku, _ := splitKey(key)
	sku = CanonicalSKU(sku)
	check.SalesLimits = withLowest(check.SalesLimits, sku, of.salesLimit)
	if of.firstSpelling != "" {
		check.FirstSpellings = with(check.FirstSpellings, sku, of.firstSpelling)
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
