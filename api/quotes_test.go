package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-chi/chi/v5"

	"cartd/cart"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// quoteFunc adapts a function to quote.Shop.
type quoteFunc func(*rules.View) (quote.Response, error)

func (f quoteFunc) Quote(_ context.Context, _ quote.Purpose, v *rules.View) (quote.Response, error) {
	return f(v)
}

func (f quoteFunc) Sample(_ context.Context, v *rules.View) (quote.Response, error) { return f(v) }

// quoteWith gives m a quote endpoint.
func (m *fullShop) quoteWith(f quoteFunc) {
	m.shop = m.with(func(o *Options) {
		o.Quotes = quote.New(quote.Options{Carts: m.service, Shop: f, Timeout: time.Minute})
	}).withLedger(m.ledger)
}

// everything is a live catalog that has cached a price of 100 for every item.
type everything struct{ uncachedCatalog }

func (*everything) Cached(string, rules.Item) (rules.Listing, cart.Freshness) {
	return rules.Listing{ForSale: true, UnitPrice: 100}, cart.Fresh
}

func withLiveCatalog(_ *Options, o *cart.Options) { o.LiveCatalog = new(everything) }

// springSale takes 10 off the first line and adds 50 for shipping.
func springSale(v *rules.View) (quote.Response, error) {
	return quote.Response{
		Adjustments: []quote.Adjustment{
			{Type: quote.Discount, Label: `<b>"Spring"</b>`, Amount: -10, DiscountCode: "SPRING", Line: v.Lines[0].ID},
			{Type: quote.Shipping, Label: "Standard", Amount: 50},
			{Type: quote.Tax, Label: "VAT", Amount: 19, Included: true},
		},
		ShippingOptions: []quote.ShippingOption{{ID: "standard", Label: "Standard", Amount: 50}},
		Messages:        []quote.Message{{Code: "expired", Severity: quote.Info, DiscountCode: "WINTER", Detail: "Too late."}},
		PrivateMetadata: []rules.Pair{{Name: "tax", Value: "taxcalc_1"}},
	}, nil
}

func eur(amount int) string { return fmt.Sprintf(`{"amount":%d,"currency":"EUR"}`, amount) }

// openWith opens a checkout for c with the given body.
func (s *shop) openWith(c scene, body string, headers ...string) response {
	s.t.Helper()
	return s.do("POST", c.path+"/checkout", body, slices.Concat([]string{"Cart-Context", c.seen}, headers)...)
}

func TestQuoteRepricesAndTotals(t *testing.T) {
	m, c := openPricedShop(t)
	line := c.LineItems[0].ID
	m.do("POST", c.path+"/quote", "", c.credentials...).want(200).
		wantContains(`"quote":{"adjustments":[],"shipping_options":[],"total":` + eur(100) + `,"messages":[],"id":"`)

	m.quoteWith(springSale)
	m.sell(map[string]int64{"A": 120})
	a := m.do("POST", c.path+"/quote", "", c.credentials...).want(200).wantOmits("taxcalc_1").wantContains(
		`"unit_price":`+eur(120),
		`{"type":"discount","label":"<b>\"Spring\"</b>","amount":`+eur(-10)+`,"discount_code":"SPRING","line_item_id":"`+line+`"}`,
		`{"type":"tax","label":"VAT","amount":`+eur(19)+`,"included":true}`,
		`"shipping_options":[{"id":"standard","label":"Standard","amount":`+eur(50)+`}],"total":`+eur(160),
		`{"code":"price_changed","severity":"info","line_item_id":"`+line+`","was":`+eur(100)+`,"now":`+eur(120),
		`{"code":"expired","severity":"info","discount_code":"WINTER","detail":"Too late."}`,
	)

	m.openWith(c, `{"expected_total":`+eur(140)+`}`, c.credentials...).want(409) // the context from before the quote
	c.seen = a.header.Get("Cart-Context")
	m.openWith(c, "", c.credentials...).wantProblem(428, "precondition-required", "")
	m.openWith(c, `{"adjustments":[]}`, m.storefront...).wantProblem(422, "validation-failed", "/adjustments")
	conflict := m.openWith(c, `{"expected_total":`+eur(120)+`}`, c.credentials...).want(409)
	if p := conflict.problem(); p.Cart == nil || p.Quote == nil || p.Quote.Total.Amount != 160 || conflict.header.Get("Cart-Context") != c.seen {
		t.Errorf("want the cart, its context and its quote, got %v %s", conflict.header, conflict.body)
	}
	opened := m.openWith(c, `{"expected_total":`+eur(160)+`}`, c.credentials...).want(201).wantContains(`"total":`+eur(160), `"label":"VAT"`)
	opened.wantOmits("private_metadata")
	path := opened.header.Get("Location")
	m.do("GET", path, "", m.forShopper(c.credentials...)...).want(200).wantOmits("private_metadata")
	m.do("GET", path, "", m.storefront...).want(200).wantContains(`"private_metadata":{"tax":"taxcalc_1"}`)
}

