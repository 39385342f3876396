package shop

import (
	"context"
	"time"

	"cartd/api/client"
)

const (
	// creationTimeout is how long cartd waits for the payment endpoint to create a payment.
	creationTimeout = 10 * time.Second
	// creationPoll is the polling interval for a payment that another request is creating.
	creationPoll = 250 * time.Millisecond
)

// Pay starts or continues a checkout's payment through the shop's [Endpoints.Payment], which receives fields. If the status is
// [client.PaymentResultStatusActionRequired], redirect the shopper to the result's URL. Otherwise, handle it as after [Shopper.Settle].
//
// Pay can take 40 seconds. It is safe to repeat with the same fields, and both requests of a double click get the provider's page.
// Other fields cancel a pending payment and start a new one.
func (s *Shopper) Pay(ctx context.Context, checkoutID string, fields map[string]string) (*client.PaymentResult, error) {
	if err := s.checkOrigin(); err != nil {
		return nil, err
	}
	result, err := asOwner(s, checkoutID, func(api *client.BackEnd) (*client.PaymentResult, error) {
		result, err := api.PayCheckout(ctx, checkoutID, client.CheckoutPay{Fields: fields})
		if err != nil {
			return nil, err
		}
		return awaitPage(ctx, api, result), nil
	})
	if err != nil {
		return nil, err
	}
	return s.followSale(ctx, result)
}

// awaitPage waits while another request is creating the payment of result, and returns the latest result.
func awaitPage(ctx context.Context, api *client.BackEnd, result *client.PaymentResult) *client.PaymentResult {
	ctx, cancel := context.WithTimeout(ctx, creationTimeout)
	defer cancel()

	for awaitsCreation(result) {
		select {
		case <-ctx.Done():
			return result
		case <-time.After(creationPoll):
		}
		later, err := api.SettleCheckout(ctx, result.Checkout.ID)
		if err != nil {
			return result // the shop's page for a processing payment continues to poll
		}
		result = later
	}
	return result
}

// awaitsCreation reports whether a payment is pending, but has no page and is not being processed by the provider.
func awaitsCreation(result *client.PaymentResult) bool {
	payment := orZero(result.Checkout.Payment)
	return result.Status == client.PaymentResultStatusProcessing && payment.State == client.PaymentStatePending && !orZero(payment.Processing)
}

// Settle looks up a checkout's payment, and completes the checkout if it is paid. Call it on the page to which the provider sends
// the shopper back. It never charges the shopper, and is safe to repeat. The result's status says what to show:
//
//   - completed: the order in the result's Checkout. If the shopper paid through another checkout of the cart, for example in a
//     second tab, the result has that checkout. Ship the order only after [Webhooks.CheckoutCompleted].
//   - action-required: a link to the result's URL, where the shopper can still pay.
//   - processing: a page that reloads in a few seconds.
//   - unpaid or closed: the result's message, if any, and a link to the cart. But if the checkout has SoldBy, the cart was bought in an
//     order that this shopper may not see. Say so, and do not ask for another payment.
//
// A POST from the provider's site has none of the storefront's cookies. Redirect it with 303, and call Settle for the GET.
func (s *Shopper) Settle(ctx context.Context, checkoutID string) (*client.PaymentResult, error) {
	result, err := asOwner(s, checkoutID, func(api *client.BackEnd) (*client.PaymentResult, error) { return api.SettleCheckout(ctx, checkoutID) })
	if err != nil {
		return nil, err
	}
	return s.followSale(ctx, result)
}

// followSale handles a checkout that was closed because another checkout of the cart was completed. It returns the result of the
// completed checkout instead, if the shopper has access to it.
func (s *Shopper) followSale(ctx context.Context, result *client.PaymentResult) (*client.PaymentResult, error) {
	if result.Status != client.PaymentResultStatusClosed || result.Checkout.SoldBy == nil {
		return result, nil
	}
	sale, err := s.Checkout(ctx, *result.Checkout.SoldBy)
	if isGone(err) {
		return result, nil
	}
	if err != nil {
		return nil, err
	}
	return &client.PaymentResult{Status: client.PaymentResultStatusCompleted, Checkout: *sale}, nil
}
