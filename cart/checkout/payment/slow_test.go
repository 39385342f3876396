package payment_test

import (
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	"cartd/cart/hold"
	"cartd/cart/privacy"
)

// startDebit returns a new checkout whose payment the node has seen processing.
func (n *node) startDebit() order {
	o := n.startPaying(card)
	n.w.atProvider(o, 1, process)
	n.settle(o, "processing")
	return o
}

func TestDebitKeepsItsCheckoutAndUnits(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startDebit()
		w.skip(30 * day)
		w.purge()
		w.wantState(o, "expired: pending*")
		w.equal("mugs", w.mugsTaken(), hold.Usage{Pending: 1})
		n.pay(w.rivalOf(o), invoice, "payment-pending")
		n.cancel(o, "payment-pending")
		w.atProvider(o, 1, succeed)
		n.nudge(o, "completed")
		w.equal("mugs after the sale", w.mugsTaken(), hold.Usage{Sold: 1})
	})
}

func TestProcessingIsRecordedOnce(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startDebit()
		n.nudge(o, "processing")
		w.wantLedgerCalls("Get RecordProcessing Get")
	})
}

func TestPaymentAfterItsAttemptHasExpired(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(w *world, o order)
		want      string
		withheld  int64
	}{
		"nothing competes": {func(*world, order) {}, "completed", 0},
		"purged":           {func(w *world, _ order) { w.purge() }, "completed", 0},
		"erased": {func(w *world, o order) {
			must(w.staff.EraseCheckout(w.t.Context(), o.id, privacy.EraseUnneededOptions))
		}, "closed", 1},
		"sold out": {func(w *world, _ order) {
			w.purge()
			w.backEndPays(w.newOrder(mugs(1)))
		}, "closed", 1},
		"another is being paid before the purge": {func(w *world, o order) {
			o.holds = nil
			w.backEndPays(w.rivalOf(o))
		}, "closed", 1},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startDebit()
				w.ahead.Add(int64(31 * day))
				w.wantState(o, "expired: expired*")
				c.meanwhile(w, o)
				w.atProvider(o, 1, succeed)
				n.nudge(o, c.want)
				w.equal("withheld", w.watches().Withheld, c.withheld)
				w.equal("refunded", w.provider.get(attemptID{o.id, 1}).refunded, false)
			})
		})
	}
}

func TestOldCopyRefundsNothing(t *testing.T) {
	for name, before := range map[string]func(w *world, o order){
		"pending": func(*world, order) {},
		"failed":  func(w *world, o order) { w.staffFails(o, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(transfer)
				before(w, o)
				restore := w.copyLedger()
				w.atProvider(o, 1, payOnPage)
				n.nudge(o, "completed")
				restore()
				w.skip(8 * day)
				w.wantState(o, "completed: completed")
				w.equal("refunded", w.provider.get(attemptID{o.id, 1}).refunded, false)
			})
		})
	}
}

func TestStaffCompleteADebit(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startDebit()
		w.skip(10 * day)
		must(w.staff.Complete(w.t.Context(), o.id, backEnd, "by hand", 1))
		w.wantState(o, "completed: completed")
	})
}

func TestBackEndsAttemptStillExpires(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startDebit()
		w.staffFails(o, 1)
		w.backEndPays(o)
		w.skip(8 * day)
		w.wantState(o, "expired: failed* expired")
		for _, attempt := range []int{0, 2} {
			_, err := w.staff.Complete(w.t.Context(), o.id, backEnd, "", attempt)
			w.equal("the completion", describe(payment.Result{}, err), string(checkout.Closed))
		}
	})
}

// Release 0.6.0 refunds a payment for its age. The provider says "paid" until it has the request.
func TestRefundOfAnOlderNodeIsFinished(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startDebit()
		w.skip(8 * day)
		w.atProvider(o, 1, succeed)
		w.execute("UPDATE cartd_ledger_watches SET refund_since = ?", w.staff.Now().UnixMilli())
		w.setRoute("refund", trip{dropped: true})
		n.nudge(o, unavailable)
		w.routeBy(prompt)
		for range 3 {
			w.skip(checkout.MaxWatchInterval)
		}
		w.wantState(o, "expired: failed")
		w.equal("refunded", w.provider.get(attemptID{o.id, 1}).refunded, true)
		w.equal("mugs", w.mugsTaken(), hold.Usage{})
	})
}

func TestRefundThatTheProviderIsProcessing(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		w.atProvider(o, 1, payOnPage)
		w.atProvider(o, 1, func(c *charge) { c.slowRefund = true })
		w.staffCancels(o)
		since := w.began.UTC()
		accepted := checkout.WatchStats{Live: 1, Refunds: 1, OldestRefund: since, ProcessingRefunds: 1}
		unaccepted := checkout.WatchStats{Live: 1, Refunds: 1, OldestRefund: since, OldestUnaccepted: since}
		n.nudge(o, "closed")
		w.equal("after the request", w.watches(), accepted)

		w.atProvider(o, 1, succeed) // the refund has bounced
		w.setRoute("refund", trip{lost: true})
		w.skip(time.Hour)
		w.equal("without a reply to the next request", w.watches(), unaccepted)
		w.skip(8 * day)
		w.equal("after the next check", w.watches(), accepted)

		w.atProvider(o, 1, move(payment.Processing, payment.Failed))
		w.skip(time.Hour)
		w.wantNoWatches()
	})
}
