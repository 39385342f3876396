package shop

import (
	"context"
	"net/http"

	"cartd/api/client"
)

// An Action is what a [PaymentRequest] asks for.
type Action string

// The actions of a payment endpoint. cartd sends ActionCreate at most once for each attempt. The others may repeat and overlap.
const (
	ActionCreate Action = "create" // create a payment without charging, because the response can be lost
	ActionStatus Action = "status" // look up the payment
	ActionCancel Action = "cancel" // keep the payment from taking money, if that is still possible; never refund it
	ActionRefund Action = "refund" // return the money, because the payment bought nothing
)

// A PaymentRequest asks the shop to act on one payment at its provider.
type PaymentRequest struct {
	Action     Action `json:"action"`
	CheckoutID string `json:"checkout_id"`
	// Attempt counts the checkout's payments from 1.
	Attempt int `json:"attempt"`
	// IdempotencyKey is unique to the checkout and the attempt.
	IdempotencyKey string `json:"idempotency_key"`
	// Reference is the one that the shop returned for [ActionCreate], and is empty in that request.
	Reference string `json:"reference"`

	// The remaining fields are set only for ActionCreate.

	// Checkout has the total to charge, in the minor unit of ISO 4217. A provider may use another unit for some currencies.
	Checkout *client.Checkout `json:"checkout"`
	// Amount is that total in major units, such as "14.00".
	Amount string `json:"amount"`
	// Fields are the shop's own form fields. They come from the shopper, so check them.
	Fields map[string]string `json:"fields"`
	// ClientAddress is the shopper's IP address. It is empty if a server called pay, as [Shopper.Pay] does; such a server can store
	// the address under the checkout's ID first.
	ClientAddress string `json:"client_address"`
}

// A PaymentState is the state of a payment after an [Action].
type PaymentState string

// The states in a [PaymentResponse]. After [ActionRefund], only PaymentProcessing and PaymentFailed are valid.
const (
	PaymentOpen       PaymentState = "open"       // the shopper can still pay
	PaymentProcessing PaymentState = "processing" // the provider has not decided yet, which can take days
	PaymentPaid       PaymentState = "paid"       // the shop accepts the order
	PaymentFailed     PaymentState = "failed"     // it holds no money: refused, declined, canceled, expired or refunded
)

// A PaymentResponse describes a payment after an [Action].
type PaymentResponse struct {
	State PaymentState `json:"state"`
	// Reference is the provider's ID for the payment. It is required after [ActionCreate], unless the state is [PaymentFailed].
	Reference string `json:"reference,omitempty"`
	// URL is the provider's page. It is required with [PaymentOpen], except after [ActionCancel].
	URL string `json:"url,omitempty"`
	// OrderID is optional with [PaymentPaid]. It must be the same in every response for a checkout.
	OrderID string `json:"order_id,omitempty"`
	// Message is optional with [PaymentFailed]. It is plain text for the shopper.
	Message string `json:"message,omitempty"`
}

// Payment returns the handler for --payment-url. It calls act only for the four actions of this package, and responds to
// any other with {}.
//
// act must return an error if it does not know the payment's state. After [ActionCreate], the attempt then fails. After
// another action, cartd asks again later.
func (e *Endpoints) Payment(act func(context.Context, PaymentRequest) (PaymentResponse, error)) http.Handler {
	return e.handler("payment", func(ctx context.Context, m message) (any, error) {
		var head struct{ Action Action } // a later release's action may have other fields
		if err := m.decode("payment", &head); err != nil {
			return nil, err
		}
		switch head.Action {
		case ActionCreate, ActionStatus, ActionCancel, ActionRefund:
			var request PaymentRequest
			if err := m.decode("payment", &request); err != nil {
				return nil, err
			}
			return act(ctx, request)
		}
		return struct{}{}, nil
	})
}
