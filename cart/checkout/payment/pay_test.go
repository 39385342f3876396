package payment_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	"cartd/cart/hold"
)

// TestCostOfAManagedPurchase in cart/checkout/postgres counts the round trips of these calls.
func TestCallsOfAPurchase(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		for _, b := range []basket{w.newBasket(), w.newBasket(mugs(1))} {
			o := must(w.open(n.checkouts, b))
			n.pay(o, card, "action-required 1")
			w.atProvider(o, 1, payOnPage)
			n.settle(o, "completed")
			synctest.Sleep(time.Minute)
			w.wantLedgerCalls("Survey Insert Get StartPayment SetWatchedReference Get Sell")
			w.wantState(o, "completed: completed")
		}
	})
}

func TestCreate(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := w.newOrder()
		q := o.request(card)
		q.ClientAddress = netip.MustParseAddr("192.0.2.7")
		r := must(n.Pay(w.t.Context(), q))
		w.equal("result", []any{r.URL, r.Started, r.Checkout.Payment.Managed}, []any{attemptID{o.id, 1}.url(), true, true})
		call := w.provider.creates[0]
		w.equal("call", []any{call.Checkout.ID, call.Fields, call.ClientAddress}, []any{o.id, q.Fields, q.ClientAddress})
		w.equal("a repeat has started an attempt", must(n.Pay(w.t.Context(), q)).Started, false)
		w.wantCalls("0s create 1", "0s status 1")
	})
}

func TestInvoiceCompletesAtOnce(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := w.newOrder()
		w.equal("order id", must(n.Pay(w.t.Context(), o.request(invoice))).Checkout.OrderID, "order-1")
		n.pay(o, card, "completed")
		n.settle(o, "completed")
		n.nudge(o, "completed")
		synctest.Sleep(time.Minute)
		w.wantCalls("0s create 1")
	})
}

func TestCreateThatFails(t *testing.T) {
	for name, c := range map[string]struct {
		method string
		trip   trip
		want   string
	}{
		"refused":       {refused, trip{}, "unpaid Declined."},
		"endpoint down": {card, trip{dropped: true}, unavailable},
		"lost response": {card, trip{lost: true}, unavailable},
		"too slow":      {card, trip{response: payment.CallTimeout + time.Second}, unavailable},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := w.newOrder(mugs(1))
				w.setRoute("create", c.trip)
				r, err := n.Pay(w.t.Context(), o.request(c.method))
				w.equal("result", []any{describe(r, err), r.Started}, []any{c.want, true})
				w.wantState(o, "open: failed*")
				w.equal("mugs", w.mugsTaken(), hold.Usage{})
				synctest.Sleep(15 * time.Second)
				w.wantCalls("0s create 1")
				w.wantNoWatches()
			})
		})
	}
}

func TestCrashBeforeTheReferenceIsStored(t *testing.T) {
	for _, at := range []string{"StartPayment", "create"} {
		t.Run(at, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o, other := w.newOrder(), w.boot(clock{})
				w.setRoute(at, trip{crash: true})
				n.pay(o, card, unavailable)
				w.routeBy(prompt)
				w.takeSteps()
				must(w.staff.SetPaymentReference(w.t.Context(), o.id, backEnd, 1, "set by a back end"))
				w.until(14 * time.Second)
				other.pay(o, card, "processing")
				w.until(15 * time.Second)
				w.wantState(o, "open: failed*")
				other.pay(o, card, "action-required 2")
				w.wantCalls("15s create 2")
			})
		})
	}
}

func TestPageOfAnAttemptThatEndedIsNotShown(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := w.newOrder()
		w.setRoute("create", trip{response: 5 * time.Second})
		time.AfterFunc(time.Second, func() { w.staffFails(o, 1) })
		n.pay(o, card, "unpaid")
		w.until(time.Minute)
		w.wantCalls("0s create 1", "20s cancel 1", "35s cancel 1")
		w.wantNoWatches()
	})
}

func TestDoubleClick(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o, other := w.newOrder(), w.boot(clock{})
		w.setRoute("create", trip{response: time.Second})
		var first sync.WaitGroup
		first.Go(func() { n.pay(o, card, "action-required 1") })
		synctest.Sleep(100 * time.Millisecond)
		other.pay(o, card, "processing")
		first.Wait()
		other.pay(o, card, "action-required 1")
		w.wantCalls("0s create 1", "1s status 1")
	})
}

func TestRequestsThatStartTheSameAttempt(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := w.newOrder()
		w.setRoute("Get", trip{response: 100 * time.Millisecond})
		var first sync.WaitGroup
		first.Go(func() { n.pay(o, card, "action-required 1") })
		synctest.Sleep(50 * time.Millisecond)
		n.pay(o, card, "action-required 1")
		first.Wait()
		w.wantCalls("100ms create 1", "250ms status 1")
	})
}

