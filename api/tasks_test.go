package api

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart/checkout/payment"
)

// turnsTo returns an endpoint whose payments have the given state once they are created. Its refunds fail.
func turnsTo(state payment.State) endpointFunc {
	return func(call payment.Call) (payment.Reply, error) {
		if call.Action == payment.Create {
			return staysOpen(call)
		}
		if call.Action == payment.Refund {
			return payment.Reply{}, errors.New("status 500")
		}
		return payment.Reply{State: state}, nil
	}
}

func TestListTasks(t *testing.T) {
	m := openFullShop(t)
	list := func(query string) response { return m.do("GET", tasksRoute+query, "", m.support...) }
	list("").want(http.StatusOK).wantContains(`{"tasks":[],"next_cursor":null,"counts":{},"dropped_orders":{"count":0,"oldest":null}`)

	node := m.payingWith(turnsTo(payment.Paid), Guard{})
	oweRefund := func() string {
		c := m.priced(m.guestScene())
		node.do("POST", c.payPath(), "", c.credentials...).want(http.StatusOK)
		m.send(c.request("POST "+cancelRoute, m.storefront...)).want(http.StatusOK)
		node.do("POST", c.settlePath(), "", m.storefront...).want(http.StatusServiceUnavailable)
		m.advance(time.Second)
		return c.checkout
	}
	first := oweRefund()
	second := oweRefund()

	var page client.TaskList
	list("?kind=refund_owed&limit=1").want(http.StatusOK).
		wantContains(first, `"attempt":1,"reference":"cs_1"`, `"counts":{"refund_owed":2}`).wantOmits(second).decode(&page)
	list("?kind=refund_owed&limit=1&cursor="+*page.NextCursor).wantContains(second, `"next_cursor":null`).wantOmits(first)
	list("?checkout_id="+second).wantContains(second, `"counts":{"refund_owed":2}`).wantOmits(first)
	list("?checkout_id=other").wantProblem(http.StatusUnprocessableEntity, "validation-failed", "/checkout_id")
	list("?kind=refund_withheld").wantContains(`"tasks":[]`)
	for _, cursor := range []string{*page.NextCursor, "AAAA", "!"} {
		list("?cursor="+cursor).wantProblem(http.StatusBadRequest, "malformed-request", "")
	}
	list("?kind=other").wantProblem(http.StatusUnprocessableEntity, "validation-failed", "/kind")
}

func TestCheckoutShowsThatItsPaymentIsProcessing(t *testing.T) {
	const processing = `"processing":true`
	m := openFullShop(t)
	node := m.payingWith(turnsTo(payment.Processing), Guard{})
	c := m.priced(m.guestScene())
	node.do("POST", c.payPath(), "", m.storefront...).want(http.StatusOK).wantOmits(processing)
	node.do("POST", c.settlePath(), "", m.storefront...).want(http.StatusOK)
	m.send(c.request("GET "+checkoutRoute, c.credentials...)).want(http.StatusOK).wantContains(processing).wantOmits("managed")
	m.advance(2 * time.Hour)
	m.do("GET", checkoutsRoute+"?state=expired&payment_state=pending", "", m.support...).wantContains(processing)
	m.send(c.request("POST "+failRoute, m.support...)).want(http.StatusOK).wantOmits(processing)
}

func TestCheckoutShowsThatItWasErased(t *testing.T) {
	m := openFullShop(t)
	c := m.priced(m.guestScene())
	m.send(c.request("GET "+checkoutRoute, m.support...)).want(http.StatusOK).wantOmits("erased")
	m.send(c.request("POST "+eraseRoute, m.admin...)).want(http.StatusOK)
	m.send(c.request("GET "+checkoutRoute, m.support...)).want(http.StatusOK).wantContains(`"erased":true`)
}
