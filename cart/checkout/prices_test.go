package checkout_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/internal/shoptest"
	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// market is a region whose node asks the shop for prices and quotes.
type market struct {
	*region
	catalog *shoptest.Catalog
	shop    *shoptest.Shop
	quotes  *quote.Service
}

// newMarket adds a region to w.
func newMarket(w *world, name string, products shoptest.Products) *market {
	m := &market{catalog: &shoptest.Catalog{Products: products, Now: w.now}, shop: &shoptest.Shop{Respond: adjustments}}
	m.region = &region{process: new(process), w: w, options: checkout.Options{Region: name}, database: database{}}
	m.ctx, m.kill = context.WithCancel(context.Background())
	db := m.connect(m.ctx)
	m.carts = cart.New(cart.Options{
		Store: db, Shared: db, FullIndex: true, AuditRate: -1,
		Replicator: noPeers{scheduler: w.scheduler}, Limits: limits, Scheduler: w.scheduler,
		Now: w.now, Elapsed: func() time.Duration { return w.elapsed }, LiveCatalog: m.catalog,
		CustomerKey: func() (*rules.CustomerKey, error) { return customerKey, nil },
	})
	m.use(m.shop)
	w.t.Cleanup(func() {
		m.kill()
		_ = m.carts.Close(m.ctx) // fails if changes are unsaved, because the store of a killed process rejects commits
	})
	return m
}

// use sets the quote endpoint, which may be nil.
func (m *market) use(shop quote.Shop) {
	m.quotes = quote.New(quote.Options{Carts: m.carts, Shop: shop})
	m.Service = checkout.New(checkout.Options{Carts: m.carts, Ledger: ledger{m.w.ledger, m.w.send}, Quotes: m.quotes})
}

func newMugShop(t *testing.T) *market {
	return newMarket(newShop(t), "shop", shoptest.Products{"MUG": shoptest.At(1000), "TEA": shoptest.At(500)})
}

// adjustments is the shop's rule: shipping costs 10 per unit and twice as much to France, each line has a fee of 1, and
// the code TENTH takes a tenth off.
func adjustments(p quote.Purpose, v *rules.View) (r quote.Response) {
	shipping := quote.Adjustment{Type: quote.Shipping, Amount: 10 * v.TotalQuantity}
	if to, _ := v.ShippingAddress(); to.Country == "FR" {
		shipping.Amount *= 2
	}
	r.Adjustments = []quote.Adjustment{shipping, {Type: quote.Tax, Amount: v.Subtotal / 6, Included: true}}
	for _, l := range v.Lines {
		r.Adjustments = append(r.Adjustments, quote.Adjustment{Type: quote.Fee, Amount: 1, Line: l.ID})
	}
	if slices.Contains(v.Codes, "TENTH") {
		r.Adjustments = append(r.Adjustments, quote.Adjustment{Type: quote.Discount, Amount: -v.Subtotal / 10, DiscountCode: "TENTH"})
	}
	if slices.Contains(v.Codes, "STOLEN") {
		r.Messages = []quote.Message{{Code: "code_blocked", Severity: quote.Error}}
	}
	if p == quote.Checkout {
		r.PrivateMetadata = []rules.Pair{{Name: "tax", Value: "calc_1"}}
	}
	return r
}

func shipTo(country string) rules.Update {
	return rules.Update{ShippingAddress: new(&rules.Address{Country: country}), ShippingOption: new(new("standard"))}
}

func euros(amount int64) *rules.Money { return &rules.Money{Amount: amount, Currency: "EUR"} }

// expecting is like look, for a shopper who saw the given total. It also forgets the calls to the shop so far.
func (m *market) expecting(h owner, total int64) checkout.OpenRequest {
	q := m.look(h)
	q.ExpectedTotal = euros(total)
	m.catalog.Calls()
	m.shop.Calls()
	return q
}

func (m *market) called(lookups, quotes string) {
	m.w.t.Helper()
	equal(m.w.t, "the calls to the shop", [2]string{m.catalog.Calls(), m.shop.Calls()}, [2]string{lookups, quotes})
}

