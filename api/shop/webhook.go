package shop

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"cartd/api/client"
)

// An Event is a webhook. Events arrive at least once and in any order.
type Event[T any] struct {
	// ID is the same in every delivery of the event. Use it to detect duplicates.
	ID string `json:"-"`
	// Type is the name of the event, such as checkout.completed.
	Type      string    `json:"type"`
	Timestamp time.Time `json:"timestamp"`
	// Data is the checkout or cart as it was at Timestamp.
	Data T `json:"data"`
}

// Webhooks holds a function for each type of event. Nil functions are skipped. If a function returns an error, cartd
// delivers the event again later.
type Webhooks struct {
	CheckoutOpened    func(context.Context, Event[client.Checkout]) error
	CheckoutCompleted func(context.Context, Event[client.Checkout]) error
	CheckoutCanceled  func(context.Context, Event[client.Checkout]) error
	// CheckoutExpired should call [Payments.Cancel] if the shop uses [Payments].
	CheckoutExpired func(context.Context, Event[client.Checkout]) error
	CartAbandoned   func(context.Context, Event[client.Cart]) error
}

// Webhook returns the handler for --webhook-url. It acknowledges events of unknown types, which a later release of cartd
// may send.
func (e *Endpoints) Webhook(h Webhooks) http.Handler {
	return e.handler("webhook", func(ctx context.Context, m message) (any, error) {
		var head struct{ Type string }
		if err := json.Unmarshal(m.body, &head); err != nil {
			return nil, badRequest{err}
		}
		switch head.Type {
		case "checkout.opened":
			return nil, deliver(ctx, m, h.CheckoutOpened)
		case "checkout.completed":
			return nil, deliver(ctx, m, h.CheckoutCompleted)
		case "checkout.cancelled":
			return nil, deliver(ctx, m, h.CheckoutCanceled)
		case "checkout.expired":
			return nil, deliver(ctx, m, h.CheckoutExpired)
		case "cart.abandoned":
			return nil, deliver(ctx, m, h.CartAbandoned)
		case "catalog.lookup", "cart.quote":
			return nil, badRequest{fmt.Errorf("this endpoint handles webhooks, not %s; check cartd's --catalog-url and --quote-url", head.Type)}
		case "payment":
			return nil, badRequest{errors.New("this endpoint handles webhooks, not payments; check cartd's --payment-url")}
		}
		return nil, nil
	})
}

func deliver[T any](ctx context.Context, m message, handle func(context.Context, Event[T]) error) error {
	if handle == nil {
		return nil
	}
	event := Event[T]{ID: m.id}
	if err := json.Unmarshal(m.body, &event); err != nil {
		return badRequest{err}
	}
	return handle(ctx, event)
}
