package catalog

import "cartd/cart/rules"

// offer is a product's entry in the catalog for one currency.
type offer struct {
	sku, title, image string
	regular           rules.Money
	sale              *rules.Sale
	quantities        rules.QuantityRule
}

type offerKey struct{ sku, currency string }

// sharedSKU describes the rows that have the same SKU and currency. They become one product if their prices agree.
type sharedSKU struct {
	first *offer // nil during the pass that finds the second row
	where string // the position of first
	stock *int64 // the highest limit of the later rows; nil if one has none
}

// mergeShared reports whether o must be added to the catalog, which holds for the first row of each SKU and currency. If
// later rows share them, it makes o stand for all of these rows.
func (r *reader) mergeShared(o *offer, it *item) bool {
	earlier, _ := r.catalog.Find(o.sku, o.regular.Currency, r.Now)
	if r.MinorUnits { // two spellings of a SKU keep separate prices
		if earlier != nil {
			r.warn(sku, "the SKU already has a price in %s (%s); remove one of the rows, or give each its own SKU",
				o.regular.Currency, FormatMoney(*earlier.UnitPrice))
		}
		return true
	}
	key := offerKey{o.sku, o.regular.Currency}
	s := r.shared[key]
	switch {
	case earlier == nil:
		if s != nil {
			o.title, o.quantities.Max = it.title, higherLimit(o.quantities.Max, s.stock)
			s.first, s.where = new(*o), Message{Row: r.row, Line: r.line}.place()
		}
		return true
	case s == nil:
		r.shared[key], r.revised = &sharedSKU{stock: o.quantities.Max}, true
	case s.first == nil:
		s.stock = higherLimit(s.stock, o.quantities.Max)
	case s.first.regular != o.regular || !sameSale(s.first.sale, o.sale):
		r.fault(sku, "the SKU already has another price or sale in %s, in %s (%s); give both the same, or each its own SKU",
			key.currency, s.where, FormatMoney(*earlier.UnitPrice))
	case it.options == nil || it.title != s.first.title:
		r.tally(sku, "an earlier row has the same SKU and price, so both are sold as that row's product; give each product its own SKU")
	}
	return false
}

// higherLimit returns the looser of two limits, of which nil is none. It does not add them, because variants that share
// a SKU may also share their stock.
func higherLimit(a, b *int64) *int64 {
	if a == nil || b == nil {
		return nil
	}
	return new(max(*a, *b))
}

func sameSale(a, b *rules.Sale) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Amount == b.Amount && a.From.Equal(b.From) && a.Until.Equal(b.Until)
}
