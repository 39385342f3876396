package quote

import (
	"context"
	"slices"

	"cartd/cart"
	"cartd/cart/hold"
	"cartd/cart/rules"
)

// Recheck is the result of comparing an open checkout with the current catalog.
type Recheck struct {
	Holds        []hold.Hold // the checkout's holds, with the limits that the catalog has lowered since
	Withdrawn    string      // the SKU of a line that is no longer for sale or is sold out, or empty
	NewlyLimited string      // the SKU of a line that has a sales limit but no hold, or empty
}

// Recheck compares the offer and the holds of an open checkout with the catalog, except for prices and quantities. catalogPriced
// has the sorted indexes of the lines to check for a withdrawal. Recheck does not modify holds.
//
// It asks the shop's catalog endpoint if a listing is not fresh. It also asks before it reports a product, because this node's
// cache may be older than the checkout. If the shop does not respond, only the fresh listings count.
func (s *Service) Recheck(ctx context.Context, offer *rules.Offer, holds []hold.Hold, catalogPriced []int) Recheck {
	prices := s.carts.Prices()
	result := recheck(prices, offer, holds, catalogPriced)
	reportsProduct := result.Withdrawn != "" || result.NewlyLimited != ""
	if !prices.Pending() && !reportsProduct {
		return result
	}

	ctx, cancel := s.shopContext(cart.ForCheckout(ctx))
	defer cancel()
	prices.Fetch(ctx)
	return recheck(prices, offer, holds, catalogPriced)
}

// recheck is [Service.Recheck] with the listings that are known so far.
func recheck(prices cart.Prices, offer *rules.Offer, holds []hold.Hold, catalogPriced []int) Recheck {
	result := Recheck{Holds: slices.Clone(holds)}
	for i := range offer.Lines {
		line := &offer.Lines[i]
		_, fromCatalog := slices.BinarySearch(catalogPriced, i)
		terms := prices.TermsOf(offer.Currency, line, fromCatalog)
		if terms.Withdrawn {
			result.Withdrawn = line.SKU
		}
		if !terms.Limited {
			continue
		}

		if !lowerLimit(result.Holds, line.SKU, terms.SalesLimit) {
			result.NewlyLimited = line.SKU
		}
		if terms.SharedSpelling != "" {
			lowerLimit(result.Holds, terms.SharedSpelling, terms.SalesLimit)
		}
	}
	return result
}

// lowerLimit applies a limit to the hold of a SKU, unless that has a lower one. It reports whether there is such a hold.
func lowerLimit(holds []hold.Hold, sku string, limit int64) bool {
	key := hold.HashOf(hold.SKUKey(sku))
	i := slices.IndexFunc(holds, func(h hold.Hold) bool { return h.Hash == key })
	if i >= 0 {
		holds[i].Limit = min(holds[i].Limit, limit)
	}
	return i >= 0
}
