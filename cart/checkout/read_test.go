package checkout_test

import (
	"testing"

	"cartd/cart/checkout"
)

func TestBlockedCheckoutReportsSoldBy(t *testing.T) {
	r := newShop(t).eu
	h := r.guest(add("A", 1))
	opening := r.look(h)
	opening.Key = "first tab"
	first := must(r.Open(r.ctx, opening)).ID
	equal(t, "sold by, before the sale", must(r.Get(r.ctx, first, h.access)).SoldBy, checkout.ID{})

	second := must(r.complete(r.open(r.do(h, add("B", 1))))).ID
	equal(t, "sold by", must(r.Get(r.ctx, first, h.access)).SoldBy, second)
	equal(t, "sold by, of the sale itself", must(r.Get(r.ctx, second, h.access)).SoldBy, checkout.ID{})
	equal(t, "sold by, in a replay", must(r.Open(r.ctx, opening)).SoldBy, second)
	open, _, err := r.List(r.ctx, checkout.Query{State: checkout.Open})
	equal(t, "sold by, in a list", must(open, err)[0].SoldBy, second)
}
