package api

import (
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart/checkout"
)

func TestListCheckoutsByPaymentState(t *testing.T) {
	m := openFullShop(t)
	want := func(query string, ids ...string) {
		t.Helper()
		if got := m.listed(checkoutsRoute + "?limit=1&payment_state=" + query); !slices.EqualFunc(got, ids, strings.HasPrefix) {
			t.Errorf("%s: got %v, want %v", query, got, ids)
		}
	}
	for state, route := range map[string]string{"failed": failRoute, "completed": completeRoute, "cancelled": cancelRoute} {
		c := m.paying(m.cartScene())
		m.send(c.request("POST "+route, m.storefront...)).want(200)
		want(state, c.checkout)
	}
	m.guestScene()
	stuck := m.paying(m.cartScene())
	m.advance(checkout.DefaultTTL + time.Minute)
	recent := m.paying(m.cartScene())
	want("pending", stuck.checkout, recent.checkout)
	want("pending&state=expired", stuck.checkout)
	m.advance(checkout.LatePayment)
	want("pending", recent.checkout)
	want("expired", stuck.checkout)
	m.do("GET", checkoutsRoute+"?payment_state=stuck", "", m.admin...).want(422)
}

func TestListCheckoutsByPaymentReference(t *testing.T) {
	m := openFullShop(t)
	want := func(query string, ids ...string) {
		t.Helper()
		if got := m.listed(checkoutsRoute + "?limit=1&payment_reference=" + query); !slices.EqualFunc(got, ids, strings.HasPrefix) {
			t.Errorf("%s: got %v, want %v", query, got, ids)
		}
	}
	refer := func(c scene, attempt, reference string) {
		m.do("PATCH", checkoutsRoute+"/"+c.checkout+"/payments/"+attempt, `{"reference":"`+reference+`"}`, m.storefront...).want(200)
	}
	retried := m.paying(m.cartScene())
	refer(retried, "1", "pi_declined")
	m.send(retried.request("POST "+failRoute, m.storefront...)).want(200)
	m.pay(retried).want(201)
	refer(retried, "2", "pi_50% off")
	m.complete(retried, `{"attempt":1}`).want(200)
	m.advance(time.Second)
	other := m.paying(m.cartScene())
	refer(other, "1", "pi_declined")
	m.paying(m.cartScene())

	want("pi_declined", retried.checkout, other.checkout)
	want("pi_declined&state=open", other.checkout)
	want("pi_50%25+off", retried.checkout)
	want("pi_")
	want("pi_%25")
	want("PI_DECLINED")

	var page client.CheckoutList
	m.do("GET", checkoutsRoute+"?limit=1&payment_reference=pi_declined", "", m.support...).want(200).decode(&page)
	m.do("GET", checkoutsRoute+"?payment_reference=other&cursor="+*page.NextCursor, "", m.support...).want(400)
	for _, bad := range []string{"%00", "%ff", strings.Repeat("x", checkout.MaxReference+1)} {
		m.do("GET", checkoutsRoute+"?payment_reference="+bad, "", m.support...).wantProblem(422, "validation-failed", "/payment_reference")
	}
}
