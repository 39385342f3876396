package webhook

import (
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/checkout/ledgertest"
	"cartd/internal/testutil"
)

func isOrder(r *http.Request) bool {
	return strings.HasPrefix(r.Header.Get("Webhook-Id"), "checkout_completed")
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// sell completes orders at random, two a second, and returns the p95 of their waits for a first attempt.
func (w *world) sell(random *rand.Rand, orders int) time.Duration {
	paidAt := make(map[string]time.Time)
	for range orders {
		sold := w.Buy(ledgertest.Fresh(""))
		paidAt["checkout_completed_"+sold.Row.ID.String()] = time.Now()
		synctest.Sleep(seconds(random.ExpFloat64() / 2))
	}
	for len(w.after(responseTimeout)) > 0 {
		w.Log("orders are still undelivered")
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	var waits []time.Duration
	for id, at := range paidAt {
		if len(w.tries[id]) == 0 {
			w.Fatalf("the order %s was not delivered", id)
		}
		waits = append(waits, w.tries[id][0].Sub(at))
	}
	slices.Sort(waits)
	return waits[orders*95/100]
}

func TestSlowReceiverWithRoomGetsOrdersAtOnce(t *testing.T) {
	testutil.WantMedianWithin(t, 5*time.Second, "p95 of the orders' waits", func(random *rand.Rand) (wait time.Duration) {
		inWorld(t, func(_ http.ResponseWriter, r *http.Request, _ int) {
			if isOrder(r) {
				time.Sleep(seconds(min(12, 5*math.Exp(0.4*random.NormFloat64()))))
			}
		}, func(w *world) {
			w.start()
			wait = w.sell(random, 260)
		})
		return wait
	})
}

func TestWaitingOrdersAreReported(t *testing.T) {
	for workers, want := range map[int]bool{4: true, maxInFlight: false} {
		var busy chan struct{}
		inWorld(t, func(_ http.ResponseWriter, r *http.Request, _ int) {
			if isOrder(r) {
				busy <- struct{}{}
				time.Sleep(500 * time.Millisecond)
				<-busy
			}
		}, func(w *world) {
			busy = make(chan struct{}, workers)
			for range 100 {
				w.Buy(ledgertest.Fresh(""))
			}
			synctest.Sleep(time.Hour) // the node is down, which is not the receiver's fault

			s, _ := w.start()
			w.Equal("undelivered", len(w.after(20*time.Second)), 0)
			w.Equal("reported", s.Stats().Paced != nil, want)
		})
	}
}

func TestHangingOrdersDelayNoOthers(t *testing.T) {
	inWorld(t, func(_ http.ResponseWriter, r *http.Request, try int) {
		if isOrder(r) && try == 1 {
			<-r.Context().Done()
		}
	}, func(w *world) {
		w.start()
		if wait := w.sell(testutil.Rand(t), 100); wait > 5*time.Second {
			t.Errorf("orders waited %v at the p95", wait)
		}
	})
}
