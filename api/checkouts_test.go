package api

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart/checkout"
)

func TestCheckout(t *testing.T) {
	m := openFullShop(t)
	c := m.cartScene()
	m.do("POST", c.path+lineItemsPath, `{"sku":"TEE","quantity":2,"options":{"size":"M"},"unit_price":{"amount":2500,"currency":"EUR"},
		"title":"Tee","image_url":"https://shop.example/tee.png","metadata":{"gift":"yes"}}`, m.storefront...).want(200)
	m.do("PUT", c.path+"/discount-codes/SPRING", "", c.credentials...).want(200)
	shown := m.do("PATCH", c.path, `{"note":"Ring","email":"a@shop.example","metadata":{"via":"app"}}`, c.credentials...)
	c.seen = shown.header.Get("Cart-Context")
	m.do("POST", c.path+lineItemsPath, `{"sku":"UNSEEN"}`, c.credentials...).want(200)
	openUnder := func(key string) response {
		return m.send(c.request("POST "+openRoute, append(c.credentials, "Idempotency-Key", key)...))
	}

	opened := openUnder("one-tab").want(201).wantContains(`"cart_id":"` + c.ID + `","customer_id":null,"state":"open"`)
	path := opened.header.Get("Location")
	var offer, saw map[string]json.RawMessage
	opened.decode(&offer)
	shown.decode(&saw)
	for _, field := range []string{"line_items", "discount_codes", "note", "email", "metadata", "total_quantity", "subtotal"} {
		if !bytes.Equal(offer[field], saw[field]) {
			t.Errorf("%s: got %s, want %s", field, offer[field], saw[field])
		}
	}
	openUnder("another-tab").want(200).wantContains(string(opened.body))
	m.do("GET", path, "", c.credentials...).want(200).wantContains(string(opened.body))
	m.do("GET", c.path, "", c.credentials...).wantUnits(4)

	for range 2 {
		m.do("POST", path+"/complete", `{"order_id":"A-1"}`, m.storefront...).want(200).wantContains(`"state":"completed"`).wantContains(`"order_id":"A-1"`)
	}
	m.do("GET", c.path, "", c.credentials...).wantUnits(1).wantContains("UNSEEN")
	if a := openUnder("one-tab").want(201).wantContains(`"state":"completed"`); a.header.Get("Idempotent-Replayed") != "true" {
		t.Errorf("the replay lacks Idempotent-Replayed: %v", a.header)
	}
	m.do("POST", path+"/complete", `{"order_id":"A-2"}`, m.storefront...).wantProblem(409, "checkout-closed", "")
	m.do("POST", path+"/cancel", "", c.credentials...).wantProblem(409, "checkout-closed", "")

	stale := openUnder("late").wantContains(`"cart":{"id":"` + c.ID)
	stale.wantProblem(409, "checkout-conflict", "")
	c.seen = stale.header.Get("Cart-Context")
	openUnder("again").want(201).wantContains("UNSEEN")
}

func TestBadCheckouts(t *testing.T) {
	m := openFullShop(t)
	c, other := m.guestScene(), m.guestScene()
	opening := func(headers ...string) response {
		return m.do("POST", c.path+"/checkout", "", append(c.credentials, headers...)...)
	}
	complete := func(c scene) response { return m.send(c.request("POST "+completeRoute, m.storefront...)) }
	opening().wantProblem(428, "precondition-required", "")
	opening("Cart-Context", other.seen).wantProblem(400, "malformed-request", "")
	opening("Cart-Context", c.seen, "If-Match", `"of another time"`).wantProblem(412, "precondition-failed", "")
	m.do("GET", checkoutsRoute+"/x", "", m.storefront...).wantProblem(404, "checkout-not-found", "")

	second := c
	second.seen = m.do("POST", c.path+lineItemsPath, `{"sku":"B"}`, c.credentials...).header.Get("Cart-Context")
	second = m.withCheckout(second)
	complete(second).want(200)
	m.send(c.request("GET "+checkoutRoute, c.credentials...)).want(200).wantContains(`"sold_by":"` + second.checkout)
	complete(c).wantContains(`"sold_by":"`+second.checkout).wantProblem(409, "checkout-conflict", "")
	opening("Cart-Context", m.do("GET", c.path, "", c.credentials...).wantUnits(0).header.Get("Cart-Context")).wantProblem(422, "validation-failed", "")

	m.merge(other.created, as("ada")...).want(200)
	for _, holder := range [][]string{as("ada"), other.credentials} {
		m.send(other.request("POST "+cancelRoute, holder...)).want(200).wantContains(`"state":"cancelled"`)
	}
	complete(other).wantProblem(409, "checkout-closed", "")

	late, tooLate := m.guestScene(), m.guestScene()
	m.advance(checkout.DefaultTTL)
	m.send(late.request("GET "+checkoutRoute, late.credentials...)).wantContains(`"state":"expired"`)
	complete(late).want(200)
	m.advance(checkout.LatePayment + time.Minute)
	complete(tooLate).wantProblem(409, "checkout-closed", "")
}

