package catalog

import (
	"regexp"
	"slices"
	"strconv"

	"cartd/cart/rules"
)

// hasStock reports whether any column can limit a quantity.
func (l *layout) hasStock() bool {
	return slices.ContainsFunc([]field{stock, available, minQuantity, maxQuantity, quantityStep, soldSingly}, l.has)
}

// readQuantities returns the quantity rule of the current row's item.
func (r *reader) readQuantities(it *item) (q rules.QuantityRule) {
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
	if !r.readFlag(available, true) {
		limit(0)
	}
	if it.soldSingly {
		limit(1)
	}
	// Magento writes 0 for no maximum.
	if n, ok := r.readCount(maxQuantity); ok && (n > 0 || fold(r.layout.headings[maxQuantity]) != "maxcartqty") {
		limit(n)
	}
	q.Min, _ = r.readCount(minQuantity)
	if r.readFlag(stepEnabled, true) {
		q.Step, _ = r.readCount(quantityStep)
	}
	return q
}

// readStock returns the units in stock according to the current row, or nil if they do not limit sales.
func (r *reader) readStock() *int64 {
	if !r.Stock {
		return nil
	}
	switch word := fold(r.cell(stock)); {
	case among(word, "parent no unlimited instock"): // the systems' words for no limit of its own
		return nil
	case r.layout.has(tracker) && (r.cell(tracker) == "" || fold(r.cell(tracker)) == "none"):
		return nil
	case !r.readFlag(managed, true) && !r.readFlag(managedByDefault, false), r.readFlag(backorders, false):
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
		if n, err := strconv.ParseInt(m[1], 10, 64); err == nil && (n >= 0 || f == stock) {
			return max(n, 0), true
		}
	}
	r.fault(f, "this is not a number of units; enter one such as 1200, or leave the cell empty for no limit")
	return 0, false
}

// readFlag returns the truth value in field f of the current row, or otherwise if the cell is empty or unknown.
func (r *reader) readFlag(f field, otherwise bool) bool {
	if yes, ok := flagOf(r.cells[f]); ok {
		return yes
	}
	if fold(r.cells[f]) != "" {
		r.warn(f, "unknown value, so it is ignored; use yes or no, or rename the column")
	}
	return otherwise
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
