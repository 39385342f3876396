package quote_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"cartd/cart"
	"cartd/cart/internal/shoptest"
	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/cart/storetest/memstore"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// page is the cart page of a guest who has added one A for 100 and two B for 200 each. Shipping costs 50.
type page struct {
	*testing.T
	carts   *cart.Service
	quotes  *quote.Service
	catalog *shoptest.Catalog
	shop    *shoptest.Shop
	gate    error
	id      rules.ID
	access  cart.Access

	view  rules.View // from the last quote
	quote quote.Quote
}

func withPage(t *testing.T, o cart.Options, test func(p *page)) {
	synctest.Test(t, func(t *testing.T) {
		p := &page{
			T:       t,
			catalog: &shoptest.Catalog{Products: shoptest.Products{"A": shoptest.At(100), "B": shoptest.At(200)}, Now: time.Now},
			shop: &shoptest.Shop{Respond: func(quote.Purpose, *rules.View) quote.Response {
				return quote.Response{Adjustments: []quote.Adjustment{{Type: quote.Shipping, Amount: 50}, {Type: quote.Tax, Amount: 7, Included: true}}}
			}},
		}
		o.Store, o.LiveCatalog = memstore.New(), p.catalog
		p.carts = cart.New(o)
		defer func() { p.check(p.carts.Close(t.Context())) }()
		p.quotes = quote.New(quote.Options{Carts: p.carts, Shop: p.shop, Gate: func() error { return p.gate }})
		id, token, _, err := p.carts.Create(t.Context(), cart.Access{}, "EUR", []rules.Step{{Command: add("A", 1)}, {Command: add("B", 2)}}, store.Default)
		p.check(err)
		p.id, p.access = id, cart.Access{Token: &token}
		p.catalog.Calls()
		test(p)
	})
}

func add(sku string, n int64) rules.Add { return rules.Add{Line: rules.LineRef{SKU: sku}, Quantity: n} }

func priceOnly(sku string, amount int64) rules.Describe {
	return rules.Describe{Line: rules.LineRef{SKU: sku}, Details: rules.Details{UnitPrice: &rules.Money{Amount: amount, Currency: "EUR"}}}
}

var backEnd = cart.Access{Trusted: true}

func (p *page) check(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *page) do(a cart.Access, c rules.Command) {
	p.Helper()
	_, err := p.carts.Execute(p.Context(), &cart.Request{Cart: p.id, Access: a, Steps: []rules.Step{{Command: c}}})
	p.check(err)
}

// shows requests a quote within the API's default deadline, and checks the cart, the quote and the catalog's calls.
func (p *page) shows(lines, summary, lookups string) {
	p.Helper()
	ctx, cancel := context.WithTimeout(p.Context(), 2*time.Second)
	defer cancel()
	state, q, err := p.quotes.Quote(ctx, p.id, p.access, nil)
	p.check(errors.Join(err, ctx.Err()))
	p.view.Read(p.id, state, rules.DefaultLimits)
	p.quote = q
	if got, want := [...]string{shoptest.Lines(&p.view), shoptest.Summary(&q), p.catalog.Calls()}, [...]string{lines, summary, lookups}; got != want {
		p.Fatalf("got %q, want %q", got, want)
	}
}

func (p *page) asked(want string) {
	p.Helper()
	if got := p.shop.Calls(); got != want {
		p.Fatalf("the shop was asked for %q, want %q", got, want)
	}
}

