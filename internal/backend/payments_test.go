package backend

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	"cartd/cart/rules"
	"cartd/internal/base/loopback"
)

const openPayment = `{"state":"open","reference":"cs_1","url":"https://pay.example/cs_1"}`

var (
	checkTestPage = loopback.Hosts{"bank.test"}.CheckURL
	allActions    = []payment.Action{payment.Create, payment.Status, payment.Cancel, payment.Refund}
)

func (s *fakeShop) payments() *Payments {
	p := NewPayments(s.options(), PaymentOptions{
		CheckoutJSON: func(*checkout.Checkout) []byte { return []byte(`{"state":"open"}`) }, CheckPage: checkTestPage,
	})
	s.t.Cleanup(p.Close)
	return p
}

// callOf returns a call about a checkout of 14.00 EUR.
func callOf(action payment.Action) payment.Call {
	call := payment.Call{Action: action, Attempt: 2, IdempotencyKey: "key"}
	if action != payment.Create {
		call.Reference = "cs_1"
		return call
	}
	call.Checkout = new(checkout.Checkout)
	call.Checkout.Currency, call.Checkout.Subtotal = "EUR", 1400
	return call
}

func TestPaymentRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []byte
		s := newShop(t, func(w http.ResponseWriter, r *http.Request) {
			got, _ = io.ReadAll(r.Body)
			_, _ = io.WriteString(w, openPayment)
		})
		p := s.payments()
		inCurrency := func(currency string) payment.Call {
			call := callOf(payment.Create)
			call.Checkout.Currency = currency
			return call
		}
		full := callOf(payment.Create)
		full.Fields, full.ClientAddress = map[string]string{"terms": "on"}, netip.MustParseAddr("192.0.2.7")
		for rest, call := range map[string]payment.Call{
			`"reference":"cs_1"}`: callOf(payment.Status),
			`"checkout":{"state":"open"},"amount":"14.00","fields":{"terms":"on"},"client_address":"192.0.2.7"}`: full,
			`"checkout":{"state":"open"},"amount":"1400","fields":{}}`:                                           inCurrency("JPY"),
			`"checkout":{"state":"open"},"amount":"1.400","fields":{}}`:                                          inCurrency("KWD"),
		} {
			want := `{"type":"payment","action":"` + string(call.Action) + `","checkout_id":"` + call.CheckoutID.String() +
				`","attempt":2,"idempotency_key":"key",` + rest
			if _, err := p.Call(t.Context(), call); err != nil || string(got) != want {
				t.Errorf("got %s, %v\nwant %s", got, err, want)
			}
		}
	})
}

func TestDecodePayment(t *testing.T) {
	const page = "https://pay.example/cs_1"
	for _, c := range []struct {
		action payment.Action
		body   string
		want   payment.Reply
	}{
		{payment.Create, openPayment, payment.Reply{State: payment.Open, Reference: "cs_1", URL: page}},
		{payment.Create, `{"state":"paid","reference":"free","order_id":"A-1"}`, payment.Reply{State: payment.Paid, Reference: "free", OrderID: "A-1"}},
		{payment.Create, `{"state":"failed","reference":"\n","message":"<b>No</b>"}`, payment.Reply{State: payment.Failed, Message: "<b>No</b>"}},
		{payment.Status, openPayment, payment.Reply{State: payment.Open, URL: page}},
		{payment.Status, `{"state":"open","url":"http://localhost:8000/pay"}`, payment.Reply{State: payment.Open, URL: "http://localhost:8000/pay"}},
		{payment.Status, `{"state":"open","url":"http://bank.test/pay"}`, payment.Reply{State: payment.Open, URL: "http://bank.test/pay"}},
		{payment.Status, `{"state":"paid","reference":null,"url":"javascript:1","order_id":"","more":[]}`, payment.Reply{State: payment.Paid}},
		{payment.Cancel, `{"state":"open","url":"javascript:1"}`, payment.Reply{State: payment.Open}},
		{payment.Refund, `{"state":"processing"}`, payment.Reply{State: payment.Processing}},
		{payment.Refund, "\ufeff" + `{"state":"failed"}`, payment.Reply{State: payment.Failed}},
	} {
		if got, failure := decodePayment([]byte(c.body), callOf(c.action), checkTestPage); failure != nil || got != c.want {
			t.Errorf("%s after %s: got %+v, %v, want %+v", c.body, c.action, got, failure, c.want)
		}
	}
}

