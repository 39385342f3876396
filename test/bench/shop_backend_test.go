//go:build release && linux

package bench

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/semaphore"

	"cartd/api/client"
	"cartd/api/shop"
	"cartd/test/internal/harness"
)

// workerPool describes a back end whose workers share one queue.
type workerPool struct {
	workers   int64
	callTime  time.Duration
	quoteTime time.Duration // 0 means callTime

	// If set, these medians replace callTime, and the times vary around them.
	slowsTo   time.Duration // for quotes; they slow down from the 10th to the 20th second after the first quote
	orderTime time.Duration // for the webhook of an order
}

var (
	smallPool      = workerPool{workers: 4, callTime: 200 * time.Millisecond}
	slowQuotesPool = workerPool{workers: 4, callTime: 200 * time.Millisecond, quoteTime: 400 * time.Millisecond}
	slowPool       = workerPool{workers: 100, callTime: 1200 * time.Millisecond}
	slowingPool    = workerPool{workers: 100, callTime: 100 * time.Millisecond, slowsTo: 1300 * time.Millisecond}
	slowOrdersPool = workerPool{workers: 100, callTime: 100 * time.Millisecond, orderTime: 5 * time.Second}
)

// logNormal returns a random duration with the given median.
func logNormal(median time.Duration, sigma float64) time.Duration {
	return time.Duration(float64(median) * math.Exp(sigma*rand.NormFloat64()))
}

// backEnd serves a shop's endpoints from a workerPool.
type backEnd struct {
	url        string
	pool       workerPool
	firstQuote func() time.Time
	workers    *semaphore.Weighted // first come, first served
	running    context.Context

	// While a backlog is prepared, calls take no time, webhooks get no response, and new payments are never paid.
	preparing atomic.Bool
	unpaid    sync.Map // by reference

	quotes, lookups, payments, webhooks atomic.Int64 // calls that got a worker

	mu         sync.Mutex
	orderWaits []time.Duration // from each order to its webhook
}

func startBackEnd(tb testing.TB, pool workerPool, secret string) *backEnd {
	e := &backEnd{pool: pool, firstQuote: sync.OnceValue(time.Now), workers: semaphore.NewWeighted(pool.workers), running: tb.Context()}
	endpoints, err := shop.NewEndpoints(secret)
	harness.NoError(tb, err)
	mux := http.NewServeMux()
	mux.Handle("/quote", endpoints.Quote(e.quote))
	mux.Handle("/catalog", endpoints.Catalog(e.lookUp))
	mux.Handle("/payment", endpoints.Payment(e.payment))
	mux.Handle("/webhook", endpoints.Webhook(shop.Webhooks{CheckoutCompleted: e.saveOrder}))
	server := httptest.NewServer(mux)
	tb.Cleanup(server.Close)
	e.url = server.URL
	return e
}

// work occupies a worker for one call, even if the caller has left meanwhile.
func (e *backEnd) work(calls *atomic.Int64, d time.Duration) {
	if e.preparing.Load() || e.workers.Acquire(e.running, 1) != nil {
		return
	}
	defer e.workers.Release(1)
	calls.Add(1)
	time.Sleep(d)
}

// pageWait returns how long one of the shop's own pages waits for a worker.
func (e *backEnd) pageWait() time.Duration {
	began := time.Now()
	if e.workers.Acquire(e.running, 1) == nil {
		e.workers.Release(1)
	}
	return time.Since(began)
}

func (e *backEnd) quote(context.Context, shop.QuoteRequest) (shop.QuoteResponse, error) {
	e.work(&e.quotes, e.quoteTime())
	return shop.QuoteResponse{Adjustments: []shop.Adjustment{{Type: shop.Shipping, Label: "Standard", Amount: harness.ShopShipping}}}, nil
}

func (e *backEnd) quoteTime() time.Duration {
	p := e.pool
	if p.slowsTo == 0 {
		return cmp.Or(p.quoteTime, p.callTime)
	}

	done := min(1, max(0, time.Since(e.firstQuote()).Seconds()-10)/10)
	return logNormal(p.callTime+time.Duration(done*float64(p.slowsTo-p.callTime)), 0.15)
}

func (e *backEnd) lookUp(_ context.Context, r shop.CatalogRequest) (response shop.CatalogResponse, _ error) {
	e.work(&e.lookups, e.pool.callTime)
	for _, item := range r.Items {
		response.Items = append(response.Items, shop.Product{SKU: item.SKU, Title: item.SKU, UnitPrice: harness.ShopPrice})
	}
	return response, nil
}

func (e *backEnd) payment(_ context.Context, r shop.PaymentRequest) (shop.PaymentResponse, error) {
	e.work(&e.payments, e.pool.callTime)
	reference := r.IdempotencyKey
	if e.preparing.Load() {
		e.unpaid.Store(reference, true)
	}
	_, staysOpen := e.unpaid.Load(reference)
	if r.Action == shop.ActionCreate || staysOpen {
		return shop.PaymentResponse{State: shop.PaymentOpen, Reference: reference, URL: harness.PaymentPage}, nil
	}
	return shop.PaymentResponse{State: shop.PaymentPaid, Reference: reference}, nil
}

func (e *backEnd) saveOrder(ctx context.Context, order shop.Event[client.Checkout]) error {
	if e.preparing.Load() {
		<-ctx.Done()
		return nil
	}

	e.mu.Lock()
	e.orderWaits = append(e.orderWaits, time.Since(order.Timestamp))
	e.mu.Unlock()

	d := e.pool.callTime
	if e.pool.orderTime > 0 {
		d = min(logNormal(e.pool.orderTime, 0.4), 12*time.Second) // within the webhook's timeout
	}
	e.work(&e.webhooks, d)
	return nil
}

// awaitOrders waits for the webhooks of so many orders, and returns their sorted waits.
func (e *backEnd) awaitOrders(tb testing.TB, orders int) []time.Duration {
	deadline := time.Now().Add(10 * time.Minute)
	for e.webhooks.Load() < int64(orders) {
		if time.Now().After(deadline) {
			tb.Fatalf("only %d of %d orders arrived", e.webhooks.Load(), orders)
		}
		time.Sleep(time.Second)
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Sorted(slices.Values(e.orderWaits))
}
