package cart

import "cartd/cart/rules"

// OfferTerms is what the catalog now says about a line of an open checkout. It is zero if the line's listing is not known.
type OfferTerms struct {
	Withdrawn  bool // the product was removed or unpublished, or is sold out in the products file
	Limited    bool
	SalesLimit int64 // valid if Limited

	SharedSpelling string // see [rules.Listing.SharedSpelling]
}

// TermsOf looks up a line of an offer. Only a line whose price came from the catalog can be withdrawn, and none with
// [Options.KeepPrices]. Like [Prices.Check], it notes a missing or stale item for [Prices.Fetch]. A stale listing does not
// count, because it may predate a restock.
func (p Prices) TermsOf(currency string, line *rules.OfferLine, catalogPriced bool) OfferTerms {
	catalogs := p.catalogs
	limitOnly := !catalogPriced || catalogs.KeepPrices
	if limitOnly && p.live != nil {
		catalogs.Live = limitLookups{p.live}
	}

	supply := catalogs.SupplyOf(currency, line)
	// An endpoint may report no stock because it has reserved the last units for this very checkout.
	soldOut := supply.Status == rules.SupplySoldOut && supply.FromFile
	gone := supply.Status == rules.SupplyNotForSale || soldOut
	return OfferTerms{
		Withdrawn:      !limitOnly && gone,
		Limited:        supply.Limited,
		SalesLimit:     supply.SalesLimit,
		SharedSpelling: supply.SharedSpelling,
	}
}
