package payment_test

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
)

func TestOutcomesOfSettle(t *testing.T) {
	for name, s := range map[string]situation{
		"open":       {card, nil, false, "action-required 1"},
		"processing": {card, process, false, "processing"},
		"error":      {card, payOnPage, true, unavailable},
		"failed":     {card, decline, false, "unpaid Declined."},
		"paid":       {card, payOnPage, false, "completed"},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(s.method)
				s.arrange(w, o)
				n.settle(o, s.want)
				n.nudge(o, s.want)
			})
		})
	}
}

func TestOnlyAScheduledCheckEndsAWatch(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		w.staffFails(o, 1)
		w.setRoute("LeaseWatches", trip{dropped: true})
		w.until(time.Minute)
		n.settle(o, "unpaid Declined.")
		w.wantState(o, "open: failed*")
	})
}

func TestOnlyABackEndResumesAWatch(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		w.staffFails(o, 1)
		w.until(20 * time.Second)
		w.takeSteps()
		w.atProvider(o, 1, succeedLater)
		n.settle(o, "unpaid")
		w.setRoute("cancel", trip{dropped: true})
		n.nudge(o, unavailable)
		w.routeBy(prompt)
		w.until(time.Minute)
		w.wantCalls("20s cancel 1", "35s cancel 1")
		w.wantState(o, "completed: completed")
	})
}

// The payment succeeds while the reply that would end its watch is in flight.
func TestOlderReplyDoesNotDropAPayment(t *testing.T) {
	for name, ask := range map[string]func(*node, order, string){"nudge": (*node).nudge, "shopper": (*node).settle} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(card)
				w.staffCancels(o)
				w.setRoute("cancel", trip{response: 5 * time.Second})
				w.until(16 * time.Second)
				w.atProvider(o, 1, succeedLater)
				w.setRoute("refund", trip{dropped: true})
				ask(n, o, unavailable)
				w.routeBy(prompt)
				w.until(time.Minute)
				w.equal("refunded", w.provider.get(attemptID{o.id, 1}).refunded, true)
			})
		})
	}
}

func TestTroubleWithAnEarlierPayment(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(transfer)
		n.pay(o, card, "action-required 2")
		w.atProvider(o, 2, payOnPage)
		w.setRoute("cancel", trip{dropped: true})
		n.settle(o, "completed")
		n.nudge(o, unavailable) // so that the provider repeats its notification
	})
}

func TestOnlyABackEndSeesTheCause(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		w.setRoute("status", trip{dropped: true})
		_, ofShopper := n.Settle(w.t.Context(), o.id, o.shopper)
		_, ofBackEnd := n.Settle(w.t.Context(), o.id, backEnd)
		showsCause := func(err error) bool {
			e, ok := errors.AsType[*rules.Error](err)
			return ok && strings.Contains(e.Detail, errNetwork.Error())
		}
		w.equal("the errors show the cause", []bool{showsCause(ofShopper), showsCause(ofBackEnd)}, []bool{false, true})
	})
}

func TestShoppersCallsAreASecondApart(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		var flood sync.WaitGroup
		for range 100 {
			flood.Go(func() { n.settle(o, "action-required 1") })
			synctest.Sleep(29 * time.Millisecond)
		}
		flood.Wait()
		n.pay(o, card, "action-required 1")
		w.wantCalls("0s status 1", "1s status 1", "2s status 1", "3s status 1", "4s status 1")

		other := w.newOrder()
		n.pay(other, transfer, "action-required 1")
		n.pay(other, card, "action-required 2")
		n.settle(other, "action-required 2")
		n.nudge(other, "action-required 2")
		w.wantCalls("4s create 1", "4s cancel 1", "4s create 2", "5s cancel 1", "6s status 2", "6s cancel 1", "6s status 2")
	})
}

func TestRepeatGetsNoOlderAnswer(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		w.setRoute("status", trip{response: 3 * time.Second})
		var earlier sync.WaitGroup
		for range 2 { // the second request waits for its slot
			earlier.Go(func() { n.settle(o, "action-required 1") })
		}
		w.until(1500 * time.Millisecond)
		w.atProvider(o, 1, payOnPage)
		n.settle(o, "completed")
		earlier.Wait()
		w.wantCalls("0s status 1", "1s status 1", "2s status 1")
	})
}
