package payment_test

import (
	"testing"
	"time"

	"cartd/cart/checkout/payment"
	"cartd/cart/hold"
)

func TestShopperGivesUp(t *testing.T) {
	for name, c := range map[string]struct {
		situation
		response string
	}{
		"canceled":   {situation{card, nil, false, "cancelled: failed*"}, ""},
		"stays open": {situation{transfer, nil, false, "open: pending*"}, "payment-pending"},
		"processing": {situation{card, process, false, "open: pending*"}, "payment-pending"},
		"error":      {situation{card, nil, true, "open: pending*"}, "payment-pending"},
		"paid":       {situation{card, payOnPage, false, "completed: completed"}, "checkout-closed"},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(c.method)
				c.arrange(w, o)
				n.cancel(o, c.response)
				w.wantCalls("0s cancel 1")
				w.wantState(o, c.want)
				w.equal("the mug is free", w.mugsTaken() == hold.Usage{}, c.response == "")
			})
		})
	}
}

func TestShopperCannotEndOtherAttempts(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		strangers := n.startPaying(card)
		own := w.newOrder()
		w.backEndPays(own)
		strangers.shopper = own.shopper
		n.cancel(own, "payment-pending")
		n.cancel(strangers, "checkout-not-found")
		w.wantCalls()
	})
}

func TestUnreadablePaymentIsReplaced(t *testing.T) {
	for name, next := range map[string]func(*world, order) order{
		"same checkout":    func(_ *world, o order) order { return o },
		"another checkout": (*world).rivalOf,
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(card)
				w.atProvider(o, 1, breakDown)
				n.pay(o, card, unavailable)
				n.pay(next(w, o), invoice, "completed")
				w.atProvider(o, 1, payOnPage)
				w.atProvider(o, 1, repair)
				w.until(time.Minute)
				w.equal("statistics", n.Stats(), payment.Stats{Refunded: 1})
			})
		})
	}
}

func TestReplacedPaymentStillBuys(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		w.atProvider(o, 1, payOnPage)
		w.atProvider(o, 1, breakDown)
		n.pay(o, wallet, "action-required 2")
		w.atProvider(o, 1, repair)
		w.until(time.Minute)
		w.wantState(o, "completed: completed cancelled")
	})
}

func TestUnreadableDebitIsNotReplaced(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startDebit()
		w.atProvider(o, 1, breakDown)
		other := w.boot(clock{})
		other.pay(o, invoice, unavailable)
		other.pay(w.rivalOf(o), invoice, unavailable)
		w.wantState(o, "open: pending*")
	})
}

func TestHangingProviderDoesNotHideTheNextPayment(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		w.routeBy(func(s step) trip {
			if s.name == "cancel" && s.attempt < 4 {
				return trip{request: time.Minute, dropped: true}
			}
			return trip{}
		})
		n.pay(o, wallet, "action-required 2")
		n.pay(o, transfer, "action-required 3")
		n.pay(o, card, "action-required 4")
		n.settle(o, "action-required 4")
		n.nudge(o, unavailable)
		w.atProvider(o, 4, payOnPage)
		n.settle(o, "completed")
	})
}

func TestUnreadablePaymentStaysUnlessItIsReplaced(t *testing.T) {
	for name, prepare := range map[string]func(*world){
		"expired":  func(w *world) { w.skip(w.ttl) },
		"restored": func(w *world) { w.execute("UPDATE cartd_ledger_watches SET fields_hash = ''") },
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(card)
				w.atProvider(o, 1, breakDown)
				prepare(w)
				n.pay(o, invoice, unavailable)
				w.equal("mugs", w.mugsTaken(), hold.Usage{Pending: 1})
			})
		})
	}
}

func TestShopperWhoHasPaidIsNotSentToPayAgain(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(transfer)
		n.pay(o, card, "action-required 2")
		w.atProvider(o, 1, payOnPage)
		w.setRoute("Sell", trip{dropped: true})
		n.settle(o, unavailable)
	})
}

func TestShopperGivesUpAtASlowProvider(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		w.setRoute("cancel", trip{request: 8 * time.Second})
		n.cancel(o, "payment-pending")
		w.equal("the wait", time.Since(w.began), 3*time.Second)
		w.until(20 * time.Second)
		n.cancel(o, "")
	})
}
