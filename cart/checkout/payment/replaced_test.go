package payment_test

import (
	"testing"
	"time"

	"cartd/cart/checkout/payment"
)

// startReplacedDebit returns an open checkout whose debit is running, although its attempt has ended. The shopper tried another
// method during an outage, before the node had seen the debit processing.
func (n *node) startReplacedDebit() order {
	n.w.t.Helper()
	o := n.startPaying(card)
	n.w.atProvider(o, 1, process)
	n.w.atProvider(o, 1, breakDown)
	n.pay(o, refused, "unpaid Declined.")
	n.w.atProvider(o, 1, repair)
	return o
}

func TestReplacedDebitIsRefundedAfterAWeek(t *testing.T) {
	for name, next := range map[string]func(*world, order) order{
		"same checkout":    func(_ *world, o order) order { return o },
		"another checkout": (*world).rivalOf,
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startReplacedDebit()
				n.pay(next(w, o), invoice, "completed")
				w.skip(8 * day)
				w.purge()

				w.atProvider(o, 1, succeed)
				w.skip(time.Hour)
				w.skip(time.Hour)
				w.equal("statistics", n.Stats(), payment.Stats{Refunded: 1})
				w.wantNoWatches()
			})
		})
	}
}

// The copy sells the order a second time, to the other payment. That sale must not count against the debit.
func TestOldCopyKeepsTheDebitOfADeliveredOrder(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startReplacedDebit()
		n.pay(o, transfer, "action-required 3")
		restore := w.copyLedger()
		w.atProvider(o, 1, succeed)
		n.nudge(o, "completed")
		w.skip(8 * day)

		restore()
		w.atProvider(o, 1, breakDown)
		w.atProvider(o, 3, payOnPage)
		n.settle(o, "completed")

		w.atProvider(o, 1, repair)
		n.nudge(o, "completed")
		w.equal("withheld", w.watches().Withheld, int64(1))
		w.equal("refunded", w.provider.get(attemptID{o.id, 1}).refunded, false)
	})
}

func TestSettleReportsAReplacedDebit(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(n *node, o order)
		want      string
	}{
		"running":              {func(*node, order) {}, "processing"},
		"checkout has expired": {func(n *node, _ order) { n.w.skip(8 * day) }, "processing"},
		"another page is open": {func(n *node, o order) {
			n.pay(o, card, "action-required 3")
			n.pay(o, card, "action-required 3") // the shopper can still return to it
		}, "processing"},
		"paid":             {func(n *node, o order) { n.w.atProvider(o, 1, succeed) }, "completed"},
		"bounced":          {func(n *node, o order) { n.w.atProvider(o, 1, bounce) }, "unpaid"},
		"paid another way": {func(n *node, o order) { n.pay(o, invoice, "completed") }, "completed"},
		"rival is sold":    {func(n *node, o order) { n.pay(n.w.rivalOf(o), invoice, "completed") }, "closed"},
		"canceled":         {func(n *node, o order) { n.cancel(o, "") }, "closed"},
		"being refunded by an older node": {func(n *node, _ order) {
			n.w.skip(8 * day)
			n.w.execute("UPDATE cartd_ledger_watches SET refund_since = ? WHERE attempt = 1", n.w.staff.Now().UnixMilli())
		}, "closed"},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(_ *world, n *node) {
				o := n.startReplacedDebit()
				c.meanwhile(n, o)
				n.settle(o, c.want)
				n.nudge(o, c.want)
			})
		})
	}
}
