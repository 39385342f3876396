package api

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart/checkout"
	"cartd/cart/rules"
)

func TestAddresses(t *testing.T) {
	m := openFullShop(t)
	c := m.customerScene()
	const fields = `"shipping_address":{"name":"Ada \"L\"","city":"Köln","country":"DE"},"billing_address":{"country":"GB"},"shipping_option":"express"`
	m.do("GET", c.path, "", c.credentials...).wantOmits("shipping_", "billing_")
	a := m.do("PATCH", c.path, "{"+fields+"}", append(c.credentials, "Prefer", "return=minimal")...).want(200).wantContains(fields, `"line_items":[]`)
	c.seen = a.header.Get("Cart-Context")
	for _, path := range []string{c.path, c.path + "/events", c.path + "/explanation", checkoutsRoute + "/" + m.withCheckout(c).checkout} {
		m.do("GET", path, "", m.admin...).want(200).wantContains(fields)
	}
	if export := m.do("GET", "/v1/customers/"+c.customer, "", m.admin...).want(200); strings.Count(string(export.body), fields) != 2 {
		t.Errorf("want the addresses in the cart and in one checkout, got %s", export.body)
	}
	for body, pointer := range map[string]string{
		`{"shipping_address":{"city":"Köln"}}`:               "/shipping_address/country",
		`{"billing_address":{"country":"Germany"}}`:          "/billing_address/country",
		`{"billing_address":{"country":"DE","line1":1}}`:     "/billing_address/line1",
		`{"billing_address":{"country":"DE","name":"a\n1"}}`: "/billing_address/name",
		`{"shipping_address":"Köln"}`:                        "/shipping_address",
	} {
		m.do("PATCH", c.path, body, c.credentials...).wantProblem(422, "validation-failed", pointer)
	}
	m.do("PATCH", c.path, `{"shipping_address":{"country":"FR"},"billing_address":null,"shipping_option":null}`, c.credentials...).
		wantContains(`"shipping_address":{"country":"FR"},"metadata"`)
}

func TestBackEndRepricesALine(t *testing.T) {
	m, c := openPricedShop(t)
	line := c.path + "/line-items/" + c.LineItems[0].ID
	m.do("PATCH", line, `{"unit_price":`+eur(80)+`,"adjustable":true}`, m.storefront...).wantContains(`"quantity":1,"unit_price":` + eur(80) + `,"adjustable":true`)
	m.do("PATCH", line, `{"quantity":3}`, c.credentials...).wantContains(`"subtotal":` + eur(240))
	m.do("PATCH", line, `{"unit_price":`+eur(70)+`,"quantity_delta":1}`, m.storefront...).wantContains(`"subtotal":` + eur(280)).wantOmits("adjustable")
	m.do("PATCH", line, `{"quantity":5}`, c.credentials...).want(422)
	m.do("PATCH", line, `{"adjustable":false}`, m.storefront...).wantProblem(422, "validation-failed", "/adjustable")
	m.do("PATCH", line, `{"unit_price":{"amount":1,"currency":"USD"}}`, m.storefront...).want(409)
	m.do("POST", c.path+lineItemsPath, `{"sku":"A","adjustable":true}`, c.credentials...).wantProblem(422, "validation-failed", "/adjustable")
	m.do("DELETE", line, "", c.credentials...).want(200)
	m.do("PATCH", line, `{"unit_price":`+eur(60)+`}`, m.storefront...).wantProblem(404, "line-item-not-found", "")
}

func TestFurtherTokens(t *testing.T) {
	m := openFullShop(t)
	c, other := m.cartScene(), m.cartScene()
	var issued client.IssuedToken
	m.do("POST", c.path+"/tokens", "", m.storefront...).want(201).decode(&issued)
	m.do("GET", other.path, "", "Cart-Token", issued.Token).want(404)
	m.advance(time.Until(issued.ExpiresAt) - time.Hour)
	m.do("PATCH", c.path, `{"note":"x"}`, "Cart-Token", issued.Token).want(200)
	m.advance(2 * time.Hour)
	m.do("GET", c.path, "", "Cart-Token", issued.Token).want(404)
	m.do("GET", c.path, "", c.credentials...).want(200)
}

