package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// uncachedCatalog is a catalog endpoint that sells one unit of A, and any number of B, for 100 each.
type uncachedCatalog struct{ down bool }

func (c *uncachedCatalog) install(_ *Options, o *cart.Options) { o.LiveCatalog = c }

func (*uncachedCatalog) Refresh(string, []rules.Item) {}

func (*uncachedCatalog) Cached(string, rules.Item) (rules.Listing, cart.Freshness) {
	return rules.Listing{}, cart.Missing
}

func (c *uncachedCatalog) Fetch(_ context.Context, _ string, items []rules.Item) (listings []rules.Listing, _ error) {
	if c.down {
		return nil, errors.New("the shop is down")
	}
	for _, item := range items {
		l := rules.Listing{ForSale: item.SKU == "A" || item.SKU == "B", UnitPrice: 100}
		if item.SKU == "A" {
			l.Quantities.SalesLimit = new(int64(1))
		}
		listings = append(listings, l)
	}
	return listings, nil
}

func (c *uncachedCatalog) StartLimits(ctx context.Context, currency string, items []rules.Item) func() []cart.LimitResult {
	results := make([]cart.LimitResult, len(items))
	listings, _ := c.Fetch(ctx, currency, items) // there are none if it fails
	for i := range listings {
		results[i].Listing = &listings[i]
	}
	return func() []cart.LimitResult { return results }
}

// atOwnPrice returns a guest cart with one unit that the back end has priced.
func (m *fullShop) atOwnPrice(sku, currency string) scene {
	c := scene{created: m.create(`{"currency":"` + currency + `"}`)}
	c.credentials = []string{"Cart-Token", c.token}
	item := `{"sku":"` + sku + `","unit_price":{"amount":50,"currency":"` + currency + `"}}`
	a := m.do("POST", c.path+lineItemsPath, item, m.storefront...).want(200)
	c.LineItems, c.seen = a.cart().LineItems, a.header.Get("Cart-Context")
	return c
}

func keepPrices(_ *Options, o *cart.Options) { o.KeepPrices = true }

func TestLimitNeedsNoPrice(t *testing.T) {
	m, _ := openPricedShop(t)
	m.limit(1)
	m.catalog.Load().LimitSales("DRAFT", 1)
	for sku, currency := range map[string]string{"A": "USD", "DRAFT": "EUR"} {
		m.complete(m.withCheckout(m.atOwnPrice(sku, currency)), "").want(200)
		m.open(m.atOwnPrice(sku, currency)).want(409).wantContains("hold_unavailable")
	}
}

func TestRemovedProductDoesNotEscapeItsLimit(t *testing.T) {
	for name, configure := range map[string][]func(*Options, *cart.Options){"default": nil, "keep prices": {keepPrices}} {
		t.Run(name, func(t *testing.T) {
			m, _ := openPricedShop(t, configure...)
			m.limit(1)
			m.complete(m.guestScene(), "").want(200)
			sell := func(sku, currency string) { m.complete(m.withCheckout(m.atOwnPrice(sku, currency)), "").want(200) }

			m.sell(map[string]int64{"B": 200})
			c := m.atOwnPrice("A", "EUR")
			m.open(c).want(409).wantContains("checkout-conflict", "no longer lists it", "hold_unavailable", c.LineItems[0].ID)
			if detail := m.wantObstacles(c, "hold_unavailable").Messages[0].Detail; !strings.Contains(detail, "sends a hold") {
				t.Errorf("the obstacle %q does not allow for a back end's own hold", detail)
			}

			sell("GIFT", "EUR")
			m.openWith(c, `{"holds":[{"key":"sku:A","quantity":1,"limit":2}]}`, m.storefront...).want(201)

			m.sell(map[string]int64{"A": 100}) // the shop has lifted the limit
			sell("A", "EUR")
			sell("A", "USD")
		})
	}
}

func TestKeepPricesKeepsLimits(t *testing.T) {
	m, first := openPricedShop(t, keepPrices)
	second := m.cartScene()
	c := new(rules.Catalogue)
	dearer := rules.Details{UnitPrice: &rules.Money{Amount: 900, Currency: "EUR"}}
	must(0, c.PutProduct("A", dearer, nil, rules.QuantityRule{Max: new(int64(0)), SalesLimit: new(int64(1))}))
	m.catalog.Store(c)
	wantSubtotal(t, m.complete(m.withCheckout(first), "").want(200).checkout().Subtotal, 100)
	m.open(second).want(409).wantContains("hold_unavailable")

	m, late := openPricedShop(t, keepPrices, new(uncachedCatalog).install)
	m.complete(m.guestScene(), "").want(200)
	m.open(late).want(409).wantContains("hold_unavailable")
}

