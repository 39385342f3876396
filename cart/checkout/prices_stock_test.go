package checkout_test

import (
	"context"
	"testing"

	"cartd/cart/internal/shoptest"
	"cartd/cart/rules"
)

func inStock(units int64) rules.Listing {
	return rules.Listing{ForSale: true, UnitPrice: 1000, Quantities: rules.QuantityRule{Max: &units}}
}

func TestOpeningAsksTheCatalogDespiteAFreshListing(t *testing.T) {
	m := newMugShop(t)
	h := m.guest(add("MUG", 1))
	q := m.expecting(h, 1011)
	m.catalog.Products["MUG"] = inStock(0)
	m.conflicts(q, "MUG=1@1000", "1011 quantity_unavailable")
	m.called("fetch MUG", "display MUG=1@1000")

	m.catalog.During = shoptest.Down
	m.conflicts(q, "MUG=1@1000", "1011 quantity_unavailable") // from the cache

	m.catalog.During = nil
	m.catalog.Products["MUG"] = inStock(1)
	equal(t, "back in stock", reason(m.Open(m.ctx, q)), "")
}

// A lookup fails if the shop's response is invalid for one item. The stock of the others still counts.
func TestOpeningUsesWhatAFailedLookupHasCached(t *testing.T) {
	m := newMugShop(t)
	h := m.guest(add("MUG", 1), add("TEA", 1))
	q := m.expecting(h, 1522)
	m.catalog.Products["MUG"] = inStock(0)
	m.catalog.During = func(ctx context.Context) error {
		m.catalog.During = nil
		must(m.catalog.Fetch(ctx, "EUR", []rules.Item{{SKU: "MUG"}}))
		return shoptest.ErrDown
	}
	m.conflicts(q, "MUG=1@1000 TEA=1@500", "1522 quantity_unavailable")
}