func TestOtherFieldsReplaceThePayment(t *testing.T) {
	for name, c := range map[string]struct {
		method      string
		change      func(*charge)
		want, state string
	}{
		"canceled":     {card, func(*charge) {}, "action-required 2", "open: failed* pending*"},
		"stays open":   {transfer, func(*charge) {}, "action-required 2", "open: failed* pending*"},
		"not captured": {wallet, payOnPage, "action-required 2", "open: failed* pending*"},
		"processing":   {card, process, "processing", "open: pending*"},
		"paid":         {card, payOnPage, "completed", "completed: completed"},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(c.method)
				w.atProvider(o, 1, c.change)
				n.pay(o, "other card", c.want)
				w.wantState(o, c.state)
			})
		})
	}
}

func TestOtherCheckoutReplacesThePayment(t *testing.T) {
	for name, c := range map[string]struct {
		change      func(*charge)
		want, state string
	}{
		"canceled":   {func(*charge) {}, "action-required 1", "open: failed*"},
		"processing": {process, string(checkout.PaymentInProgress), "open: pending*"},
		"paid":       {payOnPage, "closed", "completed: completed"},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(card)
				rival := w.rivalOf(o)
				w.atProvider(o, 1, c.change)
				n.pay(rival, card, c.want)
				w.wantState(o, c.state)
			})
		})
	}
}

func TestOtherCheckoutThatIsErasedMeanwhile(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		rival := w.rivalOf(o)
		w.setRoute("StartPayment", trip{response: 500 * time.Millisecond})
		time.AfterFunc(time.Millisecond, func() {
			w.staffFails(o, 1)
			w.loseCheckout(o)
		})
		n.pay(rival, card, "action-required 1")
	})
}

func TestPayAfterADecline(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		w.atProvider(o, 1, decline)
		n.pay(o, card, "action-required 2")
		w.wantCalls("0s status 1", "0s create 2")
	})
}

func TestAttemptsOfABackEndAreNotTouched(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := w.newOrder()
		w.backEndPays(o)
		n.pay(o, card, string(checkout.PaymentInProgress))
		n.pay(w.rivalOf(o), card, string(checkout.PaymentInProgress))
		n.settle(o, "processing")
		w.until(5 * time.Minute)
		n.nudge(o, "processing")
		w.wantCalls()
		w.wantState(o, "expired: pending")
		w.equal("managed", must(w.staff.Get(w.t.Context(), o.id, backEnd)).Payment.Managed, false)
	})
}

func TestCheckoutsThatCannotBePaid(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		expired := w.newOrder()
		w.until(w.ttl)
		cancelled, outsold, soldOut := w.newOrder(), w.newOrder(mugs(1)), w.newOrder(mugs(1))
		w.staffCancels(cancelled)
		must(w.staff.Complete(w.t.Context(), w.rivalOf(outsold).id, backEnd, "", 0))
		for _, o := range []order{expired, cancelled, outsold} {
			n.pay(o, card, "closed")
			n.settle(o, "closed")
		}
		n.pay(soldOut, card, string(hold.Unavailable))
		n.settle(soldOut, "unpaid")
		for _, stranger := range []cart.Access{{}, expired.shopper} {
			soldOut.shopper = stranger
			n.pay(soldOut, card, string(checkout.NotFound))
			n.settle(soldOut, string(checkout.NotFound))
		}
		w.wantCalls()
	})
}

func TestCapOnPayments(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := w.newOrder()
		for i := 1; i <= payment.MaxPayments; i++ {
			n.pay(o, fmt.Sprint("card ", i), fmt.Sprint("action-required ", i))
		}
		w.takeSteps()
		n.pay(o, card, string(checkout.TooManyAttempts))
		w.wantCalls() // the last payment was not canceled
		n.pay(o, "card 10", "action-required 10")
		w.atProvider(o, payment.MaxPayments, decline)
		n.pay(o, "card 10", string(checkout.TooManyAttempts))
	})
}

func TestCapOnAttempts(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o, slow := w.newOrder(), w.boot(clock{})
		for range checkout.MaxAttempts - 1 {
			n.pay(o, refused, "unpaid Declined.")
		}
		w.setRoute("StartPayment", trip{request: 500 * time.Millisecond})
		var racing sync.WaitGroup
		racing.Go(func() { slow.pay(o, card, string(checkout.TooManyAttempts)) })
		synctest.Sleep(time.Millisecond)
		w.routeBy(prompt)
		n.pay(o, refused, "unpaid Declined.")
		racing.Wait()
		n.pay(o, card, string(checkout.TooManyAttempts))
		n.settle(o, "unpaid")
		w.equal("created payments", len(w.provider.creates), checkout.MaxAttempts)
	})
}

func TestCallerOverQuotaCanOnlyContinue(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		pay := func(q payment.Request) (payment.Result, error) {
			q.OverQuota = true
			return n.Pay(w.t.Context(), q)
		}
		for _, q := range []payment.Request{o.request(wallet), w.rivalOf(o).request(card)} {
			_, err := pay(q)
			w.equal("over quota", errors.Is(err, payment.ErrOverQuota), true)
		}
		w.equal("repeat", describe(pay(o.request(card))), "action-required 1")
		w.wantCalls("0s status 1")
	})
}

func TestClientThatDisconnects(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := w.newOrder()
		w.setRoute("create", trip{response: 2 * time.Second})
		ctx, cancel := context.WithTimeout(w.t.Context(), time.Second)
		defer cancel()
		w.equal("pay", describe(n.Pay(ctx, o.request(card))), "action-required 1")
	})
}
