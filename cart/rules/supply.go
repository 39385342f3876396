package rules

// Supply is what the catalog says about the availability of a SKU.
type Supply struct {
	Status     SupplyStatus // from a catalog, without regard to the sales limit
	Limited    bool
	SalesLimit int64 // valid if Limited
	Smallest   int64 // the lowest quantity in which it is sold

	FromFile       bool   // the products file is its catalog
	SharedSpelling string // see [Listing.SharedSpelling]
}

// SupplyStatus is the availability of a product, as the API spells it.
type SupplyStatus string

// The statuses of a product.
const (
	SupplyAvailable  SupplyStatus = "available"
	SupplyInPayment  SupplyStatus = "in_payment" // pending payments have the last units
	SupplySoldOut    SupplyStatus = "sold_out"
	SupplyNotForSale SupplyStatus = "not_for_sale"
	SupplyUnknown    SupplyStatus = "unknown" // the catalog or the ledger has not responded
)

// Supply returns the terms on which a valid SKU without options is sold in a currency.
func (c Catalogs) Supply(currency, sku string) Supply {
	p := c.product(currency, sku)
	switch p.source {
	case noCatalog:
		return Supply{Status: SupplyAvailable} // carts accept any SKU
	case unanswered:
		return Supply{Status: SupplyUnknown}
	}
	result := Supply{
		Status: SupplyAvailable, Limited: p.limited, SalesLimit: p.salesLimit, Smallest: p.smallest(),
		FromFile: p.source == fromFile, SharedSpelling: p.sharedSpelling,
	}
	switch {
	case !p.forSale:
		result.Status = SupplyNotForSale
	case p.soldOut():
		result.Status = SupplySoldOut
	}
	return result
}
