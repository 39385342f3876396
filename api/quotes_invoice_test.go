package api

import (
	"encoding/json"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

func TestCheckoutFreezesQuotedPrices(t *testing.T) {
	m, c := openTwoLines(t)
	m.respondWith(quote.Response{Prices: map[rules.LineID]int64{lineID("B"): 150}, Adjustments: []quote.Adjustment{{Type: quote.Fee, Amount: 5}}})
	price := `"unit_price":` + eur(150) + `,"subtotal":` + eur(300)
	quoted := m.askQuote(c, "").wantContains(`"prices":[{"line_item_id":"`+lineID("B").String()+`",`+price+`}]`, `"total":`+eur(405)).quotedCart()
	wantSubtotal(t, quoted.Subtotal, 500)
	wantSubtotal(t, *quoted.Quote.Subtotal, 400)
	body := `{"quote_id":"` + *quoted.Quote.ID + `"}`
	c.checkout = m.openWith(c, body, c.credentials...).want(201).checkout().ID
	m.openWith(c, body, c.credentials...).want(200)

	// The same total at other prices is another quote and another checkout.
	m.respondWith(quote.Response{Prices: map[rules.LineID]int64{lineID("A"): 0}, Adjustments: []quote.Adjustment{{Type: quote.Fee, Amount: 5}}})
	m.openWith(c, body, c.credentials...).want(409).wantContains(`"prices":`)
	m.openWith(c, `{"expected_total":`+eur(405)+`}`, c.credentials...).want(201)
	wantSubtotal(t, m.do("GET", c.path, "", c.credentials...).cart().Subtotal, 500)
	m.complete(c, "").want(200).wantContains(price, `"subtotal":`+eur(400), `"total":`+eur(405))
}

func TestQuotedPricesSpareGiftsAndWithdrawnProducts(t *testing.T) {
	m, c := openTwoLines(t)
	c.seen = m.add(c, `{"sku":"GIFT","unit_price":`+eur(0)+`}`, m.storefront...)
	m.sell(map[string]int64{"A": 100})
	m.quoteWith(func(v *rules.View) (quote.Response, error) {
		var request client.Cart
		err := json.Unmarshal(QuoteRequestCartJSON(v), &request)
		prices := make(map[rules.LineID]int64)
		for _, l := range request.LineItems {
			if marked := l.BackEndPrice != nil; marked != (l.SKU == "GIFT") {
				t.Errorf("%s has back_end_price: %t", l.SKU, marked)
			}
			prices[lineID(l.SKU)] = 50
		}
		return quote.Response{Prices: prices}, err
	})
	m.askQuote(c, "").want(200).wantContains("not_for_sale", `"total":`+eur(450)).wantOmits("back_end_price")
	m.openWith(c, "", m.storefront...).want(409)
	m.openWith(c, only("A", "GIFT"), m.storefront...).want(201).wantContains(`"unit_price":`+eur(0), `"total":`+eur(50))
}

func TestQuoteEndpointPricesAnUnpricedLine(t *testing.T) {
	m, c := openPricedShop(t)
	c.seen = m.add(c, `{"sku":"CUSTOM"}`, m.storefront...)
	m.respondWith(quote.Response{Prices: map[rules.LineID]int64{lineID("A"): 90}})
	m.askQuote(c, "").want(200).wantContains("price_missing", `"total":null`)
	m.open(c).want(201).wantContains(`"subtotal":`+eur(90), `"total":null`)

	m.respondWith(quote.Response{Prices: map[rules.LineID]int64{lineID("CUSTOM"): 900}})
	m.askQuote(c, "").want(200).wantContains(`"messages":[]`, `"total":`+eur(1000))
	m.open(c).wantProblem(428, "precondition-required", "")
	m.openWith(c, `{"expected_total":`+eur(1000)+`}`, c.credentials...).want(201).wantOmits("price_missing")
}

// taxWith returns the body of an opening with one adjustment that has the given metadata.
func taxWith(metadata string) string {
	return `{"adjustments":[{"type":"tax","label":"VAT","amount":` + eur(19) + `,"metadata":` + metadata + `}]}`
}

func TestAdjustmentMetadata(t *testing.T) {
	m, c := openPricedShop(t)
	const sorted = `{"code":"S","rate":"19"}`
	c.checkout = m.openWith(c, taxWith(`{"rate":"19","code":"S"}`), m.storefront...).want(201).checkout().ID
	m.openWith(c, taxWith(sorted), m.storefront...).want(200)
	m.openWith(c, taxWith(`{"rate":"7"}`), m.storefront...).want(201)
	tooLong := `{"rate":"` + strings.Repeat("1", rules.MaxMetadataValue+1) + `"}`
	m.openWith(c, taxWith(tooLong), m.storefront...).wantProblem(422, "validation-failed", "/adjustments/0/metadata/rate")
	m.complete(c, "").want(200).wantContains(sorted)
	m.send(c.request("POST "+eraseRoute, m.admin...)).want(200).wantContains(sorted)
}

func TestTaxIDIsPersonalData(t *testing.T) {
	m, _ := openPricedShop(t)
	c := m.customerScene()
	const taxID = `"tax_id":"DE123456789"`
	m.do("PATCH", c.path, `{"billing_address":{"country":"DE"}}`, c.credentials...).want(200).wantOmits("tax_id")
	before := m.askQuote(c, "").quotedCart().Quote.ID
	m.do("PATCH", c.path, `{"billing_address":{"country":"DE",`+taxID+`}}`, c.credentials...).want(200).wantContains(taxID)
	m.openWith(c, `{"quote_id":"`+*before+`"}`, c.credentials...).want(409)
	c = m.withCheckout(c)
	m.complete(c, "").want(200).wantContains(taxID)

	export := m.send(c.request("GET "+customerRoute, m.admin...)).want(200)
	if n := strings.Count(string(export.body), taxID); n != 2 {
		t.Errorf("the export has the tax ID %d times, want it in the cart and in the checkout", n)
	}
	m.send(c.request("DELETE "+customerRoute, m.admin...)).want(204)
	m.send(c.request("GET "+checkoutRoute, m.admin...)).want(200).wantOmits("tax_id")
}
