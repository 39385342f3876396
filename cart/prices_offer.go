package cart

import "cartd/cart/rules"

// OfferTerms is what the catalog now says about a line of an open checkout. It is zero if the line's listing is not known.
type OfferTerms struct {
	Withdrawn  bool // the product was removed or unpublished; a lower stock does not count
	Limited    bool
	SalesLimit int64 // valid if Limited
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
	return OfferTerms{
		Withdrawn:  !limitOnly && supply.Status == rules.SupplyNotForSale,
		Limited:    supply.Limited,
		SalesLimit: supply.SalesLimit,
	}
}
