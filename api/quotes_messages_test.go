package api

import (
	"errors"
	"testing"

	"cartd/cart/quote"
	"cartd/cart/rules"
)

// respondWith gives m a quote endpoint that always sends r. As in a node, an invalid response counts as none.
func (m *fullShop) respondWith(r quote.Response) {
	m.quoteWith(func(v *rules.View) (quote.Response, error) { return r, r.Check(v) })
}

func (s *shop) quoteOf(c scene) response {
	s.t.Helper()
	return s.do("POST", c.path+"/quote", "", c.credentials...).want(200)
}

func TestShippingOptionThatIsNotOffered(t *testing.T) {
	m, c := openPricedShop(t)
	m.do("PATCH", c.path, `{"shipping_option":"domestic"}`, c.credentials...).want(200)
	world := []quote.ShippingOption{{ID: "world", Label: "Worldwide", Amount: 24}}
	charge := []quote.Adjustment{{Type: quote.Shipping, Label: "Worldwide", Amount: 24}}

	m.respondWith(quote.Response{ShippingOptions: world})
	const blocked = `"code":"shipping_option_unavailable","severity":"error"`
	m.quoteOf(c).wantContains(blocked)
	body := naming(m.review(&c))
	m.openWith(c, body, c.credentials...).want(409).wantContains(blocked)
	m.openWith(c, "", m.storefront...).want(409).wantContains(blocked)

	m.respondWith(quote.Response{ShippingOptions: world, Adjustments: charge})
	m.quoteOf(c).wantContains(`"code":"shipping_option_unavailable","severity":"warning"`)
	body = naming(m.review(&c))
	m.openWith(c, body, c.credentials...).want(201).wantContains(`"total":` + eur(124)).wantOmits("shipping_option")
	m.openWith(c, "", m.storefront...).want(200).wantOmits("shipping_option")

	m.do("PATCH", c.path, `{"shipping_option":"world"}`, c.credentials...).want(200)
	m.quoteOf(c).wantContains(`"messages":[]`)
	m.openWith(c, "", m.storefront...).want(201).wantContains(`"shipping_option":"world"`)

	m.respondWith(quote.Response{ShippingOptions: []quote.ShippingOption{}}) // the shop keeps its options elsewhere
	m.quoteOf(c).wantContains(`"messages":[]`)
	m.openWith(c, "", m.storefront...).want(201).wantContains(`"shipping_option":"world"`)

	m.respondWith(quote.Response{ShippingOptions: world})
	m.quoteOf(m.cartScene()).wantContains(`"messages":[]`) // nothing is chosen yet
}

func TestDiscountsAboveTheTotal(t *testing.T) {
	m, c := openPricedShop(t)
	discount := func(amount int64, code string) quote.Adjustment {
		return quote.Adjustment{Type: quote.Discount, Label: "Voucher", Amount: amount, DiscountCode: code}
	}
	const exceeds = `"code":"discount_exceeds_total","severity":"error",`

	m.respondWith(quote.Response{Adjustments: []quote.Adjustment{discount(-60, "A"), discount(-30, "A"), discount(-11, "B"), discount(0, "C")}})
	m.quoteOf(c).wantContains(`"total":null`, exceeds+`"discount_code":"A"`, exceeds+`"discount_code":"B"`).wantOmits("pricing_unavailable")
	for _, body := range []string{"", `{"expected_total":` + eur(0) + `}`} {
		q := m.openWith(c, body, c.credentials...).want(409).problem().Quote
		if q.ID != nil || len(q.Messages) != 2 {
			t.Errorf("got %+v, want no id, and a message for each of two codes", q)
		}
	}
	m.openWith(c, "", m.storefront...).want(409)

	m.respondWith(quote.Response{Adjustments: []quote.Adjustment{discount(-101, "")}})
	m.quoteOf(c).wantContains(exceeds + `"detail"`)

	m.respondWith(quote.Response{Adjustments: []quote.Adjustment{discount(-100, "A")}})
	body := naming(m.review(&c))
	m.openWith(c, body, c.credentials...).want(201).wantContains(`"total":` + eur(0))
}

func TestBackEndsDiscountMustNotRaiseTheTotal(t *testing.T) {
	m, c := openPricedShop(t)
	discount := func(amount int, more string) string {
		return `{"adjustments":[{"type":"discount","label":"Sale","amount":` + eur(amount) + more + `}]}`
	}
	m.openWith(c, discount(5, ""), m.storefront...).wantProblem(422, "validation-failed", "/adjustments/0/amount")
	m.openWith(c, discount(-101, ""), m.storefront...).wantProblem(422, "validation-failed", "/adjustments")
	m.openWith(c, discount(0, ""), m.storefront...).want(201).wantContains(`"total":` + eur(100))
	m.openWith(c, discount(5, `,"included":true`), m.storefront...).want(201).wantContains(`"total":` + eur(100))
}

// While the shop is down, quotes have no total that a shopper could send.
func TestOutageIsReportedBeforeAMissingTotal(t *testing.T) {
	m, c := openPricedShop(t)
	m.quoteWith(func(*rules.View) (quote.Response, error) { return quote.Response{}, errors.New("down") })
	m.openWith(c, "", c.credentials...).wantProblem(503, "pricing-unavailable", "")

	m.respondWith(quote.Response{Messages: []quote.Message{{Code: "address_missing", Severity: quote.Error}}})
	m.openWith(c, "", c.credentials...).wantProblem(428, "precondition-required", "")
}

func TestDoubtfulEmailIsOnlyAWarning(t *testing.T) {
	m, c := openPricedShop(t)
	const warning = `"code":"email_doubtful","severity":"warning"`
	m.quoteOf(c).wantOmits(warning)
	m.do("PATCH", c.path, `{"email":"buyer@shopexample"}`, c.credentials...).want(200)
	m.quoteOf(c).wantContains(warning)
	m.open(c).want(201).wantContains("buyer@shopexample")

	m.quoteWith(springSale)
	m.quoteOf(c).wantContains(warning)
	m.quoteWith(func(*rules.View) (quote.Response, error) { return quote.Response{}, errors.New("down") })
	m.quoteOf(c).wantContains(warning, "pricing_unavailable")
}
