package api

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"cartd/api/client"
	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
)

const testPage = "https://pay.example/cs_1"

// endpointFunc is a payment endpoint.
type endpointFunc func(payment.Call) (payment.Reply, error)

func (f endpointFunc) Call(_ context.Context, call payment.Call) (payment.Reply, error) {
	return f(call)
}

// staysOpen is an endpoint whose payments are open until they are canceled.
func staysOpen(call payment.Call) (payment.Reply, error) {
	if call.Action == payment.Cancel {
		return payment.Reply{State: payment.Failed}, nil
	}
	return payment.Reply{State: payment.Open, Reference: "cs_1", URL: testPage}, nil
}

// payingWith returns a node that has the given payment endpoint and limits.
func (m *fullShop) payingWith(e endpointFunc, g Guard) *shop {
	return m.with(func(o *Options) {
		o.Guard = g
		o.Payments = payment.New(payment.Options{Checkouts: o.Checkouts, Ledger: m.ledger.(payment.Ledger), Endpoint: e})
	})
}

func (c scene) payPath() string    { return checkoutsRoute + "/" + c.checkout + "/pay" }
func (c scene) settlePath() string { return checkoutsRoute + "/" + c.checkout + "/settle" }

func TestShopperCancelsAManagedPayment(t *testing.T) {
	m, _ := openPricedShop(t)
	m.limit(1)
	first, second := m.guestScene(), m.guestScene()
	m.do("POST", first.payPath(), "", first.credentials...).want(200)
	m.send(first.request("POST "+cancelRoute, first.credentials...)).want(200).wantContains(`"state":"cancelled"`)
	m.pay(second).want(201)
}

func TestPayAndSettle(t *testing.T) {
	m := openFullShop(t)
	var created payment.Call
	node := m.payingWith(func(call payment.Call) (payment.Reply, error) {
		if call.Action == payment.Create {
			created = call
			return staysOpen(call)
		}
		return payment.Reply{State: payment.Paid, OrderID: "A-1"}, nil
	}, Guard{})
	c := m.priced(m.guestScene())
	node.do("POST", c.settlePath(), "", c.credentials...).want(http.StatusOK).wantContains(`"status":"unpaid"`)

	node.from("192.0.2.7").do("POST", c.payPath(), `{"fields":{"terms":"on"}}`, c.credentials...).want(http.StatusOK).
		wantContains(`{"status":"action-required","url":"`+testPage+`","checkout":{`, `"state":"pending"`).
		wantOmits("managed", "idempotency_key", "reference")
	if !maps.Equal(created.Fields, map[string]string{"terms": "on"}) || created.ClientAddress != netip.MustParseAddr("192.0.2.7") {
		t.Errorf("the endpoint got the fields %v from %v", created.Fields, created.ClientAddress)
	}
	for _, key := range [][]string{m.storefront, m.support} {
		m.send(c.request("GET "+checkoutRoute, key...)).wantContains(`"managed":true`)
	}
	m.send(c.request("POST "+paymentsRoute, m.storefront...)).want(http.StatusOK).wantContains(`"managed":true`)

	node.do("POST", c.settlePath(), "", c.credentials...).want(http.StatusOK).
		wantContains(`{"status":"completed","checkout":{`, `"order_id":"A-1"`).wantOmits("managed")
}

func TestPayLeavesABackEndsAttempt(t *testing.T) {
	m := openFullShop(t)
	c := m.paying(m.guestScene())
	m.do("POST", c.payPath(), "", c.credentials...).wantProblem(http.StatusConflict, "payment-pending", "")
	m.do("POST", c.settlePath(), "", m.storefront...).want(http.StatusOK).wantContains(`"status":"processing"`).wantOmits("managed")
}

