package payment_test

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	"cartd/cart/hold"
)

// situation is a payment at the provider, and the state of its checkout after scheduled checks.
type situation struct {
	method string
	change func(*charge) // nil to leave the page open
	down   bool          // the endpoint does not respond
	want   string
}

func (s situation) arrange(w *world, o order) {
	if s.change != nil {
		w.atProvider(o, 1, s.change)
	}
	w.routeBy(func(st step) trip { return trip{dropped: s.down && st.endpoint} })
}

func TestCheckOfAPendingAttempt(t *testing.T) {
	for name, s := range map[string]situation{
		"open":       {card, nil, false, "open: pending*"},
		"processing": {card, process, false, "open: pending*"},
		"error":      {card, decline, true, "open: pending*"},
		"failed":     {card, decline, false, "open: failed*"},
		"paid":       {card, payOnPage, false, "completed: completed"},
		"approved":   {wallet, payOnPage, false, "completed: completed"},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(s.method)
				s.arrange(w, o)
				w.until(15 * time.Second)
				w.wantCalls("15s status 1")
				w.wantState(o, s.want)
			})
		})
	}
}

// The shopper never returns, and acts after the last check before the expiry.
func TestCheckAtTheExpiry(t *testing.T) {
	for name, s := range map[string]situation{
		"canceled":   {card, nil, false, "expired: failed"},
		"stays open": {transfer, nil, false, "expired: failed*"},
		"approved":   {wallet, payOnPage, false, "expired: failed"},
		"processing": {card, process, false, "expired: pending*"},
		"error":      {card, nil, true, "expired: pending*"},
		"paid":       {card, payOnPage, false, "completed: completed"},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(s.method)
				w.until(w.ttl - time.Second)
				w.takeSteps()
				s.arrange(w, o)
				w.until(w.ttl)
				w.wantCalls("2m0s cancel 1")
				w.until(w.ttl + time.Minute)
				w.wantState(o, s.want)
				if strings.Contains(s.want, "failed") {
					w.equal("mugs", w.mugsTaken(), hold.Usage{})
					n.pay(must(w.open(w.staff, o.basket)), card, "action-required 1")
				}
			})
		})
	}
}

func TestCheckOfAnEndedAttempt(t *testing.T) {
	for name, s := range map[string]situation{
		"canceled":   {card, nil, false, "open: failed"},
		"stays open": {transfer, nil, false, "open: failed*"},
		"approved":   {wallet, payOnPage, false, "open: failed"},
		"processing": {card, process, false, "open: failed*"},
		"error":      {card, decline, true, "open: failed*"},
		"paid":       {card, payOnPage, false, "completed: completed"},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(s.method)
				w.until(5 * time.Second)
				w.staffFails(o, 1)
				s.arrange(w, o)
				w.until(20 * time.Second)
				w.wantCalls("20s cancel 1")
				w.wantState(o, s.want)
			})
		})
	}
}

// A call for the status takes the money after the attempt has ended, and its response is lost.
func TestQuietPeriod(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(w *world, n *node, o order)
		want string
	}{
		"replaced": {func(_ *world, n *node, o order) { n.pay(o, refused, "unpaid Declined.") }, "completed: completed failed"},
		"failed":   {func(w *world, _ *node, o order) { w.staffFails(o, 1) }, "completed: completed"},
		"canceled": {func(w *world, _ *node, o order) { w.staffCancels(o) }, "cancelled: cancelled"},
		"failed by a node that crashes": {
			func(w *world, _ *node, o order) { must(w.ledger.FailPayment(w.t.Context(), o.id, 1)) }, "completed: completed",
		},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(wallet)
				w.atProvider(o, 1, payOnPage)
				w.until(13 * time.Second)
				w.setRoute("status", trip{request: 9 * time.Second, lost: true})
				var returning sync.WaitGroup
				returning.Go(func() { n.settle(o, unavailable) })
				w.until(14 * time.Second)
				c.end(w, n, o)
				returning.Wait()
				w.until(time.Minute)
				w.wantState(o, c.want)
				paid := w.provider.get(attemptID{o.id, 1})
				w.equal("captured, and refunded", []bool{paid.captured, paid.refunded}, []bool{true, name == "canceled"})
			})
		})
	}
}

func TestLatePaymentIsRefunded(t *testing.T) {
	for name, preventSale := range map[string]func(w *world, n *node, o order){
		"canceled":                 func(w *world, _ *node, o order) { w.staffCancels(o) },
		"paid by another attempt":  func(_ *world, n *node, o order) { n.pay(o, invoice, "completed") },
		"another checkout is sold": func(w *world, n *node, o order) { n.pay(w.rivalOf(o), invoice, "completed") },
		"another is being paid":    func(w *world, _ *node, o order) { w.backEndPays(w.rivalOf(o)) },
		"sold out":                 func(w *world, _ *node, _ order) { w.backEndPays(w.newOrder(mugs(1))) },
		"erased":                   func(w *world, _ *node, o order) { w.eraseCart(o.basket) },
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(transfer)
				w.staffFails(o, 1)
				preventSale(w, n, o)
				w.atProvider(o, 1, payOnPage)
				w.skip(checkout.MaxWatchInterval)
				w.equal("refunded", w.provider.get(attemptID{o.id, 1}).refunded, true)
				synctest.Sleep(checkout.MinWatchInterval)
				w.wantNoWatches()
				w.equal("statistics", n.Stats(), payment.Stats{Refunded: 1})
			})
		})
	}
}