func TestShopIsDown(t *testing.T) {
	m, c := openPricedShop(t)
	m.quoteWith(func(*rules.View) (quote.Response, error) { return quote.Response{}, errors.New("secret cause") })
	m.do("POST", c.path+"/quote", "", c.credentials...).want(200).wantContains(`"total":null`, `"pricing_unavailable"`).wantOmits("secret")
	m.openWith(c, `{"expected_total":`+eur(100)+`}`, c.credentials...).wantOmits("secret").wantProblem(503, "pricing-unavailable", "")
	m.add(c, `{"sku":"B"}`, c.credentials...)
}

func TestQuantityRulesAreNamed(t *testing.T) {
	m, c := openPricedShop(t)
	sold := new(rules.Catalogue)
	for sku, rule := range map[string]rules.QuantityRule{"A": {Max: new(int64(0))}, "B": {Min: 4, Step: 2}} {
		if err := sold.PutProduct(sku, rules.Details{UnitPrice: &rules.Money{Amount: 100, Currency: "EUR"}}, nil, rule); err != nil {
			t.Fatal(err)
		}
	}
	m.catalog.Store(sold)
	for _, test := range [][5]string{
		{"POST", "/line-items", `{"sku":"B","quantity":2}`, `"min_quantity":4`, "/quantity"},
		{"POST", "/operations", `{"operations":[{"type":"add","sku":"B","quantity":5}]}`, `"quantity_step":2`, "/operations/0/quantity"},
		{"PATCH", "/line-items/" + c.LineItems[0].ID, `{"quantity_delta":1}`, `"max_quantity":0`, "/quantity_delta"},
	} {
		m.do(test[0], c.path+test[1], test[2], c.credentials...).wantContains(test[3]).wantProblem(422, "quantity-limit", test[4])
	}
	m.do("POST", c.path+"/quote", "", c.credentials...).want(200).wantContains(`"quantity_unavailable"`, `"max_quantity":0`)
}

// Quotes that wait for a slow shop do not take the slots of plain requests.
func TestSlowShopLeavesRoomForOtherRequests(t *testing.T) {
	m, c := openPricedShop(t)
	asked, respond := make(chan struct{}), make(chan struct{})
	m.quoteWith(func(*rules.View) (quote.Response, error) {
		close(asked)
		<-respond
		return quote.Response{}, nil
	})
	node := m.with(func(o *Options) { o.Guard.InFlight = 1 })
	var waiting sync.WaitGroup
	waiting.Go(func() { node.do("POST", c.path+"/quote", "", c.credentials...).wantContains(`"total":` + eur(100)) })
	defer waiting.Wait()
	defer close(respond)
	<-asked
	node.do("GET", c.path, "", c.credentials...).want(200)
	node.do("POST", c.path+"/quote", "", c.credentials...).wantProblem(503, "overloaded", "")
}

// Adds consult the catalog even if quotes do not, so their owner needs the same time.
func TestKeepPricesStillAllowsForTheCatalog(t *testing.T) {
	s := &Server{service: open(t, withLiveCatalog, func(_ *Options, o *cart.Options) { o.KeepPrices = true }).service}
	r := httptest.NewRequest("POST", "/v1/carts/x"+lineItemsPath, nil)
	r.Pattern = lineItemsRoute
	if wait := s.catalogWait(r); wait != cart.CatalogWait {
		t.Errorf("an add may wait %v for the catalog, want %v", wait, cart.CatalogWait)
	}
}

// A forwarding node waits for an owner that waits for the shop. If the owners hang, it has the full time itself.
func TestRelayWaitsForTheShop(t *testing.T) {
	service := open(t, withLiveCatalog).service
	quotes := quote.New(quote.Options{Carts: service, Shop: quoteFunc(springSale)})
	for route, wait := range map[string]time.Duration{quoteRoute: quotes.Wait(), openRoute: quotes.Wait(), lineItemsRoute: cart.CatalogWait} {
		synctest.Test(t, func(t *testing.T) {
			var calls atomic.Int64
			slow := roundTrip(func(r *http.Request) (*http.Response, error) {
				calls.Add(1)
				time.Sleep(wait + 400*time.Millisecond)
				return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}, r.Context().Err()
			})
			serve := func(all ...http.RoundTripper) (left time.Duration) {
				s := &Server{
					timeout: 2 * time.Second, service: service, quotes: quotes,
					forwarder: owners(all), log: slog.New(slog.DiscardHandler), observer: newObserver(Options{}),
				}
				mux := chi.NewRouter()
				mux.With(s.forward(singleResponse)).Post(route, func(_ http.ResponseWriter, r *http.Request) {
					ctx, cancel := s.deadline(r)
					defer cancel()
					deadline, _ := ctx.Deadline()
					left = time.Until(deadline)
				})
				mux.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("POST", strings.Replace(route, "{cart_id}", "x", 1), nil))
				return left
			}
			for i, all := range [][]http.RoundTripper{{slow, slow}, {hangs, slow, slow}} {
				if left := serve(all...); left != 0 || calls.Load() != int64(i+1) {
					t.Errorf("%s: %d calls of slow owners, want %d; handled locally: %t", route, calls.Load(), i+1, left != 0)
				}
			}
			if route == lineItemsRoute {
				return
			}
			for _, all := range [][]http.RoundTripper{nil, {hangs, hangs, hangs}} {
				if left := serve(all...); left != 2*time.Second+wait {
					t.Errorf("%s: %v left after %d owners, want %v", route, left, len(all), 2*time.Second+wait)
				}
			}
		})
	}
}