// A body with one of the opening's fields is either honored or rejected, also if another node forwards it.
func TestOpeningBody(t *testing.T) {
	m, c := openPricedShop(t)
	for _, node := range []*shop{m.shop, m.forwardingTo(&handlerOwner{Handler: m.handler})} {
		for _, blank := range []string{"", "{}", "null\n"} {
			node.openWith(c, blank, append(c.credentials, "Content-Type", "text/plain")...).wantContains(`"adjustments":[],"total":` + eur(100))
		}
		fee := func(amount string) string {
			return `{"adjustments":[{"type":"fee","label":"Wrap","amount":` + amount + `}]}`
		}
		node.openWith(c, `{"quote_id":null,"total":`+eur(2249)+`}`, m.storefront...).wantProblem(400, "malformed-request", "")
		node.openWith(c, fee(eur(20)), m.storefront...).wantContains(`"total":` + eur(120))
		node.openWith(c, fee(eur(-101)), m.storefront...).wantProblem(422, "validation-failed", "/adjustments")
		node.openWith(c, fee(`{"amount":20,"currency":"USD"}`), m.storefront...).wantProblem(409, "currency-mismatch", "/adjustments/0/amount/currency")
		node.openWith(c, fee(eur(-20)), c.credentials...).wantProblem(422, "validation-failed", "/adjustments")
		node.openWith(c, `{"private_metadata":{"a":"b"}}`, c.credentials...).wantProblem(422, "validation-failed", "/private_metadata")
		node.openWith(c, `{"expected_total":`+eur(99)+`}`, c.credentials...).want(409)
		node.openWith(c, `{"expected_total":{"amount":100,"currency":"USD"}}`, c.credentials...).want(409)
	}
}

func TestUnpricedCheckoutHasNoTotal(t *testing.T) {
	m := openFullShop(t)
	c := m.guestScene()
	m.send(c.request("GET "+checkoutRoute, c.credentials...)).wantContains(`"total":null`, `"price_missing"`)
	m.send(c.request("POST "+paymentsRoute, m.storefront...)).wantProblem(422, "validation-failed", "")
}

func TestSecondCardAfterADecline(t *testing.T) {
	m := openFullShop(t)
	c := m.priced(m.cartScene())
	path := checkoutsRoute + "/" + c.checkout
	rival := m.openWith(c, `{"adjustments":[{"type":"fee","label":"Wrap","amount":`+eur(1)+`}]}`, m.storefront...).want(201).header.Get("Location")
	post := func(path, body string) response { return m.do("POST", path, body, m.storefront...) }
	var first, second client.PaymentAttempt
	post(path+"/payments", "").want(201).wantContains(`"attempt":1,"state":"pending"`, `"total":`+eur(1400)).decode(&first)
	m.do("PATCH", path+"/payments/1", `{"reference":"pi_1"}`, m.storefront...).want(200)
	post(path+"/payments", "").want(200).wantContains(first.IdempotencyKey, `"reference":"pi_1"`)
	m.do("GET", path, "", m.storefront...).wantContains(first.IdempotencyKey, "pi_1")
	m.do("GET", path, "", c.credentials...).wantContains(`"payment":{"attempt":1,"state":"pending","started_at"`).wantOmits(first.IdempotencyKey, "pi_1")
	for _, a := range []response{post(rival+"/payments", ""), post(rival+"/complete", ""), m.do("POST", path+"/cancel", "", c.credentials...)} {
		a.wantContains(`"checkout_id":"`+c.checkout+`","attempt":1`).wantProblem(409, "payment-pending", "")
	}
	for _, unknown := range []string{"0", "2", "x", "99999999999999999999"} {
		post(path+"/payments/"+unknown+"/fail", "").wantProblem(404, "checkout-not-found", "")
	}

	post(path+"/payments/1/fail", "").want(200).wantContains(`"state":"failed"`)
	post(path+"/payments", "").want(201).decode(&second)
	if second.Attempt != 2 || second.IdempotencyKey == first.IdempotencyKey {
		t.Errorf("got %+v after %+v", second, first)
	}
	post(path+"/payments/1/fail", "").want(200).wantContains(`"attempt":1,"state":"failed"`, first.IdempotencyKey)
	m.do("PATCH", path+"/payments/1", `{"reference":"pi_1"}`, m.storefront...).wantProblem(409, "checkout-closed", "")
	post(path+"/complete", `{"attempt":2}`).want(200).wantContains(`"payment":{"attempt":2,"state":"completed"`)
	post(path+"/complete", `{"attempt":1}`).wantProblem(409, "checkout-closed", "")
	post(path+"/payments/2/fail", "").wantProblem(409, "checkout-closed", "")
	post(rival+"/payments", "").wantContains(`"sold_by":"`+c.checkout).wantProblem(409, "checkout-conflict", "")
}

// Webhooks go to the shop, so they carry the fields that shoppers do not see.
func TestCheckoutJSONHasPrivateFields(t *testing.T) {
	c := &checkout.Checkout{PrivateMetadata: []rules.Pair{{Name: "a", Value: "b"}}, Payment: &checkout.Payment{IdempotencyKey: "key", Reference: "pi_1"}}
	withoutPrivateFields(*c) // must not change c
	response{t: t, body: CheckoutJSON(c)}.wantContains(`"private_metadata":{"a":"b"}`, `"idempotency_key":"key","reference":"pi_1"`)
}

