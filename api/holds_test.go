package api

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/cart/checkout"
	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// limit replaces the catalog with one that sells at most the given units of A, for 100 each.
func (m *pricedShop) limit(units int64) {
	c := new(rules.Catalogue)
	price := rules.Details{UnitPrice: &rules.Money{Amount: 100, Currency: "EUR"}}
	must(0, c.PutProduct("A", price, nil, rules.QuantityRule{SalesLimit: &units}))
	m.catalog.Store(c)
}

func (m *fullShop) pay(c scene) response {
	return m.send(c.request("POST "+paymentsRoute, m.storefront...))
}

func (m *fullShop) complete(c scene, body string) response {
	return m.do("POST", checkoutsRoute+"/"+c.checkout+"/complete", body, m.storefront...)
}

func (m *fullShop) wantUsage(key string, sold, pending int64) {
	m.t.Helper()
	var got client.HoldUsage
	m.do("GET", holdsRoute+"?key="+url.QueryEscape(key), "", m.storefront...).want(200).decode(&got)
	if want := (client.HoldUsage{Key: key, Sold: sold, Pending: pending}); got != want {
		m.t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestLastUnit(t *testing.T) {
	m, late := openPricedShop(t)
	m.limit(1)
	first, second := m.guestScene(), m.guestScene()
	line := `"line_item_id":"` + first.LineItems[0].ID + `"`
	m.wantUsage("sku:A", 0, 0)
	m.send(first.request("GET "+checkoutRoute, first.credentials...)).wantOmits("holds", "sku:A")
	m.send(first.request("GET "+checkoutRoute, m.storefront...)).wantContains(`"holds":[{"key":"sku:A","quantity":1,"limit":1,` + line)

	m.pay(first).want(201)
	m.pay(first).want(200)
	m.open(first).want(200) // the cart's own attempt does not count
	m.wantUsage("sku:A", 0, 1)
	waiting := line + `,"available":0,"payments_pending":true`
	m.pay(second).wantContains(waiting, "try again").wantProblem(409, "hold-unavailable", "")
	m.open(late).wantContains(`"code":"hold_unavailable","severity":"error",`+waiting).wantProblem(409, "checkout-conflict", "")

	m.complete(first, `{"attempt":1}`).want(200)
	m.wantUsage("sku:A", 1, 0)
	m.complete(second, "").wantContains(`"payments_pending":false`, "sold out").wantProblem(409, "hold-unavailable", "")
	m.open(late).wantContains("sold out").wantOmits("sku:A", `"limit"`).want(409)
	m.do("POST", late.path+"/quote", "", late.credentials...).want(200).wantOmits("hold")

	// The open checkout keeps its limit, and the same offer is another checkout at the new one.
	m.limit(2)
	m.pay(second).want(409)
	m.pay(m.withCheckout(second)).want(201)
	if n := m.options.Checkouts.Stats().HoldsRefused; n != 5 {
		t.Errorf("counted %d refusals, want 5", n)
	}
}

func TestLoweredLimitAppliesToNewPayments(t *testing.T) {
	m, _ := openPricedShop(t)
	m.limit(4)
	started, fits, late, withoutAttempt := m.guestScene(), m.guestScene(), m.guestScene(), m.guestScene()
	m.pay(started).want(201)
	m.limit(2)
	m.pay(fits).want(201)
	m.pay(late).wantProblem(409, "hold-unavailable", "")
	m.do("POST", late.payPath(), "", late.credentials...).wantProblem(409, "hold-unavailable", "")

	m.limit(0)
	m.pay(started).want(200)
	m.complete(started, `{"attempt":1}`).want(200)
	m.complete(withoutAttempt, "").wantProblem(409, "hold-unavailable", "")
	m.wantUsage("sku:A", 1, 1)
}

func TestAllLinesOfASKUCount(t *testing.T) {
	m, c := openPricedShop(t)
	m.limit(5)
	m.add(c, `{"sku":"A","quantity":2,"options":{"size":"9"}}`, c.credentials...)
	c.seen = m.add(c, `{"sku":"A","quantity":3,"options":{"gift":"yes"},"unit_price":`+eur(0)+`}`, m.storefront...)
	m.open(c).wantContains(`"available":5,"payments_pending":false`).want(409)
	m.limit(6)
	m.complete(m.withCheckout(c), "").want(200)
	m.wantUsage("sku:A", 6, 0)
}

func TestLatePaymentLosesItsUnit(t *testing.T) {
	m, _ := openPricedShop(t)
	m.limit(1)
	slow, quick := m.guestScene(), m.guestScene()
	m.pay(slow).want(201)
	m.send(slow.request("POST "+failRoute, m.storefront...)).want(200)
	m.pay(quick).want(201)
	m.complete(slow, `{"attempt":1}`).wantContains(`"refund":true`).wantProblem(409, "checkout-closed", "")

	// The payment was refunded, so a repeated notification must not buy the unit that has become free.
	m.send(quick.request("POST "+failRoute, m.storefront...)).want(200)
	m.complete(slow, `{"attempt":1}`).wantProblem(409, "checkout-closed", "")
	m.complete(quick, `{"attempt":1}`).want(200)
}

func TestGiftCard(t *testing.T) {
	m, c := openPricedShop(t)
	m.quoteWith(func(*rules.View) (quote.Response, error) {
		return quote.Response{
			Adjustments: []quote.Adjustment{{Type: quote.Discount, Amount: -60, DiscountCode: "GIFT"}},
			Holds:       []hold.Hold{{Key: "gift:ada & bob", Quantity: 60, Limit: 100, DiscountCode: "GIFT"}},
		}, nil
	})
	// The back end's hold on the same key is added to the endpoint's.
	body := `{"holds":[{"key":"gift:ada & bob","quantity":10,"limit":90},{"key":"slot","quantity":1,"limit":9}]}`
	c.checkout = m.openWith(c, body, m.storefront...).want(201).wantContains(`"quantity":70,"limit":90,"discount_code":"GIFT"`).checkout().ID
	m.pay(c).want(201)
	m.send(c.request("POST "+eraseRoute, m.admin...)).want(200).wantContains(`"key":null,"quantity":70`).wantOmits("gift:")
	m.complete(c, "").want(200)
	m.wantUsage("gift:ada & bob", 70, 0)

	other := m.cartScene()
	m.openWith(other, `{"expected_total":`+eur(40)+`}`, other.credentials...).want(409).
		wantContains(`"code":"hold_unavailable","severity":"error","discount_code":"GIFT","payments_pending":false`).wantOmits("gift:", `"available"`)
}

func TestInvalidHoldsOpenNothing(t *testing.T) {
	m, c := openPricedShop(t)
	const valid = `{"key":"k","quantity":1,"limit":1}`
	for list, pointer := range map[string]string{
		`{"key":"k","quantity":1,"limit":-1}`:  "/holds/0/limit",
		`{"key":"k","quantity":1}`:             "/holds/0/limit",
		`{"key":"k","quantity":1.5,"limit":9}`: "/holds/0/quantity",
		`{"key":"","quantity":1,"limit":1}`:    "/holds/0/key",

		fmt.Sprintf(`{"key":%q,"quantity":1,"limit":1}`, strings.Repeat("k", hold.MaxKey+1)): "/holds/0/key",
		fmt.Sprintf(`{"key":"k","quantity":1,"limit":1,"line_item_id":%q}`, c.ID):            "/holds/0/line_item_id",
		strings.Repeat(valid+",", hold.MaxExtra+1) + valid:                                   "/holds",
	} {
		m.openWith(c, `{"holds":[`+list+`]}`, m.storefront...).wantProblem(422, "validation-failed", pointer)
	}
	m.openWith(c, `{"holds":[`+strings.Repeat(valid+",", 10_000)+valid+`]}`, m.storefront...).want(413)
	m.openWith(c, `{"holds":[{"key":"`+strings.Repeat("k", 1<<20)+`"}]}`, m.storefront...).want(413)
	for _, shopper := range [][]string{c.credentials, m.forShopper(c.credentials...)} {
		m.openWith(c, `{"holds":[`+valid+`]}`, shopper...).wantProblem(422, "validation-failed", "/holds")
	}
	m.do("GET", checkoutsRoute, "", m.admin...).wantContains(`"checkouts":[]`)
	m.do("GET", holdsRoute, "", m.admin...).wantProblem(422, "validation-failed", "/key")
	m.do("GET", holdsRoute+"?key=k", "", m.forShopper()...).want(403)
}

// unmigratedLedger is a ledger that has no tables for holds yet.
type unmigratedLedger struct{ checkout.Ledger }

func (l unmigratedLedger) Insert(ctx context.Context, o checkout.Opening) (checkout.Inserted, error) {
	if len(o.Holds) > 0 {
		return checkout.Inserted{}, hold.ErrNoTables
	}
	return l.Ledger.Insert(ctx, o)
}

func TestLedgerWithoutHoldsSellsNoLimitedProduct(t *testing.T) {
	m, c := openPricedShop(t)
	m.shop = m.withLedger(unmigratedLedger{m.ledger})
	m.limit(1)
	m.open(c).wantContains("cannot store holds").wantProblem(503, "checkout-unavailable", "")
}

// editLine sends a request for the line of a SKU, as another tab would.
func (m *pricedShop) editLine(c scene, method, sku, body string, headers ...string) {
	m.t.Helper()
	m.do(method, c.path+"/line-items/"+lineID(sku).String(), body, headers...).want(200)
}

// A sale cannot end the price of a product that the catalog lacks: it may be the regular price, and a line without a price
// is left out of the subtotal. A shop makes such a price one-time with a hold, or by listing the product.
func TestOneTimePrice(t *testing.T) {
	const once = `{"holds":[{"key":"offer:17","quantity":1,"limit":1}]}`
	for name, test := range map[string]struct {
		catalog      map[string]int64
		opening      string
		left         int64 // the line's price after the sale
		secondStatus int
	}{
		"unlisted":              {map[string]int64{"A": 100}, "", 5, 201},
		"unlisted, with a hold": {map[string]int64{"A": 100}, once, 5, 409},
		"listed":                {map[string]int64{"A": 100, "SAMPLE": 900}, "", 900, 201},
	} {
		t.Run(name, func(t *testing.T) {
			m, c := openPricedShop(t)
			m.sell(test.catalog)
			m.editLine(c, "DELETE", "A", "", c.credentials...)
			c.seen = m.add(c, `{"sku":"SAMPLE","unit_price":`+eur(5)+`}`, m.storefront...)
			c.checkout = m.openWith(c, test.opening, m.storefront...).want(201).checkout().ID
			m.pay(c).want(201)
			m.editLine(c, "PATCH", "SAMPLE", `{"quantity":1}`, c.credentials...)
			m.complete(c, "").want(200)

			after := m.do("GET", c.path, "", c.credentials...)
			wantSubtotal(t, after.cart().Subtotal, test.left)
			c.seen = after.header.Get("Cart-Context")
			m.openWith(c, test.opening, m.storefront...).want(test.secondStatus)
		})
	}
}
