package backend

import (
	"cmp"
	"context"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/api"
	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/internal/testutil"
)

const ms = time.Millisecond

// call is what the cost of a call can depend on.
type call struct {
	at        time.Duration // since the start
	luck      float64       // from 0 to 1
	addressed bool
}

// crowd describes shoppers and a back end with one queue, whose workers finish a call even if its caller has left.
type crowd struct {
	nodes, workers int
	cost           func(call) time.Duration
	perSecond      float64 // new shoppers, of whom every fourth buys
}

func costing(d time.Duration) func(call) time.Duration { return func(call) time.Duration { return d } }

// crowdRun is a crowd in progress.
type crowdRun struct {
	crowd
	t       *testing.T
	began   time.Time
	busy    chan struct{} // has one element for each busy worker
	clients []*Quotes
	carts   [progresses]*rules.View
	running sync.WaitGroup
	poisson bool // shoppers arrive independently, and therefore in bursts

	quotes, lost, buyers, orders atomic.Int64

	// Goroutines that wake at the same instant draw from random in any order. Arrivals have a generator of their own, so that
	// a seed fixes them.
	arrivals *rand.Rand

	mu     sync.Mutex
	random *rand.Rand
	pages  []time.Duration // how long each waited for a worker
}

func (c crowd) start(t *testing.T) *crowdRun { return c.startWithLimit(t, 0) }

func (c crowd) startWithLimit(t *testing.T, concurrency int) *crowdRun {
	r := &crowdRun{crowd: c, t: t, began: time.Now(), busy: make(chan struct{}, c.workers)}
	r.seed(testutil.Rand(t))
	shop := newShop(t, func(w http.ResponseWriter, request *http.Request) {
		body, _ := io.ReadAll(request.Body)
		r.work(strings.Contains(string(body), "Berlin"))
		_, _ = io.WriteString(w, "{}")
	})
	for range cmp.Or(c.nodes, 1) {
		o := shop.options()
		o.QuoteConcurrency = concurrency
		client := NewQuotes(o, api.CartJSON)
		t.Cleanup(client.Close)
		r.clients = append(r.clients, client)
	}
	for at := range progresses {
		r.carts[at] = cartAt(t, at)
	}
	return r
}

// seed derives the run's generators from source.
func (r *crowdRun) seed(source *rand.Rand) {
	r.arrivals = rand.New(rand.NewPCG(source.Uint64(), 0))
	r.random = rand.New(rand.NewPCG(source.Uint64(), 0))
}

func (r *crowdRun) luck() float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.random.Float64()
}

func (r *crowdRun) work(addressed bool) {
	r.busy <- struct{}{}
	time.Sleep(r.cost(call{time.Since(r.began), r.luck(), addressed}))
	<-r.busy
}

func (r *crowdRun) quote(p quote.Purpose, at progress) (hasTotal bool) {
	ctx, cancel := context.WithTimeout(r.t.Context(), quote.DefaultTimeout)
	defer cancel()
	_, err := r.clients[int(r.luck()*float64(len(r.clients)))].Quote(ctx, p, r.carts[at])
	r.quotes.Add(1)
	if err != nil {
		r.lost.Add(1)
	}
	return err == nil
}

func (r *crowdRun) visit(buys bool) {
	for range 2 {
		r.quote(quote.Display, browsing)
		time.Sleep(time.Second)
	}
	if !buys {
		return
	}
	r.buyers.Add(1)
	for range 4 {
		r.running.Go(func() { r.quote(quote.Display, inForm) })
		time.Sleep(1500 * ms)
	}
	givesUp := time.Now().Add(30 * time.Second)
	for _, p := range []quote.Purpose{quote.Display, quote.Checkout} {
		for !r.quote(p, addressed) {
			time.Sleep(2500 * ms)
			if time.Now().After(givesUp) {
				return
			}
		}
	}
	for range 2 { // a webhook beside each call to the payment endpoint
		r.running.Go(func() { r.work(false) })
		r.work(false)
	}
	if time.Now().Before(givesUp) {
		r.orders.Add(1)
	}
}

func (r *crowdRun) viewPage() {
	began := time.Now()
	r.busy <- struct{}{}
	<-r.busy
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pages = append(r.pages, time.Since(began))
}

