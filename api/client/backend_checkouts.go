package client

import (
	"context"
	"net/http"
	"strconv"
)

// OpenCheckout opens a checkout for a cart. It needs [Seen], and takes [ExpectQuote] or [Opening]:
//
//	checkout, err := b.OpenCheckout(ctx, quoted.ID, client.Seen(quoted.Context), client.ExpectQuote(quoted.Quote))
//
// If the request repeats an idempotency key, the result is the checkout that the key opened, in its current state.
func (b *BackEnd) OpenCheckout(ctx context.Context, id CartID, editors ...RequestEditorFn) (*Checkout, error) {
	return fetch[Checkout](ctx, b, call{http.MethodPost, "/v1/carts/{cart_id}/checkout", []string{id}, nil, editors})
}

// GetCheckout returns a checkout.
func (b *BackEnd) GetCheckout(ctx context.Context, id CheckoutID, editors ...RequestEditorFn) (*Checkout, error) {
	return fetch[Checkout](ctx, b, call{http.MethodGet, "/v1/checkouts/{checkout_id}", []string{id}, nil, editors})
}

// CancelCheckout cancels a checkout that will not be paid.
func (b *BackEnd) CancelCheckout(ctx context.Context, id CheckoutID, editors ...RequestEditorFn) (*Checkout, error) {
	return fetch[Checkout](ctx, b, call{http.MethodPost, "/v1/checkouts/{checkout_id}/cancel", []string{id}, nil, editors})
}

// PayCheckout starts or continues a payment through the shop's payment endpoint. It is safe to repeat with the same fields.
func (b *BackEnd) PayCheckout(ctx context.Context, id CheckoutID, body CheckoutPay, editors ...RequestEditorFn) (*PaymentResult, error) {
	return fetch[PaymentResult](ctx, b, call{http.MethodPost, "/v1/checkouts/{checkout_id}/pay", []string{id}, body, editors})
}

// SettleCheckout looks up the payment that [BackEnd.PayCheckout] started, and completes the checkout if it is paid.
func (b *BackEnd) SettleCheckout(ctx context.Context, id CheckoutID, editors ...RequestEditorFn) (*PaymentResult, error) {
	return fetch[PaymentResult](ctx, b, call{http.MethodPost, "/v1/checkouts/{checkout_id}/settle", []string{id}, nil, editors})
}

// StartPayment starts a payment attempt that the back end runs itself, or returns the pending one.
func (b *BackEnd) StartPayment(ctx context.Context, id CheckoutID, editors ...RequestEditorFn) (*PaymentAttempt, error) {
	return fetch[PaymentAttempt](ctx, b, call{http.MethodPost, "/v1/checkouts/{checkout_id}/payments", []string{id}, nil, editors})
}

// UpdatePayment stores the provider's reference of an attempt.
func (b *BackEnd) UpdatePayment(ctx context.Context, id CheckoutID, attempt Attempt, body PaymentPatch, editors ...RequestEditorFn) (*PaymentAttempt, error) {
	return fetch[PaymentAttempt](ctx, b, call{http.MethodPatch, "/v1/checkouts/{checkout_id}/payments/{attempt}", []string{id, strconv.Itoa(attempt)}, body, editors})
}

// FailPayment records that an attempt can no longer take money.
func (b *BackEnd) FailPayment(ctx context.Context, id CheckoutID, attempt Attempt, editors ...RequestEditorFn) (*PaymentAttempt, error) {
	return fetch[PaymentAttempt](ctx, b, call{http.MethodPost, "/v1/checkouts/{checkout_id}/payments/{attempt}/fail", []string{id, strconv.Itoa(attempt)}, nil, editors})
}

// CompleteCheckout records the sale of a checkout that the back end has charged.
func (b *BackEnd) CompleteCheckout(ctx context.Context, id CheckoutID, body CheckoutCompletion, editors ...RequestEditorFn) (*Checkout, error) {
	return fetch[Checkout](ctx, b, call{http.MethodPost, "/v1/checkouts/{checkout_id}/complete", []string{id}, body, editors})
}

// GetHoldUsage returns the sold and pending quantities for a hold key.
func (b *BackEnd) GetHoldUsage(ctx context.Context, key string, editors ...RequestEditorFn) (*HoldUsage, error) {
	return fetch[HoldUsage](ctx, b, call{http.MethodGet, "/v1/holds" + query(map[string]any{"key": key}), nil, nil, editors})
}
