package checkout_test

import (
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/internal/shoptest"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// The catalog is not needed for the price of a line that a back end has priced, but it is for a sales limit.
func TestBackEndsLineWhileTheCatalogIsDown(t *testing.T) {
	m := newMugShop(t)
	m.catalog.Products["MUG"] = rules.Listing{ForSale: true, UnitPrice: 1000, Quantities: rules.QuantityRule{SalesLimit: new(int64(5))}}
	gift := func(sku string) checkout.OpenRequest {
		h := m.guest(add(sku, 1)) // caches the listing
		h.access = cart.Access{Trusted: true}
		return m.look(m.do(h, rules.Describe{Line: rules.LineRef{SKU: sku}, Details: rules.Details{UnitPrice: euros(0)}}))
	}
	limited, unlimited := gift("MUG"), gift("TEA")
	m.w.skip(time.Hour)
	m.catalog.During = shoptest.Down
	equal(t, "a limited product", reason(m.Open(m.ctx, limited)), quote.Unavailable)
	equal(t, "another product", reason(m.Open(m.ctx, unlimited)), "")
}