func TestWithoutALedger(t *testing.T) {
	m := openFullShop(t)
	s := m.with(func(o *Options) { o.Checkouts = nil })
	for route := range routes() {
		if route == "POST "+handoffRoute { // a scene's cart is not an agent's
			s.handOff(s.agent().create("").ref(), true).want(200)
			continue
		}
		c := m.guestScene()
		needsLedger := strings.Contains(route, "/checkout") || route == "GET "+holdsRoute || route == "GET "+limitsRoute || route == "GET "+tasksRoute
		if a := s.send(c.request(route, m.credentialsFor(route, c)...)); needsLedger {
			a.wantProblem(503, "checkout-unavailable", "")
		} else if a.status >= 300 {
			t.Errorf("%s: %d %s", route, a.status, a.body)
		}
	}
}

func TestListCheckouts(t *testing.T) {
	m := openFullShop(t)
	var scenes []scene
	for range 3 {
		m.advance(time.Second)
		scenes = append(scenes, m.guestScene())
	}
	m.send(scenes[1].request("POST "+cancelRoute, m.storefront...)).want(200)
	first, second, third := scenes[0].checkout+" open", scenes[1].checkout+" cancelled", scenes[2].checkout+" open"
	for query, want := range map[string][]string{
		"limit=2": {first, second, third}, "state=open&limit=1": {first, third}, "cart_id=" + scenes[1].ID: {second}, "state=completed": nil,
	} {
		if got := m.listed("/v1/checkouts?" + query); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", query, got, want)
		}
	}
	var page client.CheckoutList
	m.do("GET", "/v1/checkouts?limit=1", "", m.admin...).decode(&page)
	for _, cursor := range []string{"x", *page.NextCursor + "AA", *page.NextCursor + "&state=open", *page.NextCursor + "&cart_id=" + scenes[0].ID} {
		m.do("GET", "/v1/checkouts?cursor="+cursor, "", m.admin...).wantProblem(400, "malformed-request", "")
	}
}

// Opening a checkout counts against the daily byte quota. The request has no body, but the ledger stores a copy of the
// cart.
func TestCheckoutsCountAsDailyBytes(t *testing.T) {
	m := openFullShop(t)
	s, c := m.with(func(o *Options) { o.Guard.DailyBytes = 2000 }), m.cartScene()
	m.do("PATCH", c.path, `{"note":"`+strings.Repeat("x", 2000)+`"}`, c.credentials...).want(200)
	c.checkout = s.send(c.request("POST "+openRoute, c.credentials...)).want(201).checkout().ID
	s.send(c.request("POST "+cancelRoute, c.credentials...)).want(200)
	s.send(c.request("POST "+openRoute, c.credentials...)).wantProblem(429, "rate-limited", "")
}

func TestDeleteReachesTheLedger(t *testing.T) {
	m := openFullShop(t)
	guest, customer := m.guestScene(), m.customerScene()
	for _, c := range []*scene{&guest, &customer} {
		c.seen = m.do("PATCH", c.path, `{"email":"a@shop.example"}`, c.credentials...).want(200).header.Get("Cart-Context")
		*c = m.withCheckout(*c)
		m.do("DELETE", c.path, "", c.credentials...).want(204)
	}
	m.advance(checkout.DefaultTTL) // the erasure would wait for the open checkouts
	stopped, stop := context.WithCancel(t.Context())
	stop()
	m.options.Checkouts.Run(stopped) // Run flushes queued erasures to the ledger before it returns
	m.send(guest.request("GET "+checkoutRoute, m.storefront...)).want(200).wantContains(`"email":null`)
	m.send(guest.request("POST "+completeRoute, m.storefront...)).want(200)
	m.send(customer.request("GET "+checkoutRoute, m.storefront...)).want(200).wantContains(`"email":"a@shop.example"`)
}
