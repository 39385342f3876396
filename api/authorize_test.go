package api

import (
	"testing"

	"cartd/api/client"
)

func TestSupportSeesNoPrivateMetadata(t *testing.T) {
	m, c := openPricedShop(t)
	const opening = `{"private_metadata":{"risk":"high"},"holds":[{"key":"seat","quantity":1,"limit":5}]}`
	c.checkout = m.openWith(c, opening, m.storefront...).want(201).checkout().ID
	m.send(c.request("POST "+paymentsRoute, m.storefront...)).want(201)
	m.send(c.request("PATCH "+paymentRoute, m.storefront...)).want(200)

	for _, node := range []*shop{m.shop, m.with(func(o *Options) { o.Dev = true })} {
		for _, route := range []string{"GET " + checkoutRoute, "GET " + checkoutsRoute} {
			node.send(c.request(route, m.support...)).wantContains(`"reference":"pi_1"`, `"key":"seat"`).wantOmits("private_metadata")
			node.send(c.request(route, m.admin...)).wantContains(`"private_metadata":{"risk":"high"}`)
		}
	}
}

func TestSupportCannotActForShoppers(t *testing.T) {
	m := openFullShop(t)
	c := m.cartScene()
	m.send(c.request("PATCH "+cartRoute, append(m.support, c.credentials...)...)).want(403)
	m.send(c.request("GET "+myCartRoute, append(m.support, "Cart-Customer", "ada")...)).want(403)
}

func TestSupportFreesAStuckPayment(t *testing.T) {
	m := openFullShop(t)
	stuck := m.stuck(m.cartScene())
	next := m.withCheckout(stuck)
	m.send(next.request("POST "+paymentsRoute, m.storefront...)).wantProblem(409, "payment-pending", "")

	m.do("POST", checkoutsRoute+"/"+stuck.checkout+"/payments/2/fail", "", m.support...).want(404)
	for range 2 {
		m.send(stuck.request("POST "+failRoute, m.support...)).want(200).wantContains(`"state":"failed"`)
	}
	m.send(next.request("POST "+paymentsRoute, m.storefront...)).want(201)
}

func TestSupportCannotEndThePaymentOfAClosedCheckout(t *testing.T) {
	m := openFullShop(t)
	for _, closing := range []string{completeRoute, cancelRoute} {
		c := m.stuck(m.cartScene())
		m.send(c.request("POST "+closing, m.storefront...)).want(200)
		m.send(c.request("POST "+failRoute, m.support...)).wantProblem(409, "checkout-closed", "")
	}
}

func TestLoginEndsReminderTokens(t *testing.T) {
	m := openFullShop(t)
	c := m.guestScene()
	var issued client.IssuedToken
	m.send(c.request("POST "+tokensRoute, m.storefront...)).want(201).decode(&issued)
	reminder := []string{"Cart-Token", issued.Token}
	m.send(c.request("GET "+checkoutRoute, reminder...)).want(200)

	// The shopper follows the link and logs in. That request can be retried, and the client learns of the merge.
	c.token = issued.Token
	for range 2 {
		m.merge(c.created, as(c.customer)...).want(200)
	}
	m.send(c.request("GET "+cartRoute, reminder...)).wantContains("/problems/cart-merged")

	for _, headers := range [][]string{reminder, m.forShopper(reminder...), as("other", reminder...)} {
		for _, route := range []string{"GET " + checkoutRoute, "POST " + cancelRoute} {
			m.send(c.request(route, headers...)).wantProblem(404, "checkout-not-found", "")
		}
	}
	for _, headers := range [][]string{c.credentials, as(c.customer), as(c.customer, reminder...)} {
		m.send(c.request("GET "+checkoutRoute, headers...)).want(200)
	}
}

func TestReminderTokenCannotReplayAnOpeningAfterALogin(t *testing.T) {
	m := openFullShop(t)
	c := m.guestAt("zoe@shop.example", "Zoe Road")
	var issued client.IssuedToken
	m.send(c.request("POST "+tokensRoute, m.storefront...)).want(201).decode(&issued)
	reminder := []string{"Cart-Token", issued.Token}
	open := func(credentials []string) response {
		r := c.request("POST "+openRoute, credentials...)
		r.Header.Set("Idempotency-Key", "the-first-opening")
		return m.send(r)
	}
	open(c.credentials).want(201)
	open(reminder).want(201)
	m.merge(c.created, as(c.customer)...).want(200)

	for _, headers := range [][]string{reminder, m.forShopper(reminder...), as("other", reminder...)} {
		open(headers).wantContains("/problems/cart-merged").wantOmits("Zoe Road")
	}
	for _, headers := range [][]string{c.credentials, m.storefront, as(c.customer, reminder...)} {
		open(headers).want(201)
	}
}
