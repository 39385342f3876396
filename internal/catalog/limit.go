package catalog

import (
	"strings"

	"cartd/cart/rules"
	"cartd/internal/base/phrase"
)

// readSalesLimit returns the sales limit of the current row, or nil if it has none. If the cell is unclear, it withholds
// the item.
func (r *reader) readSalesLimit(it *item) *int64 {
	if r.cell(salesLimit) == "" {
		return nil
	}
	if phrase.IsAllowance(r.cell(salesLimit)) {
		r.withhold(salesLimit, badCount, "this is not a limit on all sales together, so the product is not sold; "+
			"to limit each cart, enter the number under max_quantity instead")
		it.unclearLimit = true
		return nil
	}

	c, limits := r.readCount(salesLimit)
	if !limits {
		return nil
	}
	if c.fraction {
		r.withhold(salesLimit, badCount, "this is not a whole number of units, so the product is not sold; "+enterCount)
	}
	it.unclearLimit = c.unclear || c.fraction
	return new(c.units)
}

// firstLimit is the first sales limit that a SKU has in the file.
type firstLimit struct {
	limit int64
	where string
}

// checkSalesLimit records a fault if an earlier row gives the SKU another sales limit, or none. All currencies and variants
// of a SKU draw on the same units.
func (r *reader) checkSalesLimit(code string, it *item, limit *int64) {
	if !r.layout.has(salesLimit) || r.counting {
		return
	}
	if it.unclearLimit { // a back end can sell a product that is not in the catalog
		r.withdrawnLimits.LimitSales(code, 0)
		return
	}

	const remedy = "; a SKU has one limit for all its rows and currencies, so give them the same"
	code = rules.CanonicalSKU(code)
	first, limited := r.salesLimits[code]
	switch {
	case limited && (limit == nil || *limit != first.limit):
		r.fault(salesLimit, "the SKU has the sales limit %d in %s"+remedy, first.limit, first.where)
	case limited || limit == nil:
	default:
		if _, known := r.catalog.Find(code, "", r.Now); known {
			r.fault(salesLimit, "the SKU has no sales limit in an earlier row"+remedy)
		}
		r.salesLimits[code] = firstLimit{*limit, Message{Row: r.row, Line: r.line}.place()}
	}
}

// noteWithdrawnLimit records the sales limit of a row that is not for sale, because a back end can still sell the product
// at its own price. Such a row never causes a fault.
func (r *reader) noteWithdrawnLimit(it *item) {
	if r.counting {
		return
	}
	if !r.layout.has(salesLimit) {
		r.report.withdrawn = append(r.report.withdrawn, r.validSKUs(it)...)
	}
	if r.cell(salesLimit) == "" {
		return
	}

	limit, ok := r.countIn(salesLimit)
	if !ok || limit.ambiguous {
		r.tally(salesLimit, "this is not a number of units, so a back end can sell this withdrawn product without a limit; enter one such as 1200")
		return
	}
	for _, code := range r.validSKUs(it) {
		r.withdrawnLimits.LimitSales(code, limit.units)
	}
}

// validSKUs returns the SKUs of a row that is not for sale.
func (r *reader) validSKUs(it *item) (codes []string) {
	for _, written := range append([]string{it.sku}, it.moreSKUs...) {
		code := cleanSKU(written)
		if code == "" && r.DeriveSKU {
			code = r.deriveSKU(it)
		}
		if rules.IdentifierViolation(code, rules.MaxSKU) == "" {
			codes = append(codes, strings.Clone(code)) // the cell may share a buffer with its row
		}
	}
	return codes
}

// applySalesLimits adds the limits of the SKUs that have no price to the catalog. A withdrawn row does not count if its
// SKU has another row that is for sale.
func (r *reader) applySalesLimits() {
	for code, first := range r.salesLimits {
		r.catalog.LimitSales(code, first.limit)
	}
	for code, limit := range r.withdrawnLimits.SalesLimits() {
		if _, forSale := r.catalog.Find(code, "", r.Now); !forSale {
			r.catalog.LimitSales(code, limit)
		}
	}
}
