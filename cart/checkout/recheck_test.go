package checkout_test

import (
	"testing"

	"cartd/cart/checkout"
	"cartd/cart/hold"
	"cartd/cart/internal/shoptest"
	"cartd/cart/rules"
)

// fileOf returns a products file that sells the SKUs at 1.00.
func fileOf(skus ...string) *rules.Catalogue {
	c := new(rules.Catalogue)
	for _, sku := range skus {
		must(0, c.Put(sku, rules.Details{UnitPrice: euros(100)}))
	}
	return c
}

// limitedA returns a products file that sells A within a sales limit.
func limitedA(limit int64) *rules.Catalogue {
	c := fileOf("A")
	c.LimitSales("A", limit)
	return c
}

func TestNewSalesLimitReachesOpenCheckouts(t *testing.T) {
	r, _ := newRegionOnSQLite(t)
	h := r.guest(add("A", 1))
	unpaid, pending, late := r.open(h), r.open(r.guest(add("A", 1))), r.open(r.guest(add("A", 1)))
	must(r.pay(pending))
	must(r.pay(late))
	must(r.FailPayment(r.ctx, late, backEnd, 1))

	r.w.catalog = limitedA(1)
	equal(t, "a first attempt", reason(r.pay(unpaid)), checkout.Closed)
	equal(t, "a second attempt", reason(r.pay(late)), checkout.Closed)
	equal(t, "a completion without an attempt", reason(r.complete(unpaid)), checkout.Closed)

	equal(t, "repeating the start of a payment", must(r.pay(pending)).Attempt, 1)
	equal(t, "completing a pending attempt", reason(r.complete(pending)), "")
	equal(t, "completing with an attempt that has ended", reason(r.Complete(r.ctx, late, backEnd, "", 1)), "")

	equal(t, "paying for a new checkout of the cart", reason(r.pay(r.open(h))), "")
	equal(t, "usage", must(r.HoldUsage(r.ctx, "sku:A")), hold.Usage{Pending: 1})
}

func TestLoweredSalesLimitReachesACompletionWithoutAttempt(t *testing.T) {
	r, _ := newRegionOnSQLite(t)
	r.w.catalog = limitedA(5)
	open := func() checkout.ID { return r.open(r.guest(add("A", 1))) }
	pending, fitting, excess := open(), open(), open()
	must(r.pay(pending))

	r.w.catalog = limitedA(2)
	equal(t, "within the limit", reason(r.complete(fitting)), "")
	equal(t, "beyond the limit", reason(r.complete(excess)), hold.Unavailable)

	r.w.catalog = limitedA(0)
	equal(t, "with a pending attempt", reason(r.complete(pending)), "")
	equal(t, "a repeat", reason(r.complete(fitting)), "")
}

func TestWithdrawalStopsOnlyNewAttempts(t *testing.T) {
	r, _ := newRegionOnSQLite(t)
	open := func() checkout.ID { return r.open(r.guest(add("B", 1), add("A", 1))) }
	refused, withoutAttempt, pending := open(), open(), open()
	must(r.pay(pending))
	other := r.open(r.guest(add("B", 1)))
	ownPrice := r.guest(add("A", 1), add("B", 1))
	ownPrice.access = backEnd
	r.do(ownPrice, rules.Describe{Line: rules.LineRef{SKU: "A"}, Details: rules.Details{UnitPrice: euros(50)}})
	pricedByBackEnd := r.open(ownPrice)

	r.w.catalog = fileOf("B")
	equal(t, "a new attempt", reason(r.pay(refused)), checkout.Closed)
	equal(t, "a completion without an attempt", reason(r.complete(withoutAttempt)), "")
	equal(t, "a pending attempt", reason(r.Complete(r.ctx, pending, backEnd, "", 1)), "")
	equal(t, "another product", reason(r.pay(other)), "")
	equal(t, "a line that a back end priced", reason(r.pay(pricedByBackEnd)), "")

	r.w.catalog = pricedAB
	equal(t, "after the product has returned", reason(r.pay(refused)), "")
}

