package harness

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/api/shop"
	"cartd/internal/base/retry"
	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
)

// The bodies of requests to pay. A [Provider] can cancel the page of a card, but not that of a transfer.
const (
	PayByCard     = `{"fields":{"method":"card"}}`
	PayByTransfer = `{"fields":{"method":"transfer"}}`
)

// Provider is a shop's payment endpoint and webhook receiver, together with the books of its payment provider.
type Provider struct {
	Args []string // the flags of a node that uses it

	t       testing.TB
	address string
	mu      sync.Mutex
	charges map[string]Charge // by the URL of the page, which is also the reference
	orders  map[string]string // the reference of the payment for each checkout id
}

// Charge is a payment in the books of a [Provider].
type Charge struct {
	State              shop.PaymentState
	Transfer, Refunded bool
}

// StartProvider starts a provider that takes up to latency for each direction of a call.
func StartProvider(t testing.TB, latency time.Duration) *Provider {
	t.Helper()
	secret, random := NewWebhookSecret(), testutil.Rand(t)
	endpoints, err := shop.NewEndpoints(secret)
	NoError(t, err)
	p := &Provider{t: t, charges: make(map[string]Charge), orders: make(map[string]string)}
	mux := http.NewServeMux()
	mux.Handle("/webhook", endpoints.Webhook(shop.Webhooks{CheckoutCompleted: p.saveOrder}))
	mux.Handle("/payment", endpoints.Payment(func(ctx context.Context, r shop.PaymentRequest) (shop.PaymentResponse, error) {
		retry.Sleep(ctx, testutil.Duration(random, latency))
		defer retry.Sleep(ctx, testutil.Duration(random, latency))
		return p.act(r)
	}))
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	p.address = server.Listener.Addr().String()
	p.Args = []string{
		"--payment-url", server.URL + "/payment", "--webhook-url", server.URL + "/webhook", "--webhook-secret-file", filetest.New(t, secret),
	}
	return p
}

func (p *Provider) act(r shop.PaymentRequest) (shop.PaymentResponse, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	page := "https://bank.example/" + r.IdempotencyKey
	c, known := p.charges[page]
	creates := r.Action == shop.ActionCreate
	switch {
	case creates && !known:
		c = Charge{State: shop.PaymentOpen, Transfer: r.Fields["method"] == "transfer"}
	case creates, !known, r.Reference != page:
		err := fmt.Errorf("unexpected %s of %s with the reference %q", r.Action, r.IdempotencyKey, r.Reference)
		p.t.Error(err)
		return shop.PaymentResponse{}, err
	case r.Action == shop.ActionCancel && c.State == shop.PaymentOpen && !c.Transfer:
		c.State = shop.PaymentFailed
	case r.Action == shop.ActionRefund && c.State == shop.PaymentPaid:
		c.State, c.Refunded = shop.PaymentFailed, true
	}
	p.charges[page] = c
	response := shop.PaymentResponse{State: c.State, Reference: page}
	if c.State == shop.PaymentOpen {
		response.URL = page
	}
	return response, nil
}

func (p *Provider) saveOrder(_ context.Context, e shop.Event[client.Checkout]) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.orders[e.Data.ID] = ""
	if paid := e.Data.Payment; paid != nil && paid.Reference != nil {
		p.orders[e.Data.ID] = *paid.Reference
	}
	return nil
}

// Move changes the state of a page's payment, as a shopper or the provider does. It reports false if the state is not from.
func (p *Provider) Move(page string, from, to shop.PaymentState) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.charges[page]
	if c.State != from {
		return false
	}
	c.State = to
	p.charges[page] = c
	return true
}

// Books returns the payments by their pages, and the page of each checkout that a webhook has reported as completed.
func (p *Provider) Books() (charges map[string]Charge, orders map[string]string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.charges), maps.Clone(p.orders)
}