func TestQuoteReprices(t *testing.T) {
	withPage(t, cart.Options{}, func(p *page) {
		p.catalog.Products["A"] = shoptest.At(140)
		p.shows("A=1@100 B=2@200", "550", "")
		before := p.view.State().Lifetime
		synctest.Sleep(shoptest.TTL)
		p.shows("A=1@140 B=2@200", "590 price_changed", "fetch A B")
		p.asked("display A=1@100 B=2@200; display A=1@140 B=2@200")
		if m := p.quote.Messages[0]; m.Line != p.view.Lines[0].ID || *m.Was != 100 || *m.Now != 140 || m.Severity != quote.Info {
			p.Errorf("got %+v", m)
		}
		if got := p.view.State().Lifetime; got.Expires != before.Expires || !got.Updated.Time().Equal(before.Updated.Time()) {
			p.Errorf("the lifetime went from %v to %v", before, got)
		}
		version := p.view.Version()
		p.shows("A=1@140 B=2@200", "590", "")
		if p.view.Version() != version {
			p.Error("a quote without changes wrote to the cart")
		}
		if got, want := p.quotes.Stats(), (quote.Stats{Quotes: 3, CacheHits: 1, RepricedLines: 1}); got != want {
			p.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestQuoteUpdatesTitlesAndImages(t *testing.T) {
	withPage(t, cart.Options{}, func(p *page) {
		p.catalog.Products["A"] = rules.Listing{ForSale: true, UnitPrice: 100, Title: new("Mug"), ImageURL: new("https://shop.example/a")}
		synctest.Sleep(shoptest.TTL)
		p.shows("A=1@100 B=2@200", "550", "fetch A B")
		title, _ := p.view.Lines[0].Title()
		if image, _ := p.view.Lines[0].ImageURL(); title != "Mug" || image != "https://shop.example/a" {
			p.Errorf("got %q and %q", title, image)
		}
	})
}

func TestStaleCacheDoesNotUndoANewerPrice(t *testing.T) {
	withPage(t, cart.Options{}, func(p *page) {
		p.catalog.Products["A"] = shoptest.At(140)
		p.do(p.access, priceOnly("A", 140)) // like another node's repricing
		p.catalog.During = shoptest.Down
		p.shows("A=1@140 B=2@200", "null pricing_unavailable", "fetch A")
		p.catalog.During = nil
		p.shows("A=1@140 B=2@200", "590", "fetch A")
	})
}

func TestWritesDuringALookupWin(t *testing.T) {
	withPage(t, cart.Options{}, func(p *page) {
		p.catalog.Products["A"], p.catalog.Products["B"] = shoptest.At(140), shoptest.At(240)
		synctest.Sleep(shoptest.TTL)
		p.catalog.During = func(context.Context) error {
			p.do(backEnd, priceOnly("A", 1))
			p.do(p.access, rules.Remove{Line: rules.LineRef{SKU: "B"}})
			return nil
		}
		p.shows("A=1@1", "51 price_changed", "fetch A B")
	})
}

func TestQuoteReportsLinesThatCannotBeSold(t *testing.T) {
	withPage(t, cart.Options{}, func(p *page) {
		p.catalog.During = shoptest.Down
		p.do(p.access, add("C", 1))
		p.do(p.access, add("NEVER", 1))
		p.do(backEnd, add("GIFT", 1))
		p.do(backEnd, priceOnly("GIFT", 0))
		p.catalog.Calls()
		p.catalog.During = nil
		p.catalog.Products = shoptest.Products{"B": {ForSale: true, UnitPrice: 200, Quantities: rules.QuantityRule{Max: new(int64(1))}}, "C": shoptest.At(300)}
		synctest.Sleep(shoptest.TTL)
		p.shows("A=1@100 B=2@200 C=1@300 NEVER=1 GIFT=1@0", "null not_for_sale not_for_sale quantity_unavailable", "fetch A B C NEVER")
		if m := p.quote.Messages[2]; m.Line != p.view.Lines[1].ID || m.Limit != rules.LimitMax || m.LimitValue != 1 {
			p.Errorf("got %+v", m)
		}
	})
}

func TestQuoteWithoutTheShop(t *testing.T) {
	withPage(t, cart.Options{}, func(p *page) {
		p.shop.During = shoptest.Hang
		p.shows("A=1@100 B=2@200", "null pricing_unavailable", "")

		// A catalog that uses nearly all of its time leaves enough for the write.
		synctest.Sleep(shoptest.TTL)
		p.catalog.Products["A"] = shoptest.At(140)
		p.catalog.During = func(context.Context) error { time.Sleep(999 * time.Millisecond); return nil }
		p.shows("A=1@140 B=2@200", "null price_changed pricing_unavailable", "fetch A B")

		p.shop.During = nil
		p.shows("A=1@140 B=2@200", "590", "") // the failure was not cached
		synctest.Sleep(shoptest.TTL)
		p.catalog.During = shoptest.Hang
		p.shows("A=1@140 B=2@200", "null pricing_unavailable", "fetch A B")
		p.gate = shoptest.ErrDown
		p.shows("A=1@140 B=2@200", "null pricing_unavailable", "")
	})
}

func TestDisplayQuotesAreCachedByVersion(t *testing.T) {
	withPage(t, cart.Options{}, func(p *page) {
		p.shows("A=1@100 B=2@200", "550", "")
		p.shows("A=1@100 B=2@200", "550", "")
		p.do(p.access, add("A", 1))
		p.shows("A=2@100 B=2@200", "650", "")
		p.asked("display A=1@100 B=2@200; display A=2@100 B=2@200")
		synctest.Sleep(5 * time.Second)
		p.shows("A=2@100 B=2@200", "650", "")
		p.asked("display A=2@100 B=2@200")
		if _, _, err := p.quotes.Quote(p.Context(), p.id, cart.Access{}, nil); !errors.Is(err, rules.ErrNotFound) {
			p.Errorf("without a token: %v", err)
		}
	})
}

func TestKeepPrices(t *testing.T) {
	withPage(t, cart.Options{KeepPrices: true}, func(p *page) {
		clear(p.catalog.Products)
		synctest.Sleep(shoptest.TTL)
		p.shows("A=1@100 B=2@200", "550", "")
	})
}

func TestCartOutsideTheShopsScope(t *testing.T) {
	withPage(t, cart.Options{ShopScope: func(sku string) bool { return sku == "B" }}, func(p *page) {
		p.shows("A=1 B=2@200", "null price_missing", "")
		p.do(p.access, rules.Remove{Line: rules.LineRef{SKU: "B"}})
		p.do(backEnd, priceOnly("A", 5))
		p.shows("A=1@5", "5", "")
		p.asked("display A=1 B=2@200")
	})
}

func TestKeptPriceRefreshesOnlyAKnownLimit(t *testing.T) {
	withPage(t, cart.Options{KeepPrices: true}, func(p *page) {
		p.catalog.Products["C"] = rules.Listing{ForSale: true, UnitPrice: 1, Quantities: rules.QuantityRule{SalesLimit: new(int64(0))}}
		p.do(p.access, add("C", 1))
		p.catalog.Calls()
		synctest.Sleep(shoptest.TTL)
		p.shows("A=1@100 B=2@200 C=1@1", "551 sales_limit_exceeded", "fetch C")
		synctest.Sleep(shoptest.TTL)
		p.catalog.During = shoptest.Down
		p.shows("A=1@100 B=2@200 C=1@1", "551", "fetch C")
	})
}
