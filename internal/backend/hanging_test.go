package backend

import (
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/quote"
	"cartd/internal/testutil"
)

// stream sends display quotes of one kind at random intervals, from one time until another. It counts those from counted on.
type stream struct {
	at                   progress
	perSecond            float64
	from, counted, until time.Duration

	sent, lost atomic.Int64
}

func (s *stream) start(r *crowdRun) {
	arrivals := rand.New(rand.NewPCG(testutil.Seed(r.t), uint64(s.at)))
	r.running.Go(func() {
		time.Sleep(s.from)
		for time.Since(r.began) < s.until {
			counts := time.Since(r.began) >= s.counted
			r.running.Go(func() {
				hasTotal := r.quote(quote.Display, s.at)
				if counts {
					s.sent.Add(1)
				}
				if counts && !hasTotal {
					s.lost.Add(1)
				}
			})
			time.Sleep(time.Duration(arrivals.ExpFloat64() / s.perSecond * float64(time.Second)))
		}
	})
}

func (s *stream) wantLost(t *testing.T, maxPercent int64) {
	t.Helper()
	if sent, lost := s.sent.Load(), s.lost.Load(); sent == 0 || 100*lost > maxPercent*sent {
		t.Errorf("%v: lost %d of %d quotes, want at most %d%%", s.at, lost, sent, maxPercent)
	}
}

// hangTime is what a call costs while a carrier is down.
const hangTime = 3 * time.Second

func TestHangingQuotesStarveNoOtherKind(t *testing.T) {
	for name, test := range map[string]struct {
		nodes, concurrency int
		hanging, healthy   float64 // per second
		cost, outage       time.Duration
	}{
		"few carts":                {hanging: 2, healthy: 2, cost: 50 * ms},
		"many carts":               {hanging: 20, healthy: 10, cost: 50 * ms},
		"rare healthy carts":       {hanging: 5, healthy: 0.5, cost: 50 * ms},
		"slow healthy carts":       {hanging: 4, healthy: 4, cost: 900 * ms},
		"three nodes":              {nodes: 3, hanging: 6, healthy: 6, cost: 200 * ms},
		"fixed limit":              {concurrency: 4, hanging: 10, healthy: 2, cost: 50 * ms},
		"after an outage of all":   {hanging: 2, healthy: 2, cost: 50 * ms, outage: 20 * time.Second},
		"limit that is turned off": {concurrency: maxQuoteRequests, hanging: 40, healthy: 2, cost: 50 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := crowd{nodes: test.nodes, workers: 1000, cost: func(c call) time.Duration {
					if c.addressed || c.at < test.outage {
						return hangTime
					}
					return test.cost
				}}.startWithLimit(t, test.concurrency)

				const counted, until = 60 * time.Second, 90 * time.Second
				hanging := &stream{at: addressed, perSecond: test.hanging, until: until}
				hanging.start(r)
				healthy := []*stream{{at: browsing}, {at: inForm}}
				for _, s := range healthy {
					s.perSecond, s.from, s.counted, s.until = test.healthy, 5*time.Second, counted, until
					s.start(r)
				}
				r.running.Wait()
				synctest.Sleep(2 * hangTime) // the shop finishes its calls

				for _, s := range healthy {
					s.wantLost(t, 0)
				}
			})
		})
	}
}

func TestHangingQuotesReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ends = 30 * time.Second
		r := crowd{workers: 1000, cost: func(c call) time.Duration {
			if c.addressed && c.at < ends {
				return hangTime
			}
			return 200 * ms
		}}.start(t)

		streams := []*stream{{at: browsing}, {at: addressed}}
		for _, s := range streams {
			s.perSecond, s.counted, s.until = 4, ends+15*time.Second, 2*ends
			s.start(r)
		}
		r.running.Wait()

		for _, s := range streams {
			s.wantLost(t, 0)
		}
	})
}

// A few carts that hang must not cost the buyers their precedence.
func TestBuyersGoFirstAtAFullBackEndWhereSomeHang(t *testing.T) {
	const runs, wantPercent = 5, 90
	var orders, buyers int64
	for run := range uint64(runs) {
		synctest.Test(t, func(t *testing.T) {
			r := crowd{1, 5, func(c call) time.Duration {
				if c.addressed && c.luck < 0.05 {
					return hangTime
				}
				return 200 * ms
			}, 8}.start(t)
			r.seed(rand.New(rand.NewPCG(testutil.Seed(t), run)))
			r.run(time.Minute)
			synctest.Sleep(hangTime)

			orders += r.orders.Load()
			buyers += r.buyers.Load()
		})
	}

	if percent := 100 * orders / buyers; percent < wantPercent {
		t.Errorf("%d%% of the buyers ordered, want at least %d%%", percent, wantPercent)
	}
}
