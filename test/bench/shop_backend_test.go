//go:build release && linux

package bench

import (
	"context"
	"net/http"
	"net/http/httptest"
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
	workers  int64
	callTime time.Duration
}

var (
	smallPool = workerPool{4, 200 * time.Millisecond}
	slowPool  = workerPool{100, 1200 * time.Millisecond}
)

// backEnd serves a shop's endpoints from a workerPool.
type backEnd struct {
	url      string
	callTime time.Duration
	workers  *semaphore.Weighted // first come, first served
	running  context.Context

	// While a backlog is prepared, calls take no time, webhooks get no response, and new payments are never paid.
	preparing atomic.Bool
	unpaid    sync.Map // by reference

	quotes, lookups, payments, webhooks atomic.Int64 // calls that got a worker
}

func startBackEnd(tb testing.TB, pool workerPool, secret string) *backEnd {
	e := &backEnd{callTime: pool.callTime, workers: semaphore.NewWeighted(pool.workers), running: tb.Context()}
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
func (e *backEnd) work(calls *atomic.Int64) {
	if e.preparing.Load() || e.workers.Acquire(e.running, 1) != nil {
		return
	}
	defer e.workers.Release(1)
	calls.Add(1)
	time.Sleep(e.callTime)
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
	e.work(&e.quotes)
	return shop.QuoteResponse{Adjustments: []shop.Adjustment{{Type: shop.Shipping, Label: "Standard", Amount: harness.ShopShipping}}}, nil
}

func (e *backEnd) lookUp(_ context.Context, r shop.CatalogRequest) (response shop.CatalogResponse, _ error) {
	e.work(&e.lookups)
	for _, item := range r.Items {
		response.Items = append(response.Items, shop.Product{SKU: item.SKU, Title: item.SKU, UnitPrice: harness.ShopPrice})
	}
	return response, nil
}

func (e *backEnd) payment(_ context.Context, r shop.PaymentRequest) (shop.PaymentResponse, error) {
	e.work(&e.payments)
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

func (e *backEnd) saveOrder(ctx context.Context, _ shop.Event[client.Checkout]) error {
	if e.preparing.Load() {
		<-ctx.Done()
		return nil
	}
	e.work(&e.webhooks)
	return nil
}
