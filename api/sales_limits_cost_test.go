package api

import (
	"fmt"
	"testing"

	"cartd/cart"
	"cartd/cart/rules"
)

// limitedCatalog returns a catalog of the given number of limited products.
func limitedCatalog(products int) *rules.Catalogue {
	quantities := make(map[string]rules.QuantityRule)
	for i := range products {
		quantities[fmt.Sprintf("P%07d", i)] = rules.QuantityRule{SalesLimit: new(int64(5))}
	}
	return catalogOf(quantities)
}

func openLimitedShop(tb testing.TB) *pricedShop {
	m := new(pricedShop)
	m.fullShop = openFullShop(tb, func(_ *Options, o *cart.Options) { o.Catalogue = m.catalog.Load })
	return m
}

func TestPageOfLimitsDoesNotCollectAllProducts(t *testing.T) {
	m := openLimitedShop(t)
	s := &Server{service: m.service}
	allocations := func(products int) float64 {
		m.catalog.Store(limitedCatalog(products))
		return testing.AllocsPerRun(20, func() { s.limitedSKUs("P0000003", 10) })
	}
	if few, many := allocations(20), allocations(5000); many > few {
		t.Errorf("a page takes %v allocations with 5,000 products, and %v with 20", many, few)
	}
}