func (r *crowdRun) nextArrival() time.Duration {
	luck := r.arrivals.Float64()
	gap := 2 * luck
	if r.poisson {
		gap = -math.Log(1 - luck)
	}
	return time.Duration(gap / r.perSecond * float64(time.Second))
}

// run sends shoppers at irregular intervals for d, and waits for them.
func (r *crowdRun) run(d time.Duration) {
	for i := range int(r.perSecond * d.Seconds()) {
		r.running.Go(func() { r.visit(i%4 == 0) })
		r.running.Go(r.viewPage)
		time.Sleep(r.nextArrival())
	}
	r.running.Wait()
	slices.Sort(r.pages)
	r.t.Logf("%d of %d buyers ordered, %d of %d quotes were lost, and pages waited %v at the p90",
		r.orders.Load(), r.buyers.Load(), r.lost.Load(), r.quotes.Load(), r.slowPage().Round(ms))
}

func (r *crowdRun) slowPage() time.Duration { return r.pages[len(r.pages)*9/10] }

func anyCost(c call) time.Duration { return 20*ms + time.Duration(c.luck*float64(1500*ms)) }

func rarelyCheap(c call) time.Duration {
	if c.luck < 0.1 {
		return 10 * ms
	}
	return time.Second + time.Duration(c.luck*float64(500*ms))
}

func addressesCost(c call) time.Duration {
	if c.addressed {
		return time.Second
	}
	return 100 * ms
}

// maxPageWait allows for unlucky arrivals. Without a limit, pages wait for over 20 s. make bench-shop checks the target.
const maxPageWait = 3 * time.Second

func TestCrowdBuysFromASmallBackEnd(t *testing.T) {
	for name, test := range map[string]struct {
		crowd
		orders int64
	}{
		"one node":                     {crowd{1, 4, costing(200 * ms), 8}, 114},
		"three nodes":                  {crowd{3, 4, costing(200 * ms), 8}, 114},
		"barely too many":              {crowd{1, 4, costing(200 * ms), 5}, 72},
		"twice the crowd":              {crowd{1, 4, costing(200 * ms), 16}, 120},
		"twice the crowd, on three":    {crowd{3, 4, costing(200 * ms), 16}, 120},
		"one worker":                   {crowd{1, 1, costing(200 * ms), 2}, 28},
		"carts differ in cost":         {crowd{1, 16, anyCost, 8}, 100},
		"addresses are more expensive": {crowd{1, 6, addressesCost, 8}, 100},
	} {
		t.Run(name, func(t *testing.T) {
			testutil.WantMedianWithin(t, maxPageWait, "p90 of the pages' waits", func(random *rand.Rand) (wait time.Duration) {
				synctest.Test(t, func(t *testing.T) {
					r := test.start(t)
					r.seed(random)
					r.run(time.Minute)

					wait = r.slowPage()
					if orders := r.orders.Load(); orders < test.orders {
						t.Errorf("got %d orders, want at least %d", orders, test.orders)
					}
				})
				return wait
			})
		})
	}
}

func TestBackEndWithRoomLosesNoQuote(t *testing.T) {
	slowsDown := func(c call) time.Duration {
		if c.at < 20*time.Second {
			return 50 * ms
		}
		return 1300*ms + time.Duration(c.luck*float64(200*ms))
	}
	for name, c := range map[string]crowd{
		"small":                        {1, 4, costing(200 * ms), 3},
		"slow":                         {1, 100, costing(1200 * ms), 8},
		"suddenly slow":                {1, 100, slowsDown, 8},
		"carts differ in cost":         {1, 100, anyCost, 8},
		"a few carts differ in cost":   {3, 100, anyCost, 3},
		"few carts are cheap":          {1, 100, rarelyCheap, 8},
		"few of a few carts are cheap": {3, 100, rarelyCheap, 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := c.start(t)
				r.run(time.Minute)
				if r.lost.Load() > 0 {
					t.Error("want no lost quote")
				}
			})
		})
	}
}

func TestNodeStartsWhileTheShopIsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := crowd{workers: 4, cost: costing(200 * ms), perSecond: 8}.start(t)
		for range 22 {
			r.running.Go(func() {
				for time.Since(r.began) < 3*time.Second {
					r.work(false)
				}
			})
		}
		synctest.Wait()
		r.run(2 * time.Minute)
		if r.orders.Load() < 228 || r.slowPage() > maxPageWait {
			t.Errorf("want 228 orders, and pages within %v", maxPageWait)
		}
	})
}

