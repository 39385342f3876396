package payment

import (
	"context"
	"net/netip"
	"time"

	"cartd/cart/checkout"
)

// CallTimeout is how long an [Endpoint] has for each call. It must stay below statusWindow.
const CallTimeout = 10 * time.Second

// Endpoint is the shop's payment endpoint.
type Endpoint interface {
	// Call sends one request, and returns a reply that is valid for its action. It must never send [Create] twice. After an
	// error, the action may or may not have taken effect. The error's text may be shown to the shop's back end.
	Call(ctx context.Context, call Call) (Reply, error)
}

// Action is what a [Call] asks for.
type Action string

// The actions of an [Endpoint].
const (
	Create Action = "create"
	Status Action = "status"
	Cancel Action = "cancel"
	Refund Action = "refund"
)

// Call is a request to an [Endpoint].
type Call struct {
	Action         Action
	CheckoutID     checkout.ID
	Attempt        int
	IdempotencyKey string
	Reference      string // empty for Create

	// These fields are set only for Create.
	Checkout      *checkout.Checkout
	Fields        map[string]string
	ClientAddress netip.Addr
}

// State is the state of a payment at the provider.
type State string

// The states of a payment.
const (
	Open       State = "open"       // the shopper can still pay
	Processing State = "processing" // the provider has not decided yet, which can take days
	Paid       State = "paid"       // the shop accepts the order
	Failed     State = "failed"     // it holds no money: refused, declined, canceled, expired or refunded
)

// Reply describes a payment after an action.
type Reply struct {
	State     State
	Reference string // after Create, unless the state is Failed
	URL       string // the provider's page, if the state is Open after Create or Status
	OrderID   string // optional, if the state is Paid
	Message   string // optional text for the shopper, if the state is Failed
}