func TestLatePaymentEndsALaterAttempt(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(transfer)
		n.pay(o, card, "action-required 2")
		w.atProvider(o, 1, payOnPage)
		w.atProvider(o, 2, payOnPage)
		w.takeSteps()
		n.nudge(o, "completed")
		w.until(time.Minute)
		w.wantCalls("0s cancel 1", "0s cancel 2", "0s refund 2", "15s cancel 2")
		w.wantState(o, "completed: completed cancelled")
	})
}

func TestLatePaymentWaitsForABackEnd(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(transfer)
		w.staffFails(o, 1)
		w.backEndPays(o)
		w.atProvider(o, 1, payOnPage)
		w.until(20 * time.Second)
		w.wantState(o, "open: failed* pending")
		w.staffFails(o, 2)
		w.until(30 * time.Second)
		w.wantState(o, "completed: completed failed")
	})
}

func TestRefundIsRetried(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		w.atProvider(o, 1, payOnPage)
		w.staffCancels(o)
		w.setRoute("refund", trip{dropped: true})
		w.until(50 * time.Second)
		since := w.began.Add(15 * time.Second).UTC()
		w.equal("watches", w.watches(), checkout.WatchStats{Live: 1, Refunds: 1, OldestRefund: since, OldestUnaccepted: since})
		w.equal("statistics", n.Stats(), payment.Stats{RefundsFailed: 3})
		w.takeSteps()
		w.setRoute("refund", trip{lost: true})
		w.until(5 * time.Minute)
		w.wantCalls("1m15s cancel 1", "1m15s refund 1", "2m15s cancel 1")
		w.wantNoWatches()
		w.equal("statistics at the end", n.Stats(), payment.Stats{Refunded: 1, RefundsFailed: 4})
	})
}

func TestRefundThatTheEndpointForgets(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := w.newOrder()
		w.setRoute("create", trip{response: time.Second})
		time.AfterFunc(time.Millisecond, func() { w.staffCancels(o) })
		n.pay(o, invoice, "closed")
		w.until(time.Minute)
		w.wantCalls("0s create 1", "1s refund 1", "16s cancel 1", "16s refund 1")
		w.wantNoWatches()
		w.equal("statistics", n.Stats(), payment.Stats{Refunded: 1})
	})
}

// loseCheckout deletes a checkout without an erasure.
func (w *world) loseCheckout(o order) {
	w.execute("DELETE FROM cartd_ledger_checkouts WHERE id = ?", o.id[:])
}

func TestRefundIsWithheld(t *testing.T) {
	for name, lose := range map[string]func(w *world, o order){
		"missing checkout": (*world).loseCheckout,
		"accepted loss":    func(w *world, _ order) { must(w.ledger.Accept(w.t.Context(), time.Now())) },
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(card)
				w.atProvider(o, 1, payOnPage)
				w.staffCancels(o)
				lose(w, o)
				w.until(time.Minute)
				w.skip(checkout.RefundReviewPeriod - time.Hour)
				w.equal("watches", w.watches(), checkout.WatchStats{Live: 1, Withheld: 1})
				w.skip(time.Hour)
				w.wantNoWatches()
				w.equal("refunded", w.provider.get(attemptID{o.id, 1}).refunded, false)
				w.equal("statistics", n.Stats(), payment.Stats{RefundsWithheld: 1})
			})
		})
	}
}

// Staff may have seen the money at the provider, and completed the checkout for it.
func TestRefundIsWithheldAfterACompletionByHand(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(transfer)
		w.staffFails(o, 1)
		w.atProvider(o, 1, payOnPage)
		must(w.staff.Complete(w.t.Context(), o.id, backEnd, "by hand", 0))
		w.until(time.Minute)
		w.equal("watches", w.watches(), checkout.WatchStats{Live: 1, Withheld: 1})
		w.equal("refunded", w.provider.get(attemptID{o.id, 1}).refunded, false)
	})
}

func TestRefundByStaffEndsTheReview(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		w.atProvider(o, 1, payOnPage)
		w.loseCheckout(o)
		w.until(20 * time.Second)
		w.equal("watches", w.watches(), checkout.WatchStats{Live: 1, Withheld: 1})
		w.atProvider(o, 1, func(c *charge) { c.act(payment.Refund) })
		w.until(30 * time.Second)
		w.wantNoWatches()
	})
}
