package shop

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartd/api/client"
)

// Payments collects each checkout's total exactly once. Its methods may be repeated after any error or crash, and
// called concurrently, also from several servers.
//
// The methods have the shop's rights. Before you pass them an ID from a browser, read that checkout as the shopper.
//
// The methods leave an attempt alone if cartd started it through the payment endpoint ([Endpoints.Payment]). While such an
// attempt is pending, the outcome is [Processing].
type Payments struct {
	// URL is the address of a cartd node or its load balancer.
	URL string
	// APIKey has the storefront scope.
	APIKey string
	// HTTP sends the requests. If nil, http.DefaultClient is used.
	HTTP client.HttpRequestDoer
	// OrderID, if not nil, returns the order ID with which a checkout is completed. It must return the same ID on
	// every call for that checkout.
	OrderID func(context.Context, *client.Checkout) (string, error)
}

const (
	// retryTimeout is how long each request to cartd is retried.
	retryTimeout = 10 * time.Second
	// chargeTimeout limits the steps from confirming a payment to completing its checkout.
	chargeTimeout = time.Minute
	// maxRounds limits how often Pay starts over after ending an earlier attempt. Only concurrent calls need more than
	// three.
	maxRounds = 5
)

// Pay charges the shopper for a checkout and completes it. An open checkout with a total of zero is completed without
// the provider. If an earlier payment for the same cart is still waiting for the shopper, Pay cancels it first. If one of
// the checkout's holds does not fit, the outcome is [Unavailable], and no payment is created.
//
// Once Pay has begun to charge, it continues for up to a minute even if ctx is canceled, so that a closed browser tab
// does not leave a paid checkout open. Unless the error wraps [ErrUnknownOutcome], this call has not charged the shopper.
func (p *Payments) Pay(ctx context.Context, checkoutID string, provider Provider) (Result, error) {
	for range maxRounds {
		c, err := p.collector(ctx, checkoutID, provider)
		if err != nil {
			return Result{}, err
		}
		if result, err := c.pay(ctx); !errors.Is(err, errStartOver) {
			return result, err
		}
	}
	return Result{}, fmt.Errorf("shop: another payment for the cart of checkout %s is in progress; try again", checkoutID)
}

// Resume acts on the current status of the checkout's latest payment. Call it when the shopper returns from the
// provider's page, or after an unknown outcome. It never charges the shopper. After an error, call it again.
//
// A payment that has not been confirmed is reported as [Processing], because a confirmation may be in flight. Once its
// attempt is a minute old, Resume cancels the payment and reports [Unpaid].
func (p *Payments) Resume(ctx context.Context, checkoutID string, provider Provider) (Result, error) {
	c, err := p.collector(ctx, checkoutID, provider)
	if err != nil {
		return Result{}, err
	}
	return c.resume(ctx, c.latest())
}

// ResumePayment is like [Payments.Resume] for the payment that a provider's webhook is about, which may belong to an
// earlier attempt. It refunds a payment that succeeded but can no longer complete its checkout. If an earlier attempt
// completes the checkout, it cancels or refunds the latest attempt's payment. payment.Total is ignored.
func (p *Payments) ResumePayment(ctx context.Context, payment Payment, provider Provider) (Result, error) {
	c, err := p.collector(ctx, payment.CheckoutID, provider)
	if err != nil {
		return Result{}, err
	}
	return c.resume(ctx, c.payment(payment.Attempt, payment.Reference))
}

// Cancel cancels the checkout's pending payment, if any, and fails its attempt. If the payment has already taken the
// money, Cancel completes the checkout instead. Call it for each checkout.expired webhook, because a pending attempt
// blocks the cart's other checkouts and keeps its holds. After an error, call it again.
func (p *Payments) Cancel(ctx context.Context, checkoutID string, provider Provider) (Result, error) {
	c, err := p.collector(ctx, checkoutID, provider)
	if err != nil {
		return Result{}, err
	}
	return c.cancel(ctx)
}

// collector reads a checkout, and returns the collector for it.
func (p *Payments) collector(ctx context.Context, checkoutID string, provider Provider) (*collector, error) {
	carts, err := client.NewClientWithResponses(p.URL,
		client.WithHTTPClient(&client.Session{HTTP: p.HTTP, Patience: retryTimeout}),
		client.WithRequestEditorFn(client.Header("Authorization", "Bearer "+p.APIKey)))
	if err != nil {
		return nil, err
	}
	c := &collector{Payments: p, carts: carts, provider: provider, id: checkoutID}
	return c, c.read(ctx)
}
