package api

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

func lineID(sku string) rules.LineID {
	id, _ := rules.LineOf(sku)
	return id
}

// selecting returns the member line_item_ids for the lines of the given SKUs.
func selecting(skus ...string) string {
	ids := []string{}
	for _, sku := range skus {
		ids = append(ids, lineID(sku).String())
	}
	return `"line_item_ids":` + string(must(json.Marshal(ids)))
}

func only(skus ...string) string { return "{" + selecting(skus...) + "}" }

// openTwoLines returns a shop and a guest cart with one A for 100, and two B for 200 each.
func openTwoLines(t *testing.T) (*pricedShop, scene) {
	m, c := openPricedShop(t)
	c.seen = m.add(c, `{"sku":"B","quantity":2}`, c.credentials...)
	return m, c
}

func (s *shop) askQuote(c scene, body string, headers ...string) response {
	s.t.Helper()
	return s.do("POST", c.path+"/quote", body, slices.Concat(c.credentials, headers)...)
}

func (a response) quotedCart() (c client.QuotedCart) {
	a.t.Helper()
	a.want(200).decode(&c)
	return c
}

func TestBuySomeLines(t *testing.T) {
	m, c := openTwoLines(t)
	m.do("PATCH", c.path, `{"note":"Ring twice"}`, c.credentials...).want(200)
	c.seen = m.do("PUT", c.path+"/discount-codes/SPRING", "", c.credentials...).want(200).header.Get("Cart-Context")
	quoted := m.askQuote(c, only("B", "B")).wantContains(selecting("B"), `"total":`+eur(400)).quotedCart()
	wantSubtotal(t, quoted.Subtotal, 500)
	wantSubtotal(t, *quoted.Quote.Subtotal, 400)

	rival := c
	rival.checkout = m.openWith(c, only("A"), c.credentials...).want(201).checkout().ID
	m.add(c, `{"sku":"B"}`, c.credentials...)
	c.checkout = m.openWith(c, `{"quote_id":"`+*quoted.Quote.ID+`",`+selecting("B")+`}`, c.credentials...).want(201).checkout().ID
	m.pay(c).want(201)
	m.pay(rival).wantProblem(409, "payment-pending", "")
	m.complete(c, "").want(200).wantContains(selecting("B"), `"total_quantity":2`, `"total":`+eur(400), "SPRING", "Ring twice")
	m.complete(rival, "").wantProblem(409, "checkout-conflict", "")
	wantSubtotal(t, m.do("GET", c.path, "", c.credentials...).wantOmits("SPRING", "Ring twice").cart().Subtotal, 300)
}

func TestUnselectedLinesAreNotChecked(t *testing.T) {
	m, c := openTwoLines(t)
	m.limit(5) // withdraws B
	m.askQuote(c, only("A")).want(200).wantContains(`"messages":[]`)
	m.openWith(c, only("A", "B"), c.credentials...).want(409).wantContains("not_for_sale")
	m.openWith(c, only("A"), m.storefront...).want(201).wantContains(`"key":"sku:A"`)

	c.seen = m.add(c, `{"sku":"GIFT","unit_price":`+eur(0)+`}`, m.storefront...)
	m.limit(0)
	m.openWith(c, only("A"), c.credentials...).want(409).wantContains("hold_unavailable", selecting("A")).wantOmits("not_for_sale")
	m.openWith(c, only("GIFT"), m.storefront...).want(201).wantOmits("holds")

	m.sell(map[string]int64{"A": 110, "B": 220})
	p := m.openWith(c, only("A"), c.credentials...).want(409).wantContains(selecting("A"), `"total":`+eur(110)).problem()
	wantSubtotal(t, p.Cart.Subtotal, 510)
}

func TestQuoteEndpointSeesTheSelection(t *testing.T) {
	m, c := openTwoLines(t)
	m.quoteWith(func(v *rules.View) (quote.Response, error) { // every selection costs 1000
		return quote.Response{Adjustments: []quote.Adjustment{{Type: quote.Fee, Amount: 1000 - v.Subtotal}}}, nil
	})
	for _, body := range []string{"", only("A"), only("B", "A")} {
		id := m.askQuote(c, body).wantContains(`"total":` + eur(1000)).quotedCart().Quote.ID
		m.askQuote(c, only("B")).wantContains(`"total":` + eur(1000))
		m.openWith(c, `{"quote_id":"`+*id+`",`+selecting("B")+`}`, c.credentials...).want(409).wantContains(selecting("B"), eur(600))
	}
	id := m.askQuote(c, only("B", "A")).quotedCart().Quote.ID
	m.openWith(c, `{"quote_id":"`+*id+`",`+selecting("A", "B")+`}`, c.credentials...).want(201)
}

