package api

import (
	"strings"
	"testing"

	"cartd/cart/quote"
	"cartd/cart/rules"
)

const inBerlin = `{"email":"ada@shop.example","shipping_option":"standard",
	"shipping_address":{"city":"Berlin","country":"DE"},"billing_address":{"city":"Bonn","country":"DE"}}`

// review quotes the cart, continues from the context of the response, and returns the quote's id, if any.
func (s *shop) review(c *scene) string {
	s.t.Helper()
	a := s.do("POST", c.path+"/quote", "", c.credentials...).want(200)
	c.seen = a.header.Get("Cart-Context")
	var body struct {
		Quote struct {
			ID string `json:"id"`
		} `json:"quote"`
	}
	a.decode(&body)
	return body.Quote.ID
}

func naming(id string) string { return `{"quote_id":"` + id + `"}` }

func TestQuoteIDCoversWhatTheShopperConfirmed(t *testing.T) {
	m, _ := openPricedShop(t)
	m.quoteWith(func(*rules.View) (quote.Response, error) { return quote.Response{}, nil })
	for _, change := range []string{
		`{"email":"bob@shop.example"}`,
		`{"email":null}`,
		`{"shipping_address":{"city":"Hamburg","country":"DE"}}`,
		`{"shipping_address":null}`,
		`{"billing_address":{"city":"Hamburg","country":"DE"}}`,
		`{"shipping_address":{"city":"Bonn","country":"DE"},"billing_address":{"city":"Berlin","country":"DE"}}`,
		`{"shipping_option":"express"}`,
	} {
		c := m.cartScene()
		m.do("PATCH", c.path, inBerlin, c.credentials...).want(200)
		id := m.review(&c)
		m.do("PATCH", c.path, change, c.credentials...).want(200)

		both := `{"quote_id":"` + id + `","expected_total":` + eur(100) + `}`
		m.openWith(c, both, c.credentials...).wantProblem(409, "checkout-conflict", "")
		m.openWith(c, naming(id), m.storefront...).wantProblem(409, "checkout-conflict", "")
		current := *m.openWith(c, naming(id), c.credentials...).want(409).problem().Quote.ID
		m.openWith(c, naming(current), c.credentials...).want(201)
		m.openWith(c, `{"expected_total":`+eur(100)+`}`, c.credentials...).want(200)
	}
}

func TestQuoteIDCoversTheTotal(t *testing.T) {
	m, c := openPricedShop(t)
	m.quoteWith(springSale)
	id := m.review(&c)
	m.openWith(c, `{"quote_id":"`+id+`","expected_total":`+eur(141)+`}`, c.credentials...).want(409)
	m.openWith(c, `{"quote_id":"`+id+`","expected_total":`+eur(140)+`}`, c.credentials...).want(201)

	m.quoteWith(func(*rules.View) (quote.Response, error) { return quote.Response{}, nil })
	m.openWith(c, naming(id), c.credentials...).want(409).wantContains(`"total":` + eur(100))
}

func TestQuoteIDCoversNoVersion(t *testing.T) {
	m, c := openPricedShop(t)
	m.do("PATCH", c.path, inBerlin, c.credentials...).want(200)
	id := m.review(&c)
	m.do("PATCH", c.path, `{"note":"Ring twice","email":"bob@shop.example"}`, c.credentials...).want(200)
	m.do("PATCH", c.path, inBerlin, c.credentials...).want(200)
	m.add(c, `{"sku":"B"}`, c.credentials...)
	otherNode := m.with(func(*Options) {}).withLedger(m.ledger)
	otherNode.openWith(c, naming(id), c.credentials...).want(201).wantContains(`"total":` + eur(100))

	// The quote in a conflict is for the whole cart.
	current := *m.openWith(c, naming("unknown"), c.credentials...).want(409).problem().Quote.ID
	if want := m.review(&c); current != want || current == id {
		t.Errorf("the conflict has the id %q, want %q", current, want)
	}
}

func TestQuoteWithoutATotalHasNoID(t *testing.T) {
	m := openFullShop(t)
	c := m.cartScene()
	if id := m.review(&c); id != "" {
		t.Errorf("a cart without prices has the id %q", id)
	}
	m.openWith(c, naming("unknown"), c.credentials...).wantProblem(409, "checkout-conflict", "")
}

func TestInvalidQuoteID(t *testing.T) {
	m, c := openPricedShop(t)
	for _, body := range []string{naming(""), naming(strings.Repeat("x", maxQuoteID+1)), `{"quote_id":7}`} {
		m.openWith(c, body, c.credentials...).wantProblem(422, "validation-failed", "/quote_id")
	}
	m.openWith(c, `{"quote_id":null}`, c.credentials...).want(201)
}

func TestRetryWithAQuoteIDIsReplayed(t *testing.T) {
	m, c := openPricedShop(t)
	m.do("PATCH", c.path, inBerlin, c.credentials...).want(200)
	body := naming(m.review(&c))
	headers := append([]string{"Idempotency-Key", "k"}, c.credentials...)
	first := m.openWith(c, body, headers...).want(201)
	m.do("PATCH", c.path, `{"shipping_address":{"city":"Hamburg","country":"DE"}}`, c.credentials...).want(200)
	m.openWith(c, body, headers...).want(201).wantContains(string(first.body))
}

// A back end that computes shipping from the quoted address can make sure that the address is still the same.
func TestQuoteIDWithOwnAdjustments(t *testing.T) {
	m, c := openPricedShop(t)
	withShipping := func(id string) string {
		return `{"quote_id":"` + id + `","adjustments":[{"type":"shipping","label":"DHL","amount":` + eur(50) + `}]}`
	}
	id := m.review(&c)
	m.openWith(c, withShipping(id), m.storefront...).want(201).wantContains(`"total":` + eur(150))

	m.do("PATCH", c.path, inBerlin, c.credentials...).want(200)
	current := *m.openWith(c, withShipping(id), m.storefront...).want(409).problem().Quote.ID
	m.openWith(c, withShipping(current), m.storefront...).want(201).wantContains("Berlin")
}

func TestQuoteIDCoversTheAmountsOfCodes(t *testing.T) {
	m, c := openPricedShop(t)
	idWith := func(code string, amount int64) string {
		m.quoteWith(func(*rules.View) (quote.Response, error) {
			return quote.Response{Adjustments: []quote.Adjustment{
				{Type: quote.Discount, Amount: amount - 100}, {Type: quote.Discount, Amount: -amount, DiscountCode: code},
			}}, nil
		})
		return m.review(&c)
	}
	withoutCodes := idWith("", 70) // release 0.4.0 issued this id whatever the codes paid
	confirmed := idWith("GIFT", 70)
	m.openWith(c, naming(confirmed), c.credentials...).want(201)
	m.openWith(c, naming(withoutCodes), c.credentials...).want(200)

	idWith("GIFT", 99)
	m.openWith(c, naming(confirmed), c.credentials...).wantProblem(409, "checkout-conflict", "")
}