func TestQuotesReturnSoonAfterAStall(t *testing.T) {
	for name, cost := range map[string]func(call) time.Duration{"fast": costing(200 * ms), "slow": costing(1200 * ms), "rarely cheap": rarelyCheap} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const begins, ends = 20 * time.Second, 23 * time.Second
				stalls := func(c call) time.Duration {
					if c.at > begins && c.at < ends {
						return ends - c.at + cost(c)
					}
					return cost(c)
				}
				r := crowd{workers: 200, cost: stalls, perSecond: 8}.start(t)
				r.run(time.Minute)
				if perSecond := r.quotes.Load() / 60; r.lost.Load() > 6*perSecond {
					t.Error("want to lose at most the quotes of twice the stall's duration")
				}
			})
		})
	}
}

// A second stall counts as a queue, so the limit has to rise again by itself. How soon it does depends on the order of the calls
// that a stall releases at the same instant, which no seed fixes.
func TestQuotesReturnAfterRepeatedStalls(t *testing.T) {
	const stall, recovered = 3 * time.Second, 50 * time.Second
	stalls := func(c call) time.Duration {
		for _, ends := range []time.Duration{13 * time.Second, 21 * time.Second} {
			if left := ends - c.at; left > 0 && left < stall {
				return left + rarelyCheap(c)
			}
		}
		return rarelyCheap(c)
	}

	testutil.WantMedianWithin(t, 2*2*stall, "the lost quotes, as time without quotes", func(random *rand.Rand) (lost time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			r := crowd{workers: 200, cost: stalls, perSecond: 8}.start(t)
			r.seed(random)
			r.run(time.Minute)

			lost = time.Minute * time.Duration(r.lost.Load()) / time.Duration(r.quotes.Load())
			if held := r.clients[0].Stats().LastHeld.Sub(r.began); held > recovered {
				t.Errorf("a quote was held back at %v, want none after %v", held, recovered)
			}
		})
		return lost
	})
}

// Each burst ends shortly before its last quote would have timed out in the shop's own queue.
func TestBurstLosesNoQuote(t *testing.T) {
	for _, seconds := range []int{0, 1, 2, 4, 8} {
		synctest.Test(t, func(t *testing.T) {
			r := crowd{workers: 4, cost: costing(200 * ms)}.start(t)
			quotes := 28 + 20*seconds
			for range quotes {
				r.running.Go(func() { r.quote(quote.Display, browsing) })
				synctest.Sleep(time.Duration(seconds) * time.Second / time.Duration(quotes))
			}
			r.running.Wait()
			if lost := r.lost.Load(); lost > 0 {
				t.Errorf("%d of %d quotes within %d s were lost", lost, quotes, seconds)
			}
		})
	}
}

func TestQuotesReturnAfterTheCrowd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := crowd{workers: 4, cost: costing(200 * ms), perSecond: 8}.start(t)
		r.run(20 * time.Second)
		if r.clients[0].Stats().LastHeld.IsZero() {
			t.Error("the statistics do not show that quotes were held back")
		}
		r.lost.Store(0)
		r.perSecond = 3
		r.run(20 * time.Second)
		if r.lost.Load() > 0 {
			t.Error("want no lost quote")
		}
	})
}

func TestAbandonedQuoteKeepsItsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, func(http.ResponseWriter, *http.Request) { time.Sleep(time.Second) })
		q, v := s.quotes(), mugCart(t)
		for range 2 * maxQuoteRequests {
			ctx, leave := context.WithCancel(t.Context())
			time.AfterFunc(ms, leave)
			_, _ = q.Quote(ctx, quote.Display, v)
		}
		s.wantRequests(maxQuoteRequests)
	})
}

func TestBuyersPassAFullQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := crowd{workers: 100, cost: costing(400 * ms)}.start(t)
		for range 2 * maxQuoteCalls {
			r.running.Go(func() { r.quote(quote.Display, browsing) })
		}
		synctest.Wait()
		if !r.quote(quote.Display, inForm) {
			t.Error("a cart with an email got no total")
		}
		r.running.Wait()
	})
}