func TestCheckoutFilters(t *testing.T) {
	m := openFullShop(t)
	var all []scene
	var times []string
	for range 3 {
		m.advance(time.Minute)
		all = append(all, m.customerScene())
	}
	for i, c := range all[:2] {
		m.advance(time.Minute)
		sold := m.do("POST", checkoutsRoute+"/"+c.checkout+"/complete", `{"order_id":"A&`+"01"[i:i+1]+`"}`, m.storefront...).want(200).checkout()
		times = append(times, url.QueryEscape(sold.CompletedAt.Format(time.RFC3339Nano)))
	}
	for filter, want := range map[string][]int{
		"order=newest":                            {2, 1, 0},
		"order=oldest&order_id=":                  {0, 1, 2},
		"order_id=A%261":                          {1},
		"customer_id=" + all[2].customer:          {2},
		"completed_from=" + times[1]:              {1},
		"completed_before=" + times[1]:            {0},
		"order=newest&completed_from=" + times[0]: {1, 0},
	} {
		var got []int
		for cursor := new(""); cursor != nil; {
			var page client.CheckoutList
			m.do("GET", checkoutsRoute+"?limit=1&"+filter+"&cursor="+*cursor, "", m.admin...).want(200).decode(&page)
			for _, c := range page.Checkouts {
				got = append(got, slices.IndexFunc(all, func(s scene) bool { return s.checkout == c.ID }))
			}
			cursor = page.NextCursor
			if cursor != nil {
				m.do("GET", checkoutsRoute+"?order_id=other&cursor="+*cursor, "", m.admin...).wantProblem(400, "malformed-request", "")
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", filter, got, want)
		}
	}
	m.do("GET", checkoutsRoute+"?order_id=%00", "", m.admin...).wantProblem(422, "validation-failed", "/order_id")
}

func TestPlainAddIsNotParsedForNewFields(t *testing.T) {
	r := &http.Request{Method: "POST", Pattern: lineItemsRoute, Header: http.Header{"Authorization": {"Bearer x"}}}
	body := new(bufferedBody)
	body.WriteString(`{"sku":"adjustable-desk","options":{"name":"Ren\u00e9"}}`)
	r.Body = body
	if n := testing.AllocsPerRun(10, func() { wireOfAll(r) }); n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

func TestSessionActsForAShopper(t *testing.T) {
	m, _ := openPricedShop(t)
	m.quoteWith(springSale)
	server, ctx := httptest.NewServer(m.handler), t.Context()
	t.Cleanup(server.Close)
	connect := func(s *client.Session) *client.ClientWithResponses {
		s.HTTP = server.Client()
		return must(client.NewClientWithResponses(server.URL, client.WithHTTPClient(s)))
	}
	carts := connect(&client.Session{ShopperKey: strings.TrimPrefix(m.storefront[1], "Bearer ")})
	id := must(carts.CreateCartWithResponse(ctx, client.CartCreate{Currency: "EUR", LineItems: []client.LineItemAdd{{SKU: "A"}}})).JSON201.ID
	home := &client.Address{Country: "DE"}
	must(carts.UpdateCartWithResponse(ctx, id, client.CartPatch{ShippingAddress: home, BillingAddress: home, ShippingOption: new("standard")}))
	must(carts.UpdateCartWithResponse(ctx, id, client.CartPatch{BillingAddress: client.NullAddress, ShippingOption: client.Null}))
	m.sell(map[string]int64{"A": 110})
	quoted := must(carts.QuoteCartWithResponse(ctx, id)).JSON200
	if quoted.ShippingAddress == nil || quoted.BillingAddress != nil || quoted.ShippingOption != nil || quoted.Quote.Total.Amount != 150 {
		t.Fatalf("%+v", quoted)
	}
	m.sell(map[string]int64{"A": 120})
	_, err := carts.OpenCheckoutWithResponse(ctx, id, client.ExpectTotal(*quoted.Quote.Total))
	p, ok := errors.AsType[*client.Problem](err)
	if !ok || p.Quote == nil {
		t.Fatalf("got %v, want a conflict with a quote", err)
	}
	sale := must(carts.OpenCheckoutWithResponse(ctx, id, client.ExpectTotal(*p.Quote.Total))).JSON201.ID
	if _, err := carts.StartPaymentWithResponse(ctx, sale); err == nil {
		t.Error("the shopper started a payment")
	}

	office, key := connect(new(client.Session)), client.Header(m.storefront[0], m.storefront[1])
	attempt := must(office.StartPaymentWithResponse(ctx, sale, key)).JSON201
	must(office.UpdatePaymentWithResponse(ctx, sale, attempt.Attempt, client.PaymentPatch{Reference: "pi_1"}, key))
	failed := must(office.FailPaymentWithResponse(ctx, sale, attempt.Attempt, key)).JSON200
	if failed.Total.Amount != 160 || *failed.Reference != "pi_1" || failed.State != client.PaymentStateFailed {
		t.Errorf("%+v", failed)
	}
	link := connect(&client.Session{Token: must(office.CreateTokenWithResponse(ctx, id, key)).JSON201.Token})
	must(link.GetCartWithResponse(ctx, id))
}
