package payment_test

import (
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/hold"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// sellVases loads a products file that has only vases. It has a sales limit if one is given.
func (w *world) sellVases(limit ...int64) {
	c := new(rules.Catalogue)
	must(0, c.Put("VASE", rules.Details{UnitPrice: &rules.Money{Amount: 6000, Currency: "EUR"}}))
	for _, n := range limit {
		c.LimitSales("VASE", n)
	}
	w.products.Store(c)
}

// orderVase opens a checkout of a vase at the catalog's price.
func (w *world) orderVase() order {
	add := []rules.Step{{Command: rules.Add{Line: rules.LineRef{SKU: "VASE"}, Quantity: 1}}}
	id, token, _, err := w.carts.Create(w.t.Context(), cart.Access{}, "EUR", add, store.Default)
	return must(w.open(w.staff, basket{id: must(id, err), shopper: cart.Access{Token: &token}}))
}

// obstacle is a change after which a checkout of a vase can start no attempt.
type obstacle struct {
	limit     []int64 // at the opening
	arise     func(*world, order)
	alone     string // the result of Pay without a pending payment
	replacing string // the result of Pay while the page of another payment is open
}

var obstacles = map[string]obstacle{
	"withdrawal": {
		arise: func(w *world, _ order) { w.products.Store(new(rules.Catalogue)) },
		alone: "closed", replacing: string(checkout.Closed),
	},
	"new limit": {
		arise: func(w *world, _ order) { w.sellVases(5) },
		alone: "closed", replacing: string(checkout.Closed),
	},
	"lowered limit": {
		limit: []int64{5},
		arise: func(w *world, _ order) { w.sellVases(0) },
		alone: string(hold.Unavailable), replacing: string(hold.Unavailable),
	},
}

// withEachObstacle runs a test with an open checkout for which the obstacle has not arisen yet.
func withEachObstacle(t *testing.T, test func(*world, *node, order, obstacle)) {
	for name, c := range obstacles {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				w.sellVases(c.limit...)
				test(w, n, w.orderVase(), c)
			})
		})
	}
}

func TestRefusedAttemptCreatesNoPayment(t *testing.T) {
	withEachObstacle(t, func(w *world, n *node, o order, c obstacle) {
		c.arise(w, o)
		n.pay(o, card, c.alone)
		w.wantCalls()
		w.wantState(o, "open:")
	})
}

func TestRefusedAttemptLeavesThePendingPayment(t *testing.T) {
	withEachObstacle(t, func(w *world, n *node, o order, c obstacle) {
		n.pay(o, card, "action-required 1")
		c.arise(w, o)
		n.pay(o, transfer, c.replacing)
		w.wantState(o, "open: pending*")

		w.atProvider(o, 1, payOnPage)
		n.pay(o, transfer, "completed")
	})
}

func TestRefusedAttemptLeavesThePaymentOfAnotherCheckout(t *testing.T) {
	withEachObstacle(t, func(w *world, n *node, o order, c obstacle) {
		n.pay(o, card, "action-required 1")
		rival := w.rivalOf(o)
		c.arise(w, rival)
		n.pay(rival, card, c.alone)
		w.wantState(o, "open: pending*")

		w.atProvider(o, 1, payOnPage)
		n.settle(o, "completed")
	})
}

func TestPaymentCanBeContinuedAfterAWithdrawal(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		w.sellVases()
		o := w.orderVase()
		n.pay(o, card, "action-required 1")
		w.products.Store(new(rules.Catalogue))
		n.pay(o, card, "action-required 1")
	})
}

func TestCompletionWithoutAttemptWaitsForAManagedPayment(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		_, err := w.staff.Complete(w.t.Context(), o.id, backEnd, "paid-at-the-counter", 0)
		w.equal("completing", err, &checkout.PaymentPendingError{Checkout: o.id, Attempt: 1})
		w.wantState(o, "open: pending*")

		w.staffFails(o, 1)
		must(w.staff.Complete(w.t.Context(), o.id, backEnd, "paid-at-the-counter", 0))
		w.skip(time.Minute)
		w.wantState(o, "completed: failed")
	})
}