var invalidPayments = []struct {
	action     payment.Action
	body, want string
}{
	{payment.Status, ``, "the response is empty"},
	{payment.Status, `<html>`, "HTML"},
	{payment.Status, `{"state":"paid"`, "not valid JSON"},
	{payment.Status, `{}`, "/state is missing after status"},
	{payment.Status, `{"state":"PAID"}`, `/state is "PAID"`},
	{payment.Status, `{"state":true}`, "/state must be a string"},
	{payment.Refund, `{"state":"paid"}`, "/state is paid after refund"},
	{payment.Refund, openPayment, "/state is open after refund"},
	{payment.Create, `{"state":"paid"}`, "/reference is missing"},
	{payment.Create, `{"state":"processing","reference":"a\nb"}`, "/reference must have"},
	{payment.Create, `{"state":"paid","reference":"` + strings.Repeat("r", checkout.MaxReference+1) + `"}`, "/reference must have"},
	{payment.Status, `{"state":"paid","reference":"` + private + `"}`, "/reference differs"},
	{payment.Cancel, `{"state":"failed","reference":"cs_2"}`, "/reference differs"},
	{payment.Create, `{"state":"open","reference":"cs_1"}`, "/url is missing"},
	{payment.Status, `{"state":"open","url":null}`, "/url is missing"},
	{payment.Status, `{"state":"open","url":"javascript://pay.example/%0aalert(1)"}`, "/url is not a URL"},
	{payment.Status, `{"state":"open","url":"/pay"}`, "/url is not a URL"},
	{payment.Status, `{"state":"open","url":"http://pay.example/` + private + `"}`, "add --allow-http pay.example"},
	{payment.Status, `{"state":"open","url":"https://pay.example/` + strings.Repeat("u", maxPageURL) + `"}`, "/url is longer"},
	{payment.Status, `{"state":"paid","order_id":1001}`, "/order_id must be a string"},
	{payment.Status, `{"state":"paid","order_id":"a\u0000"}`, "/order_id is invalid"},
	{payment.Status, `{"state":"failed","message":"` + strings.Repeat("m", maxPaymentMessage+1) + `"}`, "/message is longer"},
}

func TestDecodeInvalidPayment(t *testing.T) {
	for _, c := range invalidPayments {
		got, failure := decodePayment([]byte(c.body), callOf(c.action), checkTestPage)
		if failure == nil || got != (payment.Reply{}) {
			t.Errorf("%.80s after %s: got %+v, want an error", c.body, c.action, got)
			continue
		}
		if text := failure.Error(); failure.Cause != Invalid || !strings.Contains(text, c.want) || strings.Contains(text, private) {
			t.Errorf("%.80s after %s: got %q, want %q", c.body, c.action, text, c.want)
		}
	}
}

