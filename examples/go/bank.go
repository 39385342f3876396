// bank.go

package main

import (
	"context"
	"log/slog"
	"net/http"
	"sync"

	"cartd/api/shop"
)

// A bank stands in for a payment provider with a hosted page. It moves no money.
type bank struct {
	shopURL string

	mu       sync.Mutex
	payments map[string]*payment // by reference
}

type payment struct {
	state             shop.PaymentState
	amount, returnURL string
}

// act is the payment endpoint. With a real provider, each action is a call to its API.
func (b *bank) act(_ context.Context, r shop.PaymentRequest) (shop.PaymentResponse, error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	reference := r.IdempotencyKey
	p := b.payments[reference]
	switch {
	case r.Action == shop.ActionCreate:
		p = &payment{state: shop.PaymentOpen, amount: r.Checkout.Total.String(), returnURL: b.shopURL + "/orders/" + r.CheckoutID}
		b.payments[reference] = p
	case p == nil: // a restart has lost it
		return shop.PaymentResponse{State: shop.PaymentFailed}, nil
	case r.Action == shop.ActionRefund, r.Action == shop.ActionCancel && p.state == shop.PaymentOpen:
		p.state = shop.PaymentFailed
	}
	return shop.PaymentResponse{State: p.state, Reference: reference, URL: b.shopURL + "/bank/" + reference}, nil
}

// page lets the shopper pay or decline.
func (b *bank) page(w http.ResponseWriter, r *http.Request) {
	decision := shop.PaymentFailed
	if r.PostFormValue("pay") != "" {
		decision = shop.PaymentPaid
	}
	b.mu.Lock()
	defer b.mu.Unlock()

	p := b.payments[r.PathValue("reference")]
	switch {
	case p == nil:
		http.NotFound(w, r)
	case r.Method == http.MethodPost:
		if p.state == shop.PaymentOpen {
			p.state = decision
		}
		http.Redirect(w, r, p.returnURL, http.StatusSeeOther)
	default:
		if err := pages.ExecuteTemplate(w, "bank", p.amount); err != nil {
			slog.Error("cannot show the bank's page", "error", err)
		}
	}
}