// With KeepPrices, or for a product without a price, a shop may send its own hold.
func TestOwnHoldsStandInForALimit(t *testing.T) {
	const bundle, small, large = 0, 1, 2 // the lines, with 1 of B, and 2 and 3 of A
	const noLine, forCode = -1, -2
	type own struct{ quantity, line int }
	for name, test := range map[string]struct {
		holds []own
		want  int64
	}{
		"none":                      {nil, 5},
		"one for all":               {[]own{{5, noLine}}, 5},
		"one for each line":         {[]own{{2, small}, {3, large}}, 5},
		"two without lines":         {[]own{{2, noLine}, {3, noLine}}, 5},
		"one for all, with a line":  {[]own{{5, small}}, 5},
		"only one line":             {[]own{{2, small}}, 5},
		"the lines and a part":      {[]own{{6, noLine}}, 6},
		"the lines and a named one": {[]own{{5, noLine}, {6, bundle}}, 11},
		"a named part":              {[]own{{6, bundle}}, 11},
		"too few for the lines":     {[]own{{4, noLine}}, 9},
		"a gift for a code":         {[]own{{5, forCode}}, 10},
	} {
		for _, mode := range []string{"keep prices", "other currency", "draft", "listed"} {
			t.Run(name+"/"+mode, func(t *testing.T) {
				m, _ := openPricedShop(t, func(_ *Options, o *cart.Options) { o.KeepPrices = mode == "keep prices" })
				m.limit(20)
				currency := "EUR"
				switch mode {
				case "other currency":
					currency = "USD"
				case "draft":
					drafts := new(rules.Catalogue)
					drafts.LimitSales("A", 20)
					m.catalog.Store(drafts)
				}
				c := m.atOwnPrice("B", currency)
				for _, quantity := range []int{2, 3} {
					const item = `{"sku":"A","quantity":%d,"options":{"size":"%[1]d"},"unit_price":{"amount":50,"currency":%q}}`
					a := m.do("POST", c.path+lineItemsPath, fmt.Sprintf(item, quantity, currency), m.storefront...).want(200)
					c.LineItems, c.seen = a.cart().LineItems, a.header.Get("Cart-Context")
				}
				slices.SortFunc(c.LineItems, func(a, b client.LineItem) int { return cmp.Compare(a.Quantity, b.Quantity) })

				var holds []string
				summed := int64(5)
				for _, h := range test.holds {
					subject := ""
					if h.line == forCode {
						subject = `,"discount_code":"GIFT"`
					} else if h.line != noLine {
						subject = fmt.Sprintf(`,"line_item_id":%q`, c.LineItems[h.line].ID)
					}
					holds = append(holds, fmt.Sprintf(`{"key":"sku:A","quantity":%d,"limit":30%s}`, h.quantity, subject))
					summed += int64(h.quantity)
				}
				want := test.want
				if mode == "listed" {
					want = summed
				}
				opened := m.openWith(c, `{"holds":[`+strings.Join(holds, ",")+`]}`, m.storefront...).want(201)
				opened.wantContains(`"key":"sku:A"`, `"limit":20`)
				if got := opened.checkout().Holds[0].Quantity; got != want {
					t.Errorf("got %d units, want %d", got, want)
				}
			})
		}
	}
}

func TestCountedSKUWaitsForTheCatalog(t *testing.T) {
	catalog := new(uncachedCatalog)
	m, first := openPricedShop(t, catalog.install)
	m.complete(m.withCheckout(first), "").want(200)
	catalog.down = true
	counted := m.atOwnPrice("A", "EUR")
	m.open(counted).wantProblem(503, "pricing-unavailable", "")
	m.openWith(counted, `{"holds":[{"key":"sku:A","quantity":1,"limit":2}]}`, m.storefront...).want(201)
	m.open(m.atOwnPrice("B", "EUR")).want(201)
}

// lapsedCatalog is an uncachedCatalog that remembers a limit of 2 for A while it is down.
type lapsedCatalog struct{ uncachedCatalog }

func (c *lapsedCatalog) install(_ *Options, o *cart.Options) { o.LiveCatalog = c }

func (c *lapsedCatalog) Cached(_ string, item rules.Item) (rules.Listing, cart.Freshness) {
	if !c.down || item.SKU != "A" {
		return rules.Listing{}, cart.Missing
	}
	return rules.Listing{ForSale: true, UnitPrice: 100, Quantities: rules.QuantityRule{SalesLimit: new(int64(2))}}, cart.Stale
}

