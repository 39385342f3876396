package backend

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"unicode/utf8"

	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	"cartd/cart/rules"
	"cartd/internal/base/fixedpoint"
)

// Limits on the fields of a payment response.
const (
	maxPageURL        = 8 << 10 // bytes
	maxPaymentMessage = 1000    // characters
)

// paymentRequest is the schema PaymentRequest of the OpenAPI document.
type paymentRequest struct {
	Type           string         `json:"type"`
	Action         payment.Action `json:"action"`
	CheckoutID     string         `json:"checkout_id"`
	Attempt        int            `json:"attempt"`
	IdempotencyKey string         `json:"idempotency_key"`
	Reference      string         `json:"reference,omitzero"`

	Checkout      json.RawMessage   `json:"checkout,omitzero"`
	Amount        string            `json:"amount,omitzero"`
	Fields        map[string]string `json:"fields,omitzero"`
	ClientAddress netip.Addr        `json:"client_address,omitzero"`
}

func newPaymentRequest(call payment.Call, checkoutJSON func(*checkout.Checkout) []byte) paymentRequest {
	r := paymentRequest{
		Type: "payment", Action: call.Action, CheckoutID: call.CheckoutID.String(), Attempt: call.Attempt,
		IdempotencyKey: call.IdempotencyKey, Reference: call.Reference,
	}
	if call.Action != payment.Create {
		return r
	}
	total, _ := call.Checkout.Total() // no attempt starts without a total
	decimals, _ := rules.Decimals(call.Checkout.Currency)
	r.Checkout, r.Amount = checkoutJSON(call.Checkout), fixedpoint.Format(total, decimals)
	r.Fields, r.ClientAddress = call.Fields, call.ClientAddress
	if r.Fields == nil {
		r.Fields = map[string]string{}
	}
	return r
}

// paymentResponse is the schema PaymentResponse of the OpenAPI document.
type paymentResponse struct {
	State     payment.State `json:"state"`
	Reference string        `json:"reference"`
	URL       string        `json:"url"`
	OrderID   string        `json:"order_id"`
	Message   string        `json:"message"`
}

// decodePayment validates the response to a call. The reply has only the fields that belong to its state and action.
func decodePayment(body []byte, call payment.Call, checkPage func(string) error) (payment.Reply, *Error) {
	var r paymentResponse
	if failure := decodeBody(body, &r); failure != nil {
		return payment.Reply{}, failure
	}
	if failure := r.checkState(call.Action); failure != nil {
		return payment.Reply{}, failure
	}
	if failure := r.checkReference(call); failure != nil {
		return payment.Reply{}, failure
	}
	reply := payment.Reply{State: r.State}
	if call.Action == payment.Create && r.State != payment.Failed {
		reply.Reference = r.Reference
	}
	var failure *Error
	switch {
	case r.State == payment.Open && call.Action != payment.Cancel:
		reply.URL, failure = r.URL, r.checkURL(checkPage)
	case r.State == payment.Paid:
		reply.OrderID, failure = r.OrderID, r.checkOrderID()
	case r.State == payment.Failed:
		reply.Message, failure = r.Message, r.checkMessage()
	}
	if failure != nil {
		return payment.Reply{}, failure
	}
	return reply, nil
}

func (r *paymentResponse) checkState(action payment.Action) *Error {
	switch r.State {
	case payment.Processing, payment.Failed:
		return nil
	case payment.Open, payment.Paid:
		if action == payment.Refund {
			return invalidf("/state is %s after refund; it must be failed once the money is returned, and processing until then", r.State)
		}
		return nil
	case "":
		return invalidf("/state is missing after %s; it must be open, processing, paid or failed", action)
	}
	return invalidf("/state is %.40q after %s; it must be open, processing, paid or failed", r.State, action)
}

func (r *paymentResponse) checkReference(call payment.Call) *Error {
	if call.Action != payment.Create {
		if r.Reference != "" && r.Reference != call.Reference {
			return invalidf("/reference differs from that of the request after %s, so the response may describe another payment", call.Action)
		}
		return nil
	}
	switch {
	case r.State == payment.Failed:
		return nil
	case r.Reference == "":
		return invalidf("/reference is missing after create; it is required unless the state is failed")
	case !checkout.ValidReference(r.Reference):
		return invalidf("/reference must have at most %d bytes, and no control characters", checkout.MaxReference)
	}
	return nil
}

func (r *paymentResponse) checkURL(checkPage func(string) error) *Error {
	switch {
	case r.URL == "":
		return invalidf("/url is missing; the state open requires it, except after cancel")
	case len(r.URL) > maxPageURL:
		return invalidf("/url is longer than %d bytes", maxPageURL)
	}
	if err := checkPage(r.URL); err != nil {
		return invalidf("/url is %v", err)
	}
	return nil
}

func (r *paymentResponse) checkOrderID() *Error {
	if r.OrderID == "" {
		return nil
	}
	if err := rules.CheckOrderID(r.OrderID); err != nil {
		return invalidf("/order_id is invalid: %s", detailOf(err))
	}
	return nil
}

func (r *paymentResponse) checkMessage() *Error {
	if utf8.RuneCountInString(r.Message) > maxPaymentMessage {
		return invalidf("/message is longer than %d characters", maxPaymentMessage)
	}
	return nil
}

// checkIsObject returns an error unless body is a JSON object. It accepts [], which is how PHP encodes an empty object.
func checkIsObject(body []byte) *Error {
	if string(bytes.TrimSpace(body)) == "[]" {
		return nil
	}
	return decodeBody(body, new(struct{}))
}
