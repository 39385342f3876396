package backend

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/quote"
	"cartd/internal/testutil"
)

// Without the pause, fewer than half of the buyers order.
func TestMoreNodesThanWorkersKeepSelling(t *testing.T) {
	const runs, wantPercent = 5, 60
	var orders, buyers int64
	for run := range uint64(runs) {
		synctest.Test(t, func(t *testing.T) {
			r := crowd{11, 4, costing(400 * ms), 4}.start(t)
			r.seed(rand.New(rand.NewPCG(testutil.Seed(t), run)))
			r.run(time.Minute)

			orders += r.orders.Load()
			buyers += r.buyers.Load()
		})
	}

	if percent := 100 * orders / buyers; percent < wantPercent {
		t.Errorf("%d%% of the buyers ordered, want at least %d%%", percent, wantPercent)
	}
}

// lostAfterAnOutage returns the number of lost quotes that began 10 s or more after the back end returned from an outage.
func lostAfterAnOutage(t *testing.T, c crowd, run uint64) (lost int64) {
	const begins, ends = 10 * time.Second, 40 * time.Second
	usualCost := c.cost
	c.cost = func(made call) time.Duration {
		if made.at > begins && made.at < ends {
			return ends - made.at + usualCost(made)
		}
		return usualCost(made)
	}

	synctest.Test(t, func(t *testing.T) {
		r := c.start(t)
		r.seed(rand.New(rand.NewPCG(testutil.Seed(t), run)))
		time.AfterFunc(ends+10*time.Second+quote.DefaultTimeout, func() { r.lost.Store(0) }) // earlier quotes have ended by then
		r.run(70 * time.Second)
		lost = r.lost.Load()
	})
	return lost
}

func TestNoQuoteIsLostTenSecondsAfterAnOutage(t *testing.T) {
	for name, c := range map[string]crowd{
		"fast":                 {1, 1000, costing(200 * ms), 4},
		"slow":                 {1, 1000, costing(1200 * ms), 4},
		"slow, on three nodes": {3, 1000, costing(1200 * ms), 4},
	} {
		t.Run(name, func(t *testing.T) {
			if lost := lostAfterAnOutage(t, c, 0); lost > 0 {
				t.Errorf("got %d lost quotes, want none", lost)
			}
		})
	}

	// A run of expensive calls resembles a queue. With or without the pause, that keeps the limit for longer in one run of about 70.
	t.Run("carts differ in cost", func(t *testing.T) {
		const runs = 5
		var lost []int64
		for run := range uint64(runs) {
			lost = append(lost, lostAfterAnOutage(t, crowd{3, 1000, anyCost, 4}, run))
		}

		slices.Sort(lost)
		if lost[runs/2] > 0 {
			t.Errorf("got %v lost quotes, want a median of none", lost)
		}
	})
}

// A call times out after 2 s, and a pause takes another 4 s.
func TestCallsToAShopThatAlwaysTimesOut(t *testing.T) {
	const settling, period, checkouts = 20 * time.Second, time.Minute, 60
	for concurrency, wantDisplays := range map[int]int64{0: 10, 1: 30} {
		synctest.Test(t, func(t *testing.T) {
			var gotDisplays, gotCheckouts atomic.Int64
			r := crowd{workers: 100, cost: func(c call) time.Duration {
				switch {
				case c.addressed:
					gotCheckouts.Add(1)
				case c.at >= settling && c.at < settling+period:
					gotDisplays.Add(1)
				}
				return quote.DefaultTimeout + ms
			}}.startWithLimit(t, concurrency)

			r.running.Go(func() {
				for range checkouts {
					r.running.Go(func() { r.quote(quote.Checkout, addressed) })
					time.Sleep(time.Second)
				}
			})
			for time.Since(r.began) < settling+period {
				r.running.Go(func() { r.quote(quote.Display, browsing) })
				synctest.Sleep(130 * ms)
			}
			r.running.Wait()
			synctest.Sleep(2 * quote.DefaultTimeout) // the shop finishes its calls

			if got := gotDisplays.Load(); got != wantDisplays {
				t.Errorf("with a concurrency of %d: got %d display quotes, want %d", concurrency, got, wantDisplays)
			}
			if got := gotCheckouts.Load(); got != checkouts {
				t.Errorf("with a concurrency of %d: got %d checkouts, want %d", concurrency, got, checkouts)
			}
		})
	}
}

func TestWaitingQuoteIsSentWhenThePauseEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := crowd{workers: 1, cost: costing(10 * ms)}.start(t)
		display := r.clients[0].display
		display.mu.Lock()
		display.pauseLocked(display.usual, time.Now())
		display.mu.Unlock()

		synctest.Sleep(maxPause - 100*ms)
		if !r.quote(quote.Display, browsing) {
			t.Error("the quote got no total")
		}
	})
}
