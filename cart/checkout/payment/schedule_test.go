package payment_test

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPollsOfAPayment(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		w.boot(clock{})
		o := n.startPaying(card)
		w.until(90 * time.Second)
		w.atProvider(o, 1, payOnPage)
		n.settle(o, "completed")
		w.until(5 * time.Minute)
		w.wantCalls("15s status 1", "30s status 1", "1m0s status 1", "1m30s status 1")
	})
}

func TestPollsOfAnAbandonedPage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, time.Hour)
		w.boot(clock{})
		o := w.boot(clock{}).startPaying(card)
		w.until(time.Hour + time.Minute)
		w.wantCalls("15s status 1", "30s status 1", "1m0s status 1", "2m0s status 1", "4m0s status 1", "8m0s status 1", "16m0s status 1",
			"26m0s status 1", "36m0s status 1", "46m0s status 1", "56m0s status 1", "1h0m0s cancel 1", "1h0m15s cancel 1")
		w.wantState(o, "expired: failed")
	})
}

func TestLedgerCallsOfScheduledChecks(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		for range 3 {
			n.pay(w.newOrder(), card, "action-required 1")
		}
		w.takeSteps()
		w.until(14 * time.Second)
		w.wantLedgerCalls("")
		w.until(29 * time.Second)
		w.wantLedgerCalls("LeaseWatches Get Get Get")
	})
}

func TestEightChecksRunAtOnce(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		for range 20 {
			n.pay(w.newOrder(), card, "action-required 1")
		}
		w.setRoute("status", trip{response: 2 * time.Second})
		w.until(25 * time.Second)
		began := make(map[time.Duration]int)
		for _, s := range w.takeSteps() {
			if s.name == "status" {
				began[s.at/time.Second]++
			}
		}
		w.equal("checks in each second", began, map[time.Duration]int{15: 8, 17: 8, 19: 4})
	})
}

func TestAnotherNodeFinishesACheck(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(wallet)
		w.atProvider(o, 1, payOnPage)
		w.setRoute("status", trip{crash: true})
		w.until(16 * time.Second)
		w.wantState(o, "open: pending*")
		w.routeBy(prompt)
		w.boot(clock{})
		w.until(30 * time.Second)
		w.wantState(o, "completed: completed")
	})
}

// The cart service corrects a wrong clock if the other nodes outvote it, so the schedule must use that service's time.
func TestScheduleUsesTheCorrectedClock(t *testing.T) {
	for _, correction := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		t.Run(correction.String(), func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				w.ahead.Store(int64(correction))
				w.atProvider(n.startPaying(card), 1, decline)
				w.until(time.Minute)
				w.wantCalls("15s status 1", "30s cancel 1")
				w.wantNoWatches()
			})
		})
	}
}

func TestNodeWhoseClockMayBeAheadRunsNoChecks(t *testing.T) {
	inShop(t, func(w *world, n *node) {
		o := n.startPaying(card)
		n.kill()
		w.boot(clock{skew: time.Hour, doubt: -time.Hour})
		w.until(20 * time.Second)
		w.boot(clock{})
		w.until(25 * time.Second)
		w.wantCalls("21s status 1")
		w.wantState(o, "open: pending*")
	})
}
