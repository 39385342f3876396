package payment_test

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	"cartd/cart/hold"
	"cartd/cart/privacy"
)

// erase erases a checkout, and waits for the nodes' next poll.
func (w *world) erase(o order) {
	must(w.staff.EraseCheckout(w.t.Context(), o.id, privacy.EraseUnneededOptions))
	synctest.Sleep(1500 * time.Millisecond)
}

func TestErasureCancelsAPendingPayment(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		w.erase(o)
		w.equal("the payment", w.provider.get(attemptID{o.id, 1}).state, payment.Failed)
		w.wantState(o, "cancelled: cancelled*")
		w.equal("mugs", w.mugsTaken(), hold.Usage{})
		n.pay(o, card, "closed")

		synctest.Sleep(time.Minute)
		w.wantNoWatches()
	})
}

func TestPaymentThatOutlivesItsErasureIsRefunded(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(transfer) // its page cannot be closed
		w.erase(o)
		w.atProvider(o, 1, payOnPage)
		w.skip(checkout.MaxWatchInterval)
		w.equal("refunded", w.provider.get(attemptID{o.id, 1}).refunded, true)
	})
}

func TestErasureLeavesAPaymentThatHasSucceeded(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(transfer)
		w.atProvider(o, 1, payOnPage)
		w.erase(o)
		w.wantState(o, "completed: completed")
	})
}

func TestErasureLeavesAProcessingPayment(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startDebit()
		w.erase(o)
		w.wantState(o, "open: pending*")

		w.atProvider(o, 1, succeed)
		n.nudge(o, "completed")
	})
}

func TestErasureLeavesTheBackEndsAttempt(t *testing.T) {
	inShop(t, func(w *world, _ *node) {
		o := w.newOrder()
		w.backEndPays(o)
		w.erase(o)
		w.wantState(o, "open: pending")
	})
}

func TestErasureLeavesThePaymentOfAnotherCheckout(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		rival := w.rivalOf(o)
		w.erase(rival)
		n.pay(rival, card, "closed")
		w.wantState(o, "open: pending*")
	})
}