// conflicts checks the cart and the quote with which an opening is rejected. It returns the lines that the
// conflict names as not for sale.
func (m *market) conflicts(q checkout.OpenRequest, lines, summary string) []rules.LineView {
	m.w.t.Helper()
	c := conflict(m.Open(m.ctx, q))
	equal(m.w.t, "the conflict", [2]string{shoptest.Lines(viewOf(q.Cart, c.Cart)), shoptest.Summary(c.Quote)}, [2]string{lines, summary})
	if withdrawn, ok := errors.AsType[*rules.NotForSaleError](c); ok {
		return withdrawn.Lines
	}
	return nil
}

func frozenTotal(c *checkout.Checkout) string {
	if total, ok := c.Total(); ok {
		return fmt.Sprint(total)
	}
	return "null"
}

func TestOpeningQuotesExactlyTheOffer(t *testing.T) {
	m := newMugShop(t)
	h := m.guest(add("MUG", 1), shipTo("FR"))
	q := m.expecting(h, 1021)
	m.do(h, add("MUG", 9), add("TEA", 1), rules.PutCode{Code: "TENTH"})
	m.catalog.Forget()
	delete(m.catalog.Products, "TEA")
	m.catalog.Calls()
	q.Key = "k"
	c := must(m.Open(m.ctx, q))
	m.called("fetch MUG TEA", "checkout MUG=1@1000")
	equal(t, "the checkout", fmt.Sprintln(frozenTotal(c.Checkout), c.ShippingAddress.Country, *c.ShippingOption, c.PrivateMetadata), "1021 FR standard [{tax calc_1}]\n")

	m.catalog.Forget()
	m.catalog.During, m.shop.During = shoptest.Down, shoptest.Down
	equal(t, "the replay", must(m.Open(m.ctx, q)).ID, c.ID)
	m.do(h, rules.Clear{})
	equal(t, "the replay after a conflicting change", must(m.Open(m.ctx, q)).ID, c.ID)
	m.called("", "")
}

func TestConflictHasTheQuoteOfItsCart(t *testing.T) {
	m := newMugShop(t)
	h := m.guest(add("MUG", 1))
	q := m.expecting(h, 1000)
	m.conflicts(q, "MUG=1@1000", "1011")
	m.called("fetch MUG", "checkout MUG=1@1000")

	m.do(h, rules.PutCode{Code: "TENTH"})
	m.conflicts(q, "MUG=1@1000", "911")
	m.called("fetch MUG", "checkout MUG=1@1000; display MUG=1@1000")

	m.do(h, rules.PutCode{Code: "STOLEN"})
	m.conflicts(m.expecting(h, 911), "MUG=1@1000", "911 code_blocked")
}

func TestOpeningAfterACatalogChange(t *testing.T) {
	m := newMugShop(t)
	h := m.guest(add("MUG", 1))
	q := m.expecting(h, 1011)
	m.do(h, add("TEA", 2))
	m.catalog.Calls()
	m.catalog.Products["MUG"], m.catalog.Products["TEA"] = shoptest.At(1200), shoptest.At(600)
	m.w.skip(shoptest.TTL)
	m.conflicts(q, "MUG=1@1200 TEA=2@600", "2432 price_changed price_changed")
	m.called("fetch MUG TEA", "display MUG=1@1200 TEA=2@600")
	equal(t, "the second attempt", frozenTotal(must(m.Open(m.ctx, m.expecting(h, 2432))).Checkout), "2432")

	m.catalog.Products["TEA"] = rules.Listing{ForSale: true, UnitPrice: 600, Quantities: rules.QuantityRule{Max: new(int64(1))}}
	m.w.skip(shoptest.TTL)
	m.conflicts(m.expecting(h, 2432), "MUG=1@1200 TEA=2@600", "2432 quantity_unavailable")

	delete(m.catalog.Products, "TEA")
	m.w.skip(shoptest.TTL)
	withdrawn := m.conflicts(m.expecting(h, 2432), "MUG=1@1200 TEA=2@600", "2432 not_for_sale")
	if len(withdrawn) != 1 || withdrawn[0].SKU != "TEA" {
		t.Errorf("got %v", withdrawn)
	}
}

func TestOpeningReplacesACachedDisplayQuote(t *testing.T) {
	m := newMugShop(t)
	h := m.guest(add("MUG", 1))
	display := func() string {
		_, q, err := m.quotes.Quote(m.ctx, h.cart, h.access, nil)
		return shoptest.Summary(must(&q, err))
	}
	equal(t, "the first quote", display(), "1011")
	m.shop.Respond = func(quote.Purpose, *rules.View) quote.Response { return quote.Response{} }
	m.conflicts(m.expecting(h, 1011), "MUG=1@1000", "1000")
	equal(t, "the next quote", display(), "1000")
}

