package shop_test

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/api/shop"
)

func TestPaymentActions(t *testing.T) {
	const attempt = `"type":"payment","checkout_id":"ID","attempt":2,"idempotency_key":"cartd_ID_2"`
	for _, c := range []struct {
		body     string
		request  shop.PaymentRequest
		response shop.PaymentResponse
		want     string
	}{
		{
			`"action":"create","checkout":{"id":"ID","total":{"amount":1400,"currency":"EUR"}},"amount":"14.00",
			 "fields":{"terms":"on"},"client_address":"192.0.2.7"`,
			shop.PaymentRequest{
				Action: shop.ActionCreate, Checkout: &client.Checkout{ID: "ID", Total: euros(1400)}, Amount: "14.00",
				Fields: map[string]string{"terms": "on"}, ClientAddress: "192.0.2.7",
			},
			shop.PaymentResponse{State: shop.PaymentOpen, Reference: "cs_1", URL: "https://pay.example/cs_1"},
			`{"state":"open","reference":"cs_1","url":"https://pay.example/cs_1"}`,
		},
		{
			`"action":"status","reference":"cs_1"`,
			shop.PaymentRequest{Action: shop.ActionStatus, Reference: "cs_1"},
			shop.PaymentResponse{State: shop.PaymentPaid, OrderID: "1042"},
			`{"state":"paid","order_id":"1042"}`,
		},
		{
			`"action":"cancel","reference":"cs_1"`,
			shop.PaymentRequest{Action: shop.ActionCancel, Reference: "cs_1"},
			shop.PaymentResponse{State: shop.PaymentFailed, Message: "Expired."},
			`{"state":"failed","message":"Expired."}`,
		},
		{
			`"action":"refund","reference":"cs_1"`,
			shop.PaymentRequest{Action: shop.ActionRefund, Reference: "cs_1"},
			shop.PaymentResponse{State: shop.PaymentProcessing},
			`{"state":"processing"}`,
		},
	} {
		c.request.CheckoutID, c.request.Attempt, c.request.IdempotencyKey = "ID", 2, "cartd_ID_2"
		e, _ := newEndpoints(secret)
		status, body := post(e.Payment(func(_ context.Context, r shop.PaymentRequest) (shop.PaymentResponse, error) {
			if !reflect.DeepEqual(r, c.request) {
				t.Errorf("got the request %+v, want %+v", r, c.request)
			}
			return c.response, nil
		}), "{"+attempt+","+c.body+"}")
		if status != 200 || body != c.want {
			t.Errorf("%s: got %d %s, want %s", c.request.Action, status, body, c.want)
		}
	}
}

func TestPaymentRequestsThatDoNotReachTheShop(t *testing.T) {
	e, _ := newEndpoints(secret)
	h := e.Payment(func(_ context.Context, r shop.PaymentRequest) (shop.PaymentResponse, error) {
		t.Errorf("the shop's function got %+v", r)
		return shop.PaymentResponse{}, nil
	})
	for _, c := range []struct {
		secret, body string
		status       int
		text         string
	}{
		{secret, `{"type":"payment","action":"check"}`, 200, "{}"},
		{secret, `{"type":"payment","action":"invented","amount":7}`, 200, "{}"},
		{secret, `{"type":"payment","action":"create","amount":7}`, 400, "amount"},
		{secret, `{"type":"cart.quote"}`, 400, "--payment-url"},
		{otherSecret, `{"type":"payment","action":"check"}`, 401, "does not match"},
		{otherSecret, `{"type":"payment","action":"refund","reference":"cs_1"}`, 401, "does not match"},
	} {
		if status, body := respond(h, signed(c.secret, time.Now(), c.body)); status != c.status || !strings.Contains(body, c.text) {
			t.Errorf("%s: got %d %q, want %d with %q", c.body, status, body, c.status, c.text)
		}
	}
}

// cartd acts on any state that it receives, so the state that accompanies an error must not be sent.
func TestPaymentErrorSendsNoState(t *testing.T) {
	e, log := newEndpoints(secret)
	status, body := post(e.Payment(func(context.Context, shop.PaymentRequest) (shop.PaymentResponse, error) {
		return shop.PaymentResponse{State: shop.PaymentPaid}, errors.New("the provider is down")
	}), `{"type":"payment","action":"status","reference":"cs_1"}`)
	if status != 500 || strings.Contains(body, "paid") || !strings.Contains(log.String(), "the provider is down") {
		t.Errorf("response %d %q, log %q", status, body, log)
	}
}
