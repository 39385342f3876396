package backend

import (
	"math"
	"testing"
	"testing/synctest"
	"time"
)

// about returns a log-normally distributed cost.
func (c call) about(median time.Duration, sigma float64) time.Duration {
	normal := math.Sqrt2 * math.Erfinv(2*c.luck-1)
	return time.Duration(float64(median) * math.Exp(sigma*normal))
}

func variedCost(c call) time.Duration { return c.about(180*ms, 0.5) }

// slowingOver returns a cost that rises from 0.1 to 1.3 s, beginning after 10 s.
func slowingOver(d time.Duration) func(call) time.Duration {
	return func(c call) time.Duration {
		done := min(1, max(0, (c.at-10*time.Second).Seconds()/d.Seconds()))
		return c.about(100*ms+time.Duration(done*float64(1200*ms)), 0.15)
	}
}

func TestRandomCrowdBuysFromASmallBackEnd(t *testing.T) {
	for name, nodes := range map[string]int{"one node": 1, "three nodes": 3} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := crowd{nodes, 4, variedCost, 8}.start(t)
				r.poisson = true
				r.run(time.Minute)
				if r.orders.Load() < 114 || r.slowPage() > maxPageWait {
					t.Errorf("want 114 orders, and pages within %v", maxPageWait)
				}
			})
		})
	}
}

func TestLimitThatMakesNothingFasterEnds(t *testing.T) {
	for name, c := range map[string]crowd{
		"suddenly":    {1, 200, slowingOver(ms), 3},
		"quickly":     {1, 200, slowingOver(10 * time.Second), 3},
		"gradually":   {1, 200, slowingOver(30 * time.Second), 3},
		"three nodes": {3, 200, slowingOver(10 * time.Second), 8},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := c.start(t)
				r.poisson = true
				r.run(2 * time.Minute)
				if r.lost.Load() > r.quotes.Load()/10 {
					t.Error("want to lose only the quotes of a few seconds")
				}
			})
		})
	}
}

func TestFixedLimitServesBuyersFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 2
		r := crowd{1, 4, variedCost, 8}.startWithLimit(t, limit)
		r.poisson = true
		r.run(time.Minute)

		if r.orders.Load() < 114 || r.slowPage() > 500*ms {
			t.Error("want 114 orders, and a shorter queue than the adaptive limit allows")
		}
		if stats := r.clients[0].Stats(); stats.Concurrency != limit || stats.LastHeld.IsZero() {
			t.Errorf("got a limit of %d, last reached at %v", stats.Concurrency, stats.LastHeld)
		}
	})
}

func TestMaximumTurnsTheLimitOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := crowd{1, 1, costing(200 * ms), 3}.startWithLimit(t, MaxQuoteConcurrency)
		r.run(20 * time.Second)

		stats := r.clients[0].Stats()
		if stats.Shed > 0 || stats.Errors["timeout"] == 0 {
			t.Errorf("got %d shed quotes and the errors %v, want only timeouts", stats.Shed, stats.Errors)
		}
	})
}