func FuzzDecodePayment(f *testing.F) {
	f.Add([]byte(openPayment))
	f.Add([]byte(`{"state":"paid","reference":"cs_1","order_id":"A-1"}`))
	for _, c := range invalidPayments {
		f.Add([]byte(c.body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		for _, action := range allActions {
			r, failure := decodePayment(body, callOf(action), checkTestPage)
			if failure != nil {
				continue
			}
			holdsNothingYet := r.State == payment.Processing || r.State == payment.Failed
			needsReference := action == payment.Create && r.State != payment.Failed
			needsURL := r.State == payment.Open && action != payment.Cancel
			for rule, holds := range map[string]bool{
				"JSON":             json.Valid([]byte(strings.TrimSpace(strings.TrimPrefix(string(body), "\ufeff")))),
				"a known state":    holdsNothingYet || r.State == payment.Open || r.State == payment.Paid,
				"a refund's state": action != payment.Refund || holdsNothingYet,
				"the reference":    checkout.ValidReference(r.Reference) == needsReference,
				"the URL":          strings.HasPrefix(strings.ToLower(r.URL), "http") == needsURL && len(r.URL) <= maxPageURL,
				"the order id":     r.OrderID == "" || rules.CheckOrderID(r.OrderID) == nil,
				"the message":      utf8.ValidString(r.Message) && utf8.RuneCountInString(r.Message) <= maxPaymentMessage,
			} {
				if !holds {
					t.Errorf("after %s, %+v breaks the rule for %s", action, r, rule)
				}
			}
		}
	})
}

// hangUp reads a request, and closes the connection without a response.
func hangUp(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	panic(http.ErrAbortHandler)
}

func TestOnlyCreateIsNeverRepeated(t *testing.T) {
	for action, want := range map[payment.Action]int{payment.Create: 1, payment.Status: 2} {
		synctest.Test(t, func(t *testing.T) {
			s := newShop(t, respond(openPayment))
			p := s.payments()
			for _, earlier := range []payment.Action{payment.Create, payment.Status} { // these may leave idle connections
				if _, err := p.Call(t.Context(), callOf(earlier)); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
			s.use(hangUp)
			if _, err := p.Call(t.Context(), callOf(action)); !hasCause(err, Connection) {
				t.Errorf("%s: got %v, want a connection error", action, err)
			}
			s.wantRequests(2 + want)
		})
	}
}

// The shop closes each connection just as its second request arrives, as after an idle timeout.
func TestCreateSurvivesClosedIdleConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var used sync.Map
		s := newShop(t, func(w http.ResponseWriter, r *http.Request) {
			if _, reused := used.LoadOrStore(r.Context().Value(connKey{}).(net.Conn), true); reused {
				hangUp(w, r)
			}
			respond(openPayment)(w, r)
		})
		p := s.payments()
		for _, action := range []payment.Action{payment.Status, payment.Create, payment.Create, payment.Status} {
			if _, err := p.Call(t.Context(), callOf(action)); err != nil {
				t.Errorf("%s: %v", action, err)
			}
			synctest.Wait()
		}
	})
}

func TestPaymentResponseLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, hang)
		p := s.payments()
		for _, action := range allActions {
			began := time.Now()
			_, err := p.Call(t.Context(), callOf(action))
			if !hasCause(err, Timeout) || time.Since(began) != payment.CallTimeout || strings.Contains(err.Error(), "quote") {
				t.Errorf("%s: got %v after %v", action, err, time.Since(began))
			}
		}
		s.use(respond(`{"state":"paid","reference":"cs_1"}` + strings.Repeat(" ", maxBody)))
		if _, err := p.Call(t.Context(), callOf(payment.Create)); !hasCause(err, TooLarge) {
			t.Errorf("a large response: got %v", err)
		}
		if got := p.Stats().Errors; got["timeout"] != 4 || got["too-large"] != 1 {
			t.Errorf("got the errors %v", got)
		}
	})
}

func TestHungLookupsDelayNoRefund(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, hang)
		p := s.payments()
		const calls = 2 * maxPaymentCalls
		var flood sync.WaitGroup
		for _, action := range []payment.Action{payment.Create, payment.Status} {
			for range calls {
				flood.Go(func() { _, _ = p.Call(t.Context(), callOf(action)) })
			}
		}
		s.wantRequests(2 * maxPaymentRequests)
		if got := p.Stats().Shed; got != 2*(calls-maxPaymentCalls) {
			t.Errorf("%d calls were rejected at once", got)
		}
		s.use(respond(`{"state":"failed"}`))
		began := time.Now()
		if _, err := p.Call(t.Context(), callOf(payment.Refund)); err != nil || time.Since(began) > 0 {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
		flood.Wait()
		if _, err := p.Call(t.Context(), callOf(payment.Status)); err != nil {
			t.Errorf("after the flood: %v", err)
		}
	})
}
