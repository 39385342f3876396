package catalog

import (
	"regexp"
	"slices"
	"strconv"

	"cartd/cart/rules"
)

// hasStock reports whether any column can limit a quantity.
func (l *layout) hasStock() bool {
	return slices.ContainsFunc([]field{stock, available, minQuantity, maxQuantity, quantityStep, soldSingly, salesLimit}, l.has)
}

// readQuantities returns the quantity rule of the current row's item.
func (r *reader) readQuantities(it *item) (q rules.QuantityRule) {
	q.SalesLimit = r.readSalesLimit()
	if !r.Stock {
		if yes, ok := flagOf(r.cell(available)); ok && !yes {
			r.tally(available, "the product is marked as unavailable, but is sold because stock is ignored; set --products-stock to apply it")
		}
		return q
	}
	limit := func(n int64) {
		if q.Max == nil || n < *q.Max {
			q.Max = &n
		}
	}
	if it.stock != nil {
		limit(*it.stock)
	}
	if r.saysNo(available) {
		limit(0)
	}
	if it.soldSingly {
		limit(1)
	}
	// Magento writes 0 for no maximum.
	n, ok := r.readCount(maxQuantity)
	unlimited := ok && n <= 0 && fold(r.layout.headings[maxQuantity]) == "maxcartqty"
	if ok && !unlimited {
		limit(n)
	}
	q.Min, _ = r.readCount(minQuantity)
	if !r.saysNo(stepEnabled) {
		q.Step, _ = r.readCount(quantityStep)
	}
	return q
}

// readStock returns the units in stock according to the current row, or nil if they do not limit sales.
func (r *reader) readStock() *int64 {
	if !r.Stock {
		return nil
	}
	untracked := r.layout.has(tracker) && (r.cell(tracker) == "" || fold(r.cell(tracker)) == "none")
	switch word := fold(r.cell(stock)); {
	case among(word, "parent no unlimited instock"): // the systems' words for no limit of its own
		return nil
	case untracked:
		return nil
	case r.saysNo(managed) && !r.saysYes(managedByDefault):
		return nil
	case r.saysYes(backorders):
		return nil
	case word == "outofstock":
		return new(int64(0))
	}
	if n, ok := r.readCount(stock); ok {
		return &n
	}
	return nil
}

// count matches a number of units. It rejects three decimal places, which could be a group of thousands.
var count = regexp.MustCompile(`^'?(-?\d{1,15})(?:[.,](?:\d{1,2}|\d{4,}))?$`)

// readCount returns the whole units in field f of the current row, and false if the cell is empty or invalid. Oversold
// stock, which shop systems export as negative, is 0.
func (r *reader) readCount(f field) (int64, bool) {
	if r.cell(f) == "" {
		return 0, false
	}
	if m := count.FindStringSubmatch(r.cell(f)); m != nil {
		n, err := strconv.ParseInt(m[1], 10, 64)
		signAllowed := n >= 0 || f == stock
		if err == nil && signAllowed {
			return max(n, 0), true
		}
	}
	r.fault(f, "this is not a number of units; enter one such as 1200, or leave the cell empty for no limit")
	return 0, false
}

// saysYes reports whether field f of the current row is explicitly true.
func (r *reader) saysYes(f field) bool {
	yes, ok := r.readFlag(f)
	return ok && yes
}

// saysNo reports whether field f of the current row is explicitly false.
func (r *reader) saysNo(f field) bool {
	yes, ok := r.readFlag(f)
	return ok && !yes
}

// readFlag returns the truth value in field f of the current row, if it has one. It warns about an unknown value.
func (r *reader) readFlag(f field) (yes, ok bool) {
	yes, ok = flagOf(r.cells[f])
	if !ok && fold(r.cells[f]) != "" {
		r.warn(f, "unknown value, so it is ignored; use yes or no, or rename the column")
	}
	return yes, ok
}

func flagOf(cell string) (yes, ok bool) {
	switch word := fold(plainNumber(cell)); word {
	case "instock", "available", "limitedavailability", "preorder", "backorder", "onbackorder", // availability
		"continue", "notify", "2": // backorders in Shopify, WooCommerce and Magento
		return true, true
	case "outofstock", "soldout", "unavailable", "discontinued", "deny":
		return false, true
	default:
		return truth(word)
	}
}
