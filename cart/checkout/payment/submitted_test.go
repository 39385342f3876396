package payment_test

import (
	"testing"
	"time"

	"cartd/cart/checkout/payment"
	"cartd/cart/hold"
)

// These tests cover the recipe "Order when the debit is submitted" in docs/payments.md.

func TestSubmittedDebitOrdersAtOnce(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(trustedDebit)
		n.settle(o, "action-required 1")
		w.atProvider(o, 1, process)
		n.settle(o, "completed")

		w.skip(2 * day)
		o.holds = nil
		w.addTo(o.basket)
		next := must(w.open(w.staff, o.basket))
		n.pay(next, invoice, "completed")

		w.takeSteps()
		w.atProvider(o, 1, bounce)
		w.skip(8 * day)
		w.purge()
		n.nudge(o, "completed")
		w.wantCalls()
		w.equal("mugs after the bounce", w.mugsTaken(), hold.Usage{Sold: 1})
	})
}

func TestSubmittedDebitOrdersOnCancel(t *testing.T) {
	for name, cancel := range map[string]func(*node, order){
		"expiry":         func(n *node, _ order) { n.w.skip(time.Hour) },
		"another method": func(n *node, o order) { n.pay(o, card, "completed") },
		"shopper":        func(n *node, o order) { n.cancel(o, "checkout-closed") },
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(trustedDebit)
				w.atProvider(o, 1, process)
				cancel(n, o)
				w.wantState(o, "completed: completed")
			})
		})
	}
}

func TestSubmittedDebitThatBoughtNothing(t *testing.T) {
	for name, c := range map[string]struct {
		decide   func(*charge)
		refunded bool
	}{
		"arrives": {succeed, true},
		"bounces": {bounce, false},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(trustedDebit)
				w.atProvider(o, 1, process)
				w.staffCancels(o)
				n.nudge(o, "closed")
				w.skip(12 * day)
				w.equal("refunds in progress", w.watches().ProcessingRefunds, int64(1))

				w.atProvider(o, 1, c.decide)
				w.skip(time.Hour)
				w.equal("refunded", w.provider.get(attemptID{o.id, 1}).refunded, c.refunded)
				w.equal("statistics", n.Stats(), payment.Stats{Refunded: 1})
				w.wantNoWatches()
			})
		})
	}
}