func TestOpeningWithoutTheShop(t *testing.T) {
	m := newMugShop(t)
	h := m.guest(add("MUG", 1))
	q := m.expecting(h, 1011)
	m.shop.During = shoptest.Down
	equal(t, "without the quote endpoint", reason(m.Open(m.ctx, q)), quote.Unavailable)
	m.shop.During, m.catalog.During = nil, shoptest.Down
	equal(t, "with a fresh listing", reason(m.Open(m.ctx, q)), "")
	m.w.skip(shoptest.TTL)
	equal(t, "with a stale listing", reason(m.Open(m.ctx, q)), quote.Unavailable)
	m.do(h, set("MUG", 1))
	m.conflicts(q, "MUG=1@1000", "null pricing_unavailable")
}

func TestUnpricedLineIsNotSoldWithATotal(t *testing.T) {
	w := newShop(t)
	mug := add("MUG", 1)
	mug.UnitPrice = euros(1400)
	h := w.eu.guest()
	w.eu.do(owner{h.cart, backEnd}, mug)
	q := w.eu.look(w.eu.do(h, add("CAMERA", 3)))
	equal(t, "the total", frozenTotal(must(w.eu.Open(w.eu.ctx, q)).Checkout), "null")
	q.ExpectedTotal = euros(1400)
	equal(t, "the quote", shoptest.Summary(conflict(w.eu.Open(w.eu.ctx, q)).Quote), "null price_missing")

	m := newMugShop(t)
	m.catalog.During = shoptest.Down
	h = m.guest(add("MUG", 1), add("CAMERA", 3))
	m.catalog.During = nil
	m.conflicts(m.look(h), "MUG=1@1000 CAMERA=3", "null not_for_sale")
}

func TestOpeningTerms(t *testing.T) {
	m := newMugShop(t)
	h := m.guest(add("MUG", 1))
	open := func(a cart.Access, total *rules.Money, own ...quote.Adjustment) (checkout.Opened, error) {
		q := m.look(h)
		q.Access, q.ExpectedTotal, q.Adjustments = a, total, own
		return m.Open(m.ctx, q)
	}
	fee := quote.Adjustment{Type: quote.Fee, Amount: 5}
	equal(t, "a shopper without a total", reason(open(h.access, nil)), checkout.PreconditionRequired)
	equal(t, "another currency", reason(open(h.access, &rules.Money{Amount: 1011, Currency: "USD"})), checkout.Conflict)
	equal(t, "a back end without a total", frozenTotal(must(open(backEnd, nil)).Checkout), "1011")
	equal(t, "adjustments beside an endpoint", reason(open(backEnd, nil, fee)), rules.Invalid)

	m.use(nil)
	plain := must(open(h.access, nil))
	equal(t, "a shopper's adjustments", reason(open(h.access, nil, fee)), rules.Invalid)
	equal(t, "a negative total", reason(open(backEnd, nil, quote.Adjustment{Type: quote.Discount, Amount: -1001})), rules.Invalid)
	equal(t, "a wrong total", reason(open(backEnd, euros(1000), fee)), checkout.Conflict)
	if c := must(open(backEnd, euros(1005), fee)); frozenTotal(c.Checkout) != "1005" || c.ID == plain.ID {
		t.Errorf("got %+v", c.Checkout)
	}
}

func TestExtraTokenOpensACheckoutUntilItExpires(t *testing.T) {
	w := newShop(t)
	h := w.eu.guest(add("MUG", 1))
	token, expires, _, err := w.eu.carts.IssueToken(w.eu.ctx, h.cart, backEnd, store.Default)
	link := owner{h.cart, cart.Access{Token: must(&token, err)}}
	w.skip(expires.Sub(w.now()) - time.Minute)
	id := w.eu.open(w.eu.do(link, add("TEA", 1)))
	equal(t, "reading the checkout", reason(w.eu.Get(w.eu.ctx, id, link.access)), "")
	w.skip(time.Minute)
	equal(t, "reading it later", reason(w.eu.Get(w.eu.ctx, id, link.access)), checkout.NotFound)
	equal(t, "with the first token", reason(w.eu.Get(w.eu.ctx, id, h.access)), "")
}
