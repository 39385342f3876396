package api

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/rules"
)

// pricedShop is a fullShop with a catalog that a test can replace.
type pricedShop struct {
	*fullShop
	catalog atomic.Pointer[rules.Catalogue]
}

// openPricedShop returns a shop that sells A for 100 and B for 200, and a guest cart with one unit of A.
func openPricedShop(t *testing.T, configure ...func(*Options, *cart.Options)) (*pricedShop, scene) {
	m := new(pricedShop)
	m.fullShop = openFullShop(t, append(configure, func(_ *Options, o *cart.Options) { o.Catalogue = m.catalog.Load })...)
	m.sell(map[string]int64{"A": 100, "B": 200})
	return m, m.cartScene()
}

func (m *pricedShop) sell(prices map[string]int64) {
	c := new(rules.Catalogue)
	for sku, amount := range prices {
		if err := c.Put(sku, rules.Details{UnitPrice: &rules.Money{Amount: amount, Currency: "EUR"}}); err != nil {
			m.t.Fatal(err)
		}
	}
	m.catalog.Store(c)
}

func (m *pricedShop) open(c scene, headers ...string) response {
	return m.send(c.request("POST "+openRoute, slices.Concat(c.credentials, headers)...))
}

// conflict opens a checkout that must be rejected, and continues from the context of the response.
func (m *pricedShop) conflict(c *scene, headers ...string) client.Problem {
	m.t.Helper()
	a := m.open(*c, headers...)
	if a.status != 409 {
		m.t.Fatalf("status %d, want 409: %s", a.status, a.body)
	}
	a.wantProblem(409, "checkout-conflict", "")
	c.seen = a.header.Get("Cart-Context")
	return a.problem()
}

func (m *pricedShop) add(c scene, item string, headers ...string) (context string) {
	return m.do("POST", c.path+lineItemsPath, item, headers...).want(200).header.Get("Cart-Context")
}

func wantSubtotal(t *testing.T, got client.Money, want int64) {
	t.Helper()
	if got.Amount != want {
		t.Errorf("the subtotal is %d, want %d", got.Amount, want)
	}
}

func TestOpeningReprices(t *testing.T) {
	for _, price := range []int64{150, 50} {
		m, c := openPricedShop(t)
		before := m.do("GET", c.path, "", c.credentials...).cart()
		m.advance(24 * time.Hour)
		m.sell(map[string]int64{"A": price})
		repriced := m.conflict(&c, "Idempotency-Key", "k").Cart
		wantSubtotal(t, repriced.Subtotal, price)
		if !repriced.UpdatedAt.Equal(before.UpdatedAt) || !repriced.ExpiresAt.Equal(before.ExpiresAt) {
			t.Errorf("repricing changed the cart's times: %+v, before %+v", repriced, before)
		}
		wantSubtotal(t, m.do("GET", c.path, "", c.credentials...).cart().Subtotal, price)
		wantSubtotal(t, m.open(c, "Idempotency-Key", "k").want(201).checkout().Subtotal, price)
	}
}

func TestOpeningChecksOnlyTheOffer(t *testing.T) {
	for _, prices := range []map[string]int64{{"A": 100, "B": 250}, {"A": 100}} {
		m, c := openPricedShop(t)
		m.add(c, `{"sku":"B"}`, c.credentials...)
		etag := m.do("GET", c.path, "", c.credentials...).header.Get("ETag")
		m.sell(prices)
		wantSubtotal(t, m.open(c).want(201).checkout().Subtotal, 100)
		m.do("GET", c.path, "", append(c.credentials, "If-None-Match", etag)...).want(304)
	}
}

// Any conflict reprices the whole cart, so that the second attempt succeeds.
func TestSecondOpeningSucceeds(t *testing.T) {
	m, c := openPricedShop(t)
	m.add(c, `{"sku":"B"}`, c.credentials...)
	m.sell(map[string]int64{"A": 110, "B": 220})
	m.conflict(&c)
	wantSubtotal(t, m.open(c).want(201).checkout().Subtotal, 330)

	m.do("DELETE", c.path+lineItemsPath+"/"+c.LineItems[0].ID, "", c.credentials...).want(200)
	m.sell(map[string]int64{"B": 230})
	m.conflict(&c)
	wantSubtotal(t, m.open(c).want(201).checkout().Subtotal, 230)
}

func TestOpeningWithAWithdrawnProduct(t *testing.T) {
	m, c := openPricedShop(t)
	c.seen = m.add(c, `{"sku":"B"}`, c.credentials...)
	m.sell(map[string]int64{"B": 220})
	line := c.LineItems[0].ID
	for range 2 {
		p := m.conflict(&c)
		if !slices.Equal(p.NotForSale, []string{line}) || !strings.Contains(p.Detail, `"A"`) {
			t.Errorf("the problem does not name the line: %+v", p)
		}
		wantSubtotal(t, p.Cart.Subtotal, 320)
	}
	c.seen = m.do("DELETE", c.path+lineItemsPath+"/"+line, "", c.credentials...).want(200).header.Get("Cart-Context")
	wantSubtotal(t, m.open(c).want(201).checkout().Subtotal, 220)
}

func TestOpeningLeavesBackEndPrices(t *testing.T) {
	m, c := openPricedShop(t)
	m.add(c, `{"sku":"B","unit_price":{"amount":20,"currency":"EUR"}}`, m.storefront...)
	m.add(c, `{"sku":"SHIPPING","unit_price":{"amount":3,"currency":"EUR"}}`, m.storefront...)
	c.seen = m.add(c, `{"sku":"UNLISTED"}`, m.storefront...)
	m.sell(map[string]int64{"A": 100, "B": 250})
	wantSubtotal(t, m.open(c).want(201).checkout().Subtotal, 123)
}

func TestRepricingDuringPayment(t *testing.T) {
	m, c := openPricedShop(t)
	paying := c
	paying.checkout = m.open(c, "Idempotency-Key", "k").want(201).checkout().ID
	m.sell(map[string]int64{"A": 150})

	wantSubtotal(t, m.open(paying, "Idempotency-Key", "k").want(201).checkout().Subtotal, 100)
	wantSubtotal(t, m.do("GET", c.path, "", c.credentials...).cart().Subtotal, 100)
	wantSubtotal(t, m.conflict(&c).Cart.Subtotal, 150)
	wantSubtotal(t, m.open(paying, "Idempotency-Key", "k").want(201).checkout().Subtotal, 100)

	wantSubtotal(t, m.send(paying.request("POST "+completeRoute, m.storefront...)).want(200).checkout().Subtotal, 100)
	m.do("GET", c.path, "", c.credentials...).wantUnits(0)
}

func TestOpeningRepricesACustomersCart(t *testing.T) {
	m, _ := openPricedShop(t)
	c := m.customerScene()
	m.sell(map[string]int64{"A": 150})
	m.conflict(&c)
	wantSubtotal(t, m.open(c).want(201).checkout().Subtotal, 150)
}

func TestKeepPrices(t *testing.T) {
	m, c := openPricedShop(t, func(_ *Options, o *cart.Options) { o.KeepPrices = true })
	c.seen = m.add(c, `{"sku":"B"}`, c.credentials...)
	m.sell(map[string]int64{"A": 150})
	wantSubtotal(t, m.open(c).want(201).checkout().Subtotal, 300)

	m.do("PATCH", c.path+lineItemsPath+"/"+c.LineItems[0].ID, `{"quantity":2}`, c.credentials...).want(200)
	wantSubtotal(t, m.conflict(&c).Cart.Subtotal, 400)
}
