package rules

// SupplyOf is like [Catalogs.Supply] for a line of an offer, which may have options.
func (c Catalogs) SupplyOf(currency string, line *OfferLine) Supply {
	return c.Supply(currency, lineKey(line.SKU, line.Options))
}
