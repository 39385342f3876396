package shop

import (
	"context"
	"errors"

	"cartd/api/client"
)

// A Provider connects [Payments] to a payment service. A method returns an error if it does not know the outcome. Each
// may be called again for the same payment, also concurrently.
type Provider interface {
	// Create creates a payment that cannot take money before Confirm, and returns the provider's ID for it. The same
	// key must return the same payment, so send the provider nothing that changes between calls, such as the card.
	Create(ctx context.Context, p Payment, idempotencyKey string) (reference string, err error)
	// Confirm charges the shopper's payment method. A payment must take money at most once, however often it is
	// confirmed. A decline is a status, not an error.
	Confirm(ctx context.Context, p Payment) (Status, error)
	// Retrieve returns the payment's current status. If the shop may refund an unfinished payment by hand, it must report
	// that payment as canceled, or the payment could still complete its checkout.
	Retrieve(ctx context.Context, p Payment) (Status, error)
	// Cancel prevents the payment from taking money. It may return an error if it is too late for that. If it returns
	// nil, the payment counts as canceled, unless Retrieve then reports it as paid or processing.
	Cancel(ctx context.Context, p Payment) error
	// Refund returns the money of a payment that bought nothing. It must refund a payment only once.
	Refund(ctx context.Context, p Payment) error
}

// A Capturer is a [Provider] whose payments can be [StateAuthorized].
type Capturer interface {
	// Capture takes the money of an authorized payment. If it returns nil, the payment counts as paid, unless Retrieve
	// then reports it as declined, canceled or processing.
	Capture(ctx context.Context, p Payment) error
}

// A Payment is the provider's side of one payment attempt.
type Payment struct {
	CheckoutID string
	Attempt    int
	// Total is in the minor unit of ISO 4217. For some currencies, a payment service may use another unit.
	Total client.Money
	// Reference is the result of [Provider.Create], and empty in the call to it.
	Reference string
}

// A State is the stage of a payment at the provider.
type State string

// The states of a payment.
const (
	StateUnpaid         State = "unpaid"          // it has not been confirmed
	StateActionRequired State = "action-required" // the shopper must visit a page, as for 3-D Secure
	StateProcessing     State = "processing"      // the provider will report the outcome soon
	StateAuthorized     State = "authorized"      // the money is reserved, and Capture will take it
	StatePaid           State = "paid"            // the money was taken, or the shop accepts the order without it, as for a bank transfer
	StateDeclined       State = "declined"        // it failed, but could still be confirmed again
	StateCanceled       State = "canceled"        // it can never take money
)

// Status describes a payment at the provider.
type Status struct {
	State   State
	URL     string // the page to visit, for StateActionRequired
	Message string // the reason, for StateDeclined
}

// An Outcome says what became of a checkout, and what the shop does next.
type Outcome string

// The outcomes of [Payments]' methods.
const (
	// Completed means that the checkout is sold and paid for.
	Completed Outcome = "completed"
	// ActionRequired means that the shopper must visit [Result.URL]. Call [Payments.Resume] when they return.
	ActionRequired Outcome = "action-required"
	// Processing means that a payment can still succeed. Call [Payments.Resume] later.
	Processing Outcome = "processing"
	// Declined means that the payment failed and took no money. [Payments.Pay] can be called again.
	Declined Outcome = "declined"
	// Unpaid means that no payment has taken money, and none is in progress. [Payments.Pay] can be called again.
	Unpaid Outcome = "unpaid"
	// Closed means that the checkout cannot be paid.
	Closed Outcome = "closed"
	// Unavailable means that a limited product, code or other [Hold] does not fit; see [Result.Problem]. Nothing was
	// charged, and the checkout stays open. Only [Payments.Pay] returns it.
	Unavailable Outcome = "unavailable"
)

// A Result is the known outcome of a step in paying for a checkout.
type Result struct {
	Outcome Outcome
	// Checkout is the sold checkout if the outcome is Completed. If it is Processing, it is the checkout that is being
	// paid, which may be an earlier one of the same cart.
	Checkout *client.Checkout
	// URL is the page to visit, for ActionRequired.
	URL string
	// Message is the provider's reason, for Declined.
	Message string
	// SoldBy is the checkout that was sold instead, for Closed, if there is one. It is this checkout if another
	// payment completed it.
	SoldBy string
	// Refunded reports that the payment had succeeded and its money was returned, for Closed.
	Refunded bool
	// Problem is cartd's rejection, for Unavailable. It may name a LineItemID, with the units that are Available, or a
	// DiscountCode. If PaymentsPending is true, the hold would fit if other payments failed, so a later Pay may succeed.
	Problem *client.Problem
}

// ErrUnknownOutcome is wrapped by an error of [Payments.Pay] if the shopper may have been charged. The attempt stays
// pending. Call [Payments.Resume] later; calling Pay again is safe too.
var ErrUnknownOutcome = errors.New("the payment's outcome is unknown")
