package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// cacheUsage gives the node a cache of the ledger's counts. After stop, the ledger seems to hang.
func (m *fullShop) cacheUsage() (stop func()) {
	quotes := quote.New(quote.Options{Carts: m.service, TracksUsage: true})
	checkouts := checkout.New(checkout.Options{Carts: longTimeoutCarts{m.service}, Ledger: m.ledger, Quotes: quotes})
	m.shop = m.with(func(o *Options) { o.Quotes, o.Checkouts = quotes, checkouts })
	ctx, stop := context.WithCancel(m.t.Context())
	var running sync.WaitGroup
	running.Go(func() { quotes.TrackUsage(ctx, checkouts.ProductUsages) })
	m.t.Cleanup(running.Wait)
	return stop
}

func (s *shop) wantStatuses(query, want string) {
	s.t.Helper()
	var list client.AvailabilityList
	s.do("GET", availabilityRoute+"?"+query, "").want(200).decode(&list)
	var got []string
	for _, item := range list.Items {
		got = append(got, item.SKU+"="+string(item.Status))
	}
	if strings.Join(got, " ") != want {
		s.t.Errorf("%s: got %q, want %q", query, got, want)
	}
}

func catalogOf(products map[string]rules.QuantityRule) *rules.Catalogue {
	c := new(rules.Catalogue)
	for sku, rule := range products {
		must(0, c.PutProduct(sku, rules.Details{UnitPrice: &rules.Money{Amount: 100, Currency: "EUR"}}, nil, rule))
	}
	return c
}

func TestShoppersFollowALaunch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const warning, ofA = `"code":"sales_limit_exceeded","severity":"warning"`, "currency=EUR&sku=A"
		m, late := openPricedShop(t)
		quoteOf := func(c scene) response { return m.do("POST", c.path+"/quote", "", c.credentials...).want(200) }
		m.limit(2)
		stop := m.cacheUsage()
		m.wantStatuses(ofA, "A=available")
		greedy := m.cartScene()
		m.add(greedy, `{"sku":"A","options":{"size":"9"}}`, greedy.credentials...)
		quoteOf(greedy).wantOmits(warning)
		m.complete(m.guestScene(), "").want(200)
		quoteOf(greedy).wantContains(warning, `"available":1`)

		last := m.guestScene()
		m.pay(last).want(201)
		synctest.Sleep(time.Second)
		m.wantStatuses(ofA, "A=in_payment")
		quoteOf(last).wantOmits(warning)
		m.complete(last, "").want(200)
		m.wantStatuses(ofA, "A=sold_out")
		quoteOf(late).wantContains(warning, `"available":0`, `"total":`+eur(100))
		quoteOf(m.atOwnPrice("A", "USD")).wantContains(warning)
		m.open(late).want(409).wantOmits(warning)
		m.add(late, `{"sku":"A"}`, late.credentials...) // makes the conflict quote the cart again
		m.open(late).want(409).wantOmits(warning)

		m.limit(3)
		synctest.Sleep(reuseFor)
		m.wantStatuses(ofA, "A=available")
		stop()
		synctest.Sleep(3 * time.Second)
		m.wantStatuses(ofA, "A=unknown")
		quoteOf(greedy).wantOmits(warning)
		m.limit(2)
		quoteOf(greedy).wantContains(warning)
	})
}

func TestAvailabilityFollowsTheCatalog(t *testing.T) {
	m, _ := openPricedShop(t)
	m.catalog.Store(catalogOf(map[string]rules.QuantityRule{
		"A": {}, "GONE": {Max: new(int64(0)), SalesLimit: new(int64(5))}, "PACK": {Min: 4, Step: 3, Max: new(int64(5))},
	}))
	m.catalog.Load().LimitSales("DRAFT", 0)
	m.wantStatuses("sku=+A&sku=GONE&sku=PACK&sku=DRAFT&sku=%22a&currency=EUR",
		` A=available GONE=sold_out PACK=sold_out DRAFT=not_for_sale "a=not_for_sale`)
	m.wantStatuses("currency=USD&sku=A", "A=not_for_sale")

	catalog := new(uncachedCatalog)
	m, _ = openPricedShop(t, catalog.install)
	m.wantStatuses("currency=EUR&sku=B&sku=C", "B=available C=not_for_sale")
	catalog.down = true
	m.wantStatuses("currency=EUR&sku=B", "B=unknown")
}

func TestAvailabilityRequests(t *testing.T) {
	s := open(t)
	get := func(query string) response { return s.do("GET", availabilityRoute+"?"+query, "") }
	full := "currency=EUR" + strings.Repeat("&sku=A", maxSKUs)
	if got := get(full).want(200).header.Get("Cache-Control"); got != "public, max-age=1" {
		t.Errorf("got Cache-Control %q", got)
	}
	get(full+"&sku=B").wantContains("at most 100").wantProblem(422, "validation-failed", "/sku")
	for _, skus := range []string{"skus=A", "sku=", "sku=A%00size%009", "sku=%FF", "sku=" + strings.Repeat("A", rules.MaxSKU+1)} {
		get("currency=EUR&"+skus).wantProblem(422, "validation-failed", "/sku")
	}
	get("sku=A").wantProblem(422, "validation-failed", "/currency")
	for _, rest := range []string{"currency=USD", "sku=%"} {
		get("currency=EUR&sku=A&"+rest).wantProblem(400, "malformed-request", "")
	}
}

// BenchmarkAvailability compares the cached status of a limited product with a guest's read of a five-line cart, and
// measures the quote of that cart, which has no limited product.
func BenchmarkAvailability(b *testing.B) {
	catalog := catalogOf(map[string]rules.QuantityRule{"SHOE": {SalesLimit: new(int64(5))}, "A": {}, "B": {}, "C": {}, "D": {}, "E": {}})
	m := openFullShop(b, func(_ *Options, o *cart.Options) { o.Catalogue = func() *rules.Catalogue { return catalog } })
	m.cacheUsage()
	c := m.create(`{"currency":"EUR","line_items":[{"sku":"A"},{"sku":"B"},{"sku":"C"},{"sku":"D"},{"sku":"E"}]}`)
	handler := New(m.options)
	for _, request := range []struct{ name, method, path string }{
		{"read", "GET", c.path},
		{"one", "GET", availabilityRoute + "?currency=EUR&sku=SHOE"},
		{"five", "GET", availabilityRoute + "?currency=EUR&sku=SHOE&sku=A&sku=B&sku=C&sku=D"},
		{"quote", "POST", c.path + "/quote"},
	} {
		b.Run(request.name, func(b *testing.B) {
			r := httptest.NewRequest(request.method, request.path, nil)
			r.Header.Set("Cart-Token", c.token)
			m.send(r).want(200)
			b.ReportAllocs()
			for b.Loop() {
				handler.ServeHTTP(&discardWriter{http.Header{}}, r)
			}
		})
	}
}