func TestOwnHoldSellsDuringCatalogOutage(t *testing.T) {
	for name, test := range map[string]struct{ ownLimit, wantSold int64 }{
		"the last known limit is lower": {5, 2},
		"the shop's limit is lower":     {1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			catalog := new(lapsedCatalog)
			m, _ := openPricedShop(t, keepPrices, catalog.install)
			catalog.down = true
			m.respondWith(quote.Response{Holds: []hold.Hold{{Key: "sku:A", Quantity: 1, Limit: test.ownLimit}}})
			for range test.wantSold {
				c := m.atOwnPrice("A", "EUR")
				m.wantObstacles(c)
				sale := m.openWith(c, "", m.storefront...).want(201).header.Get("Location")
				m.do("POST", sale+"/complete", "", m.storefront...).want(200)
			}
			m.wantUsage("sku:A", test.wantSold, 0)
			late := m.atOwnPrice("A", "EUR")
			m.openWith(late, "", m.storefront...).want(409).wantContains("hold_unavailable").wantOmits("pricing_unavailable")
			m.wantObstacles(late, "hold_unavailable")
		})
	}
}

func TestLimitedLineWithoutOwnHoldWaitsForTheCatalog(t *testing.T) {
	for name, test := range map[string]struct {
		keepPrices bool
		hold       hold.Hold
	}{
		"another key":         {true, hold.Hold{Key: "slot:1", Quantity: 1, Limit: 5}},
		"too few units":       {true, hold.Hold{Key: "sku:A", Limit: 5}},
		"without keep prices": {false, hold.Hold{Key: "sku:A", Quantity: 1, Limit: 5}},
	} {
		t.Run(name, func(t *testing.T) {
			catalog := new(lapsedCatalog)
			m, _ := openPricedShop(t, catalog.install, func(_ *Options, o *cart.Options) { o.KeepPrices = test.keepPrices })
			catalog.down = true
			m.respondWith(quote.Response{Holds: []hold.Hold{test.hold}})
			c := m.atOwnPrice("A", "EUR")
			m.openWith(c, "", m.storefront...).wantProblem(503, "pricing-unavailable", "")
			m.wantObstacles(c, "pricing_unavailable")
			m.openWith(m.atOwnPrice("B", "EUR"), "", m.storefront...).want(201)
		})
	}
}

func TestListSalesLimits(t *testing.T) {
	m, _ := openPricedShop(t)
	list := func(query string) response { return m.do("GET", limitsRoute+query, "", m.support...) }
	m.limit(9)
	m.catalog.Load().LimitSales("DRAFT", 2)
	m.complete(m.guestScene(), "").want(200)
	m.pay(m.guestScene()).want(201)
	m.pay(m.guestScene()).want(201)

	var page client.SalesLimitList
	list("?limit=1").want(200).wantContains(`[{"left":6,"limit":9,"pending":2,"sku":"A","sold":1}]`).decode(&page)
	list("?limit=1&cursor="+*page.NextCursor).wantContains(`[{"left":2,"limit":2,"pending":0,"sku":"DRAFT","sold":0}]`, `"next_cursor":null`)
	m.limit(2)
	list("?sku=NONE&sku=A").wantContains(`[{"left":null,"limit":null,"pending":0,"sku":"NONE"`, `"left":0,"limit":2`)
	list("?cursor=*").want(400)
	list("?"+strings.Repeat("sku=A&", maxSKUs+1)).wantProblem(422, "validation-failed", "/sku")

	catalog := new(uncachedCatalog)
	m, _ = openPricedShop(t, catalog.install)
	list("").wantContains(`"catalog_endpoint":true,"items":[]`)
	list("?sku=A").wantProblem(422, "validation-failed", "/currency")
	list("?sku=A&currency=EUR").wantContains(`"left":1,"limit":1`)
	catalog.down = true
	list("?sku=A&currency=EUR").wantProblem(503, "pricing-unavailable", "")
}

// loweredCatalog has a cached limit of 0 for every item, unless freshness is Missing.
type loweredCatalog struct {
	uncachedCatalog
	freshness cart.Freshness
}

func (c *loweredCatalog) Cached(string, rules.Item) (rules.Listing, cart.Freshness) {
	return rules.Listing{ForSale: true, UnitPrice: 100, Quantities: rules.QuantityRule{SalesLimit: new(int64(0))}}, c.freshness
}

func TestPaymentObeysOnlyAFreshCachedLimit(t *testing.T) {
	for freshness, want := range map[cart.Freshness]int{cart.Fresh: 409, cart.Stale: 201, cart.Missing: 201} {
		catalog := &loweredCatalog{freshness: cart.Missing}
		m, c := openPricedShop(t, func(_ *Options, o *cart.Options) { o.LiveCatalog = catalog })
		c = m.withCheckout(c)
		catalog.freshness, catalog.down = freshness, true
		m.pay(c).want(want)
	}
}