func TestNoStockInTheFileStopsOnlyNewAttempts(t *testing.T) {
	withStock := func(units int64) *rules.Catalogue {
		c := new(rules.Catalogue)
		must(0, c.PutProduct("A", rules.Details{UnitPrice: euros(100)}, nil, rules.QuantityRule{Max: &units}))
		return c
	}
	r, _ := newRegionOnSQLite(t)
	r.w.catalog = withStock(2)
	open := func() checkout.ID { return r.open(r.guest(add("A", 2))) }
	refused, withoutAttempt, pending, failed := open(), open(), open(), open()
	must(r.pay(failed))
	must(r.FailPayment(r.ctx, failed, backEnd, 1))

	r.w.catalog = withStock(1)
	equal(t, "an attempt with a lower stock", reason(r.pay(pending)), "")

	r.w.catalog = withStock(0)
	equal(t, "a new attempt", reason(r.pay(refused)), checkout.Closed)
	equal(t, "repeating the start of a payment", must(r.pay(pending)).Attempt, 1)
	equal(t, "a pending attempt", reason(r.Complete(r.ctx, pending, backEnd, "", 1)), "")
	equal(t, "an attempt that has ended", reason(r.Complete(r.ctx, failed, backEnd, "", 1)), "")
	equal(t, "a completion without an attempt", reason(r.complete(withoutAttempt)), "")

	r.w.catalog = withStock(2)
	equal(t, "after a restock", reason(r.pay(refused)), "")
}

// A shop may withdraw a product as soon as it is sold. The buyer's other tab must still find the order.
func TestRefusalNamesACompetingSale(t *testing.T) {
	r, _ := newRegionOnSQLite(t)
	h := r.guest(add("A", 1))
	first := r.open(h)
	sold := must(r.complete(r.open(r.do(h, add("B", 1))))).ID

	r.w.catalog = fileOf("B")
	equal(t, "sold by", conflict(r.pay(first)).SoldBy, sold)
}

func TestKeepPricesIgnoresAWithdrawal(t *testing.T) {
	w := newShop(t)
	w.catalog = pricedAB
	w.eu.restart(func() { w.eu.keepPrices = true })
	withdrawn, limited := w.eu.open(w.eu.guest(add("B", 1))), w.eu.open(w.eu.guest(add("A", 1)))

	w.catalog = limitedA(1)
	equal(t, "a withdrawn product", reason(w.eu.pay(withdrawn)), "")
	equal(t, "a product with a new limit", reason(w.eu.pay(limited)), checkout.Closed)
}

func TestAttemptAsksTheCatalogEndpoint(t *testing.T) {
	limited := shoptest.At(1000)
	limited.Quantities.SalesLimit = new(int64(5))
	for name, c := range map[string]struct {
		listing rules.Listing
		down    bool
		want    rules.Reason
	}{
		"withdrawn":       {want: checkout.Closed},
		"newly limited":   {listing: limited, want: checkout.Closed},
		"sold out":        {listing: inStock(0)},
		"more expensive":  {listing: shoptest.At(2000)},
		"catalog is down": {down: true},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMugShop(t)
			id := must(m.Open(m.ctx, m.expecting(m.guest(add("MUG", 1)), 1011))).ID
			m.catalog.Products["MUG"] = c.listing
			if c.down {
				m.catalog.During = shoptest.Down
			}
			m.w.skip(shoptest.TTL)

			equal(t, "starting a payment", reason(m.pay(id)), c.want)
			equal(t, "the total", frozenTotal(must(m.Get(m.ctx, id, backEnd))), "1011")
		})
	}
}

func TestAttemptTrustsAFreshListingUnlessItObjects(t *testing.T) {
	m := newMugShop(t)
	open := func() checkout.ID { return must(m.Open(m.ctx, m.expecting(m.guest(add("MUG", 1)), 1011))).ID }
	first, second := open(), open()
	m.catalog.Calls()
	must(m.pay(first))
	equal(t, "lookups with a fresh listing", m.catalog.Calls(), "")

	// This node has cached the product's absence, as before a launch.
	delete(m.catalog.Products, "MUG")
	must(m.catalog.Fetch(m.ctx, "EUR", []rules.Item{{SKU: "MUG"}}))
	m.catalog.Products["MUG"] = shoptest.At(1000)
	equal(t, "paying for a product that is on sale", reason(m.pay(second)), "")
}