func TestPayPassesOnlyAShoppersAddress(t *testing.T) {
	m := openFullShop(t)
	var address netip.Addr
	node := m.payingWith(func(call payment.Call) (payment.Reply, error) {
		address = call.ClientAddress
		return staysOpen(call)
	}, Guard{Proxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.1/32")}})
	pay := func(at *shop, headers func(scene) []string) string {
		c := m.priced(m.guestScene())
		at.from("10.0.0.1").do("POST", c.payPath(), "", append(headers(c), "X-Forwarded-For", "198.51.100.1")...).want(http.StatusOK)
		return address.String()
	}
	guest := func(c scene) []string { return c.credentials }
	owner := node.with(func(o *Options) { o.Relayed = func(*http.Request) bool { return false } })
	for caller, got := range map[string]string{
		"a back end":               pay(node, func(scene) []string { return m.storefront }),
		"a server for its shopper": pay(node, func(c scene) []string { return m.forShopper(c.credentials...) }),
		"another node":             pay(owner, guest),
	} {
		if got != (netip.Addr{}).String() {
			t.Errorf("%s: the endpoint got the address %s", caller, got)
		}
	}
	if got := pay(node, guest); got != "198.51.100.1" {
		t.Errorf("a shopper behind a proxy: the endpoint got the address %s", got)
	}
}

func TestPayLimitsFields(t *testing.T) {
	m := openFullShop(t)
	c := m.priced(m.guestScene())
	var many []string
	for i := range maxPayFields + 1 {
		many = append(many, fmt.Sprintf(`"f%d":""`, i))
	}
	for fields, pointer := range map[string]string{
		strings.Join(many, ","):                                  "/fields",
		`"a":"` + strings.Repeat("é", maxPayFieldValue/2) + `x"`: "/fields/a",
		`"a":1`:  "/fields/a",
		`"":"x"`: "/fields/",
	} {
		m.do("POST", c.payPath(), `{"fields":{`+fields+`}}`, c.credentials...).wantProblem(http.StatusUnprocessableEntity, "validation-failed", pointer)
	}
	longName := `{"fields":{"` + strings.Repeat("n", maxPayFieldName+1) + `":""}}`
	m.do("POST", c.payPath(), longName, c.credentials...).want(http.StatusUnprocessableEntity)
	m.send(c.request("GET "+checkoutRoute, m.storefront...)).wantOmits(`"payment"`)
}

func TestPaymentsAreUnavailable(t *testing.T) {
	m := openFullShop(t)
	c := m.priced(m.guestScene())
	without := m.with(func(o *Options) { o.Payments = nil })
	for _, path := range []string{c.payPath(), c.settlePath()} {
		without.do("POST", path, "", c.credentials...).wantContains("--payment-url").wantProblem(503, "checkout-unavailable", "")
	}
	failing := m.payingWith(func(payment.Call) (payment.Reply, error) { return payment.Reply{}, errors.New("status 502") }, Guard{})
	failing.do("POST", c.payPath(), "", c.credentials...).wantOmits("status 502").wantProblem(503, "checkout-unavailable", "")
	failing.do("POST", c.payPath(), "", m.storefront...).wantContains("status 502").wantProblem(503, "checkout-unavailable", "")
}

func TestPayLimitsAttempts(t *testing.T) {
	m := openFullShop(t)
	const refusal = "Accept the <b>terms</b>."
	node := m.payingWith(func(payment.Call) (payment.Reply, error) {
		return payment.Reply{State: payment.Failed, Message: refusal}, nil
	}, Guard{})
	c := m.priced(m.guestScene())
	for range checkout.MaxAttempts {
		var got client.PaymentResult
		node.do("POST", c.payPath(), "", c.credentials...).want(http.StatusOK).decode(&got)
		if got.Status != client.PaymentResultStatusUnpaid || got.Message == nil || *got.Message != refusal {
			t.Fatalf("got %+v", got)
		}
	}
	a := node.do("POST", c.payPath(), "", c.credentials...)
	a.wantProblem(http.StatusTooManyRequests, "rate-limited", "")
	if got := a.header.Get("Retry-After"); got != "3600" {
		t.Errorf("Retry-After is %s, so clients would retry in vain", got)
	}
}

func TestDailyPayments(t *testing.T) {
	m := openFullShop(t)
	node := m.payingWith(staysOpen, Guard{DailyPayments: 1, DailyBytes: 1})
	first, second, third := m.priced(m.guestScene()), m.priced(m.guestScene()), m.priced(m.guestScene())
	const otherFields = `{"fields":{"terms":"on"}}`

	node.do("POST", first.payPath(), `{`, first.credentials...).want(http.StatusBadRequest) // is not charged
	node.do("POST", first.payPath(), "", first.credentials...).want(http.StatusOK)
	node.do("POST", second.payPath(), "", second.credentials...).wantContains("1 payments per day").wantProblem(429, "rate-limited", "")
	node.do("POST", first.payPath(), otherFields, first.credentials...).wantProblem(429, "rate-limited", "")
	node.do("POST", first.payPath(), "", first.credentials...).want(http.StatusOK).wantContains(testPage, `"attempt":1`)

	node.from("192.0.2.9").do("POST", second.payPath(), "", second.credentials...).want(http.StatusOK)
	node.do("POST", second.payPath(), otherFields, m.storefront...).want(http.StatusOK).wantContains(`"attempt":2`)

	server := m.forShopper(third.credentials...)
	node.do("POST", third.payPath(), "", server...).want(http.StatusOK)
	node.from("192.0.2.10").do("POST", third.payPath(), otherFields, server...).wantContains("a shopper can").wantProblem(429, "rate-limited", "")
}

func TestDailyPaymentsCountAFailedCreate(t *testing.T) {
	m := openFullShop(t)
	node := m.payingWith(func(payment.Call) (payment.Reply, error) { return payment.Reply{}, errors.New("down") }, Guard{DailyPayments: 1})
	c := m.priced(m.guestScene())
	node.do("POST", c.payPath(), "", c.credentials...).want(http.StatusServiceUnavailable)
	node.do("POST", c.payPath(), "", c.credentials...).want(http.StatusTooManyRequests)
}

func TestHungPaymentEndpointLeavesPlainRequests(t *testing.T) {
	m := openFullShop(t)
	called, release := make(chan struct{}), make(chan struct{})
	node := m.payingWith(func(call payment.Call) (payment.Reply, error) {
		close(called)
		<-release
		return staysOpen(call)
	}, Guard{InFlight: 1})
	c := m.priced(m.guestScene())
	var paying sync.WaitGroup
	defer paying.Wait()
	defer close(release)
	paying.Go(func() { node.do("POST", c.payPath(), "", c.credentials...) })
	<-called
	node.do("GET", c.path, "", c.credentials...).want(http.StatusOK)
	node.do("POST", c.path+"/quote", "", c.credentials...).want(http.StatusOK)
}