func TestBadSelectionNeverMeansAllLines(t *testing.T) {
	m, c := openTwoLines(t)
	for _, route := range []string{"/quote", "/checkout"} {
		send := func(body string, headers ...string) response {
			return m.do("POST", c.path+route, body, slices.Concat(c.credentials, headers, []string{"Cart-Context", c.seen})...)
		}
		send(only()).wantProblem(422, "validation-failed", "/line_item_ids")
		send(`{"line_item_ids":"A"}`).wantProblem(422, "validation-failed", "/line_item_ids")
		send(`{"line_item_ids":["A"]}`).wantProblem(422, "validation-failed", "/line_item_ids/0")
		send(`{"line_item_ids":[`).want(400)
		send(`line_item_ids[]=A`, "Content-Type", "application/x-www-form-urlencoded").want(415)
		send(only(slices.Repeat([]string{"A"}, 3000)...)).want(413)
		send(only("C")).wantContains(`"cart":`).wantOmits(`"quote":`).wantProblem(409, "checkout-conflict", "")
		send(only("C", "A")).wantContains(selecting("A"), `"total":`+eur(100)).wantProblem(409, "checkout-conflict", "")
	}
	m.add(c, `{"sku":"C","unit_price":`+eur(1)+`}`, m.storefront...)
	m.openWith(c, only("C"), c.credentials...).want(409) // added after the context
	m.do("DELETE", c.path+"/line-items/"+lineID("B").String(), "", c.credentials...).want(200)
	m.openWith(c, only("A"), c.credentials...).want(409) // the checksum covers B
	c.seen = m.do("DELETE", c.path+"/line-items", "", c.credentials...).want(200).header.Get("Cart-Context")
	m.openWith(c, only("A"), c.credentials...).want(409)
	m.do("GET", checkoutsRoute, "", m.admin...).wantContains(`"checkouts":[]`)
}

func TestSelectionIsForwarded(t *testing.T) {
	m, c := openTwoLines(t)
	node := m.forwardingTo(roundTrip(func(r *http.Request) (*http.Response, error) {
		received := httptest.NewRequest(r.Method, r.URL.Path, r.Body)
		received.Header = r.Header
		w := httptest.NewRecorder()
		m.handler.ServeHTTP(w, received)
		return w.Result(), nil
	}))
	node.askQuote(c, only("B")).want(200).wantContains(selecting("B"))
	node.askQuote(c, "null", "Content-Type", "text/plain").want(200).wantContains(`"total":` + eur(500))
}

func TestKeyIsBoundToItsSelection(t *testing.T) {
	m, c := openTwoLines(t)
	open := func(key, body string) response {
		return m.openWith(c, body, slices.Concat(c.credentials, []string{"Idempotency-Key", key})...)
	}
	open("whole", "").want(201).wantOmits("line_item_ids")
	c.checkout = open("both", only("A", "B")).want(201).checkout().ID
	for range 2 { // before and after the sale
		open("both", only("B", "A")).want(201).wantContains(c.checkout)
		for _, other := range [][2]string{{"both", ""}, {"both", only("A")}, {"both", only("C")}, {"whole", only("A", "B")}} {
			open(other[0], other[1]).wantProblem(422, "idempotency-key-reused", "")
		}
		m.complete(c, "").want(200)
	}
}

// The login rewrites both back-end prices in one event, because the customer's catalog prices are newer.
func TestPartialSaleKeepsOtherBackEndPrices(t *testing.T) {
	m, guest := openPricedShop(t)
	c := m.customerScene()
	m.sell(map[string]int64{"A": 100, "X": 100, "Y": 100})
	for _, sku := range []string{"X", "Y"} {
		m.add(guest, `{"sku":"`+sku+`","adjustable":true,"unit_price":`+eur(7)+`}`, m.storefront...)
		m.advance(time.Second)
		m.add(c, `{"sku":"`+sku+`"}`, c.credentials...)
	}
	c.seen = m.merge(guest.created, c.credentials...).want(200).header.Get("Cart-Context")
	c.checkout = m.openWith(c, only("X"), c.credentials...).want(201).checkout().ID
	m.complete(c, "").want(200).wantContains(`"total":` + eur(14))
	m.askQuote(c, only("Y")).want(200).wantContains(`"total":` + eur(14))
}
