package backend

import (
	"context"
	"encoding/json"

	"go.opentelemetry.io/otel/attribute"

	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
)

// Limits on the calls for each action. A flood of new payments or of lookups therefore delays no cancellation or refund.
const (
	maxPaymentRequests = 64  // in flight
	maxPaymentCalls    = 256 // in flight or waiting
)

// PaymentOptions configures [Payments]. [Payments.Call] needs all fields.
type PaymentOptions struct {
	CheckoutJSON func(*checkout.Checkout) []byte
	// CheckPage returns an error unless shoppers may be sent to the URL. The error completes the sentence "The URL is".
	CheckPage func(url string) error
}

// Payments is the client of the shop's payment endpoint. It is safe for concurrent use.
type Payments struct {
	endpoint *endpoint
	opts     PaymentOptions
	slots    map[payment.Action]*slots
}

var _ payment.Endpoint = (*Payments)(nil)

// NewPayments returns a client whose calls time out after [payment.CallTimeout], whatever o says. The caller must call
// [Payments.Close].
func NewPayments(o Options, p PaymentOptions) *Payments {
	actions := []payment.Action{payment.Create, payment.Status, payment.Cancel, payment.Refund}
	o.Timeout = payment.CallTimeout
	e := newEndpoint("payment", o, len(actions)*maxPaymentRequests)
	e.timeoutSetting = ""
	payments := &Payments{endpoint: e, opts: p, slots: make(map[payment.Action]*slots)}
	for _, action := range actions {
		payments.slots[action] = newSlots(e, maxPaymentRequests, maxPaymentCalls)
	}
	return payments
}

// Close closes the idle connections to the shop.
func (p *Payments) Close() { p.endpoint.client.CloseIdleConnections() }

// Stats returns the current statistics.
func (p *Payments) Stats() Stats { return p.endpoint.stats() }

// Call implements [payment.Endpoint]. The wait for a slot counts against the timeout.
func (p *Payments) Call(ctx context.Context, call payment.Call) (payment.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, payment.CallTimeout)
	defer cancel()
	s := p.slots[call.Action]
	if err := s.acquire(ctx); err != nil {
		return payment.Reply{}, err
	}
	defer s.release()
	body, err := json.Marshal(newPaymentRequest(call, p.opts.CheckoutJSON))
	if err != nil {
		return payment.Reply{}, err
	}
	client := p.endpoint.client
	if call.Action == payment.Create {
		client = p.endpoint.onceClient
	}
	var reply payment.Reply
	err = p.endpoint.callWith(ctx, client, body, func(body []byte) (failure *Error) {
		reply, failure = decodePayment(body, call, p.opts.CheckPage)
		return failure
	}, attribute.String("cartd.action", string(call.Action)))
	return reply, err
}

// CheckPayments sends the action "check" to a payment endpoint. It has no effect in the shop.
func CheckPayments(ctx context.Context, o Options) error {
	p := NewPayments(o, PaymentOptions{})
	defer p.Close()
	return p.endpoint.call(ctx, []byte(`{"type":"payment","action":"check"}`), checkIsObject)
}
