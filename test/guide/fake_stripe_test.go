//go:build release && unix

package guide

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const (
	stripeKey     = "sk_test_fake"
	smallestTotal = 50
	largestTotal  = 99_999_999
)

// fakeStripe serves the five calls of Stripe's API that the example uses.
type fakeStripe struct {
	url string

	mu       sync.Mutex
	sessions map[string]*session // by ID, which its PaymentIntent shares
}

// A session is a Checkout Session with its PaymentIntent.
type session struct {
	status  string
	intent  string // the PaymentIntent's status; empty if the shopper has not tried to pay
	refunds []refund

	newRefund string // the status of the next refund, or "rejected"; "succeeded" if empty
	down      bool   // all calls about the session fail

	amount int64
	form   url.Values // of its creation
}

type refund struct {
	Amount int64  `json:"amount"`
	Status string `json:"status"`
}

type object = map[string]any

func startFakeStripe(t *testing.T) *fakeStripe {
	f := &fakeStripe{sessions: make(map[string]*session)}
	mux := http.NewServeMux()
	for pattern, serve := range map[string]func(*http.Request, string, *session) (int, object){
		"POST /v1/checkout/sessions":             f.create,
		"GET /v1/checkout/sessions/{id}":         retrieve,
		"POST /v1/checkout/sessions/{id}/expire": expire,
		"GET /v1/refunds":                        listRefunds,
		"POST /v1/refunds":                       createRefund,
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			status, body := f.handle(r, serve)
			w.Header().Set("Stripe-Should-Retry", "false")
			w.WriteHeader(status)
			if err := json.NewEncoder(w).Encode(body); err != nil {
				t.Error(err)
			}
		})
	}
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	f.url = server.URL
	return f
}

func (f *fakeStripe) handle(r *http.Request, serve func(*http.Request, string, *session) (int, object)) (int, object) {
	f.mu.Lock()
	defer f.mu.Unlock()
	id := cmp.Or(r.FormValue("payment_intent"), r.PathValue("id"))
	s := f.sessions[id]
	switch {
	case r.Header.Get("Authorization") != "Bearer "+stripeKey:
		return problem(http.StatusUnauthorized, "")
	case s == nil && r.URL.Path != "/v1/checkout/sessions":
		return problem(http.StatusNotFound, "resource_missing")
	case s != nil && s.down:
		return http.StatusInternalServerError, object{"error": object{"type": "api_error"}}
	}
	return serve(r, id, s)
}

func problem(status int, code string) (int, object) {
	return status, object{"error": object{"type": "invalid_request_error", "code": code, "message": "rejected"}}
}

func (f *fakeStripe) create(r *http.Request, _ string, _ *session) (int, object) {
	amount, err := strconv.ParseInt(r.FormValue("line_items[0][price_data][unit_amount]"), 10, 64)
	switch {
	case err != nil, r.FormValue("mode") != "payment", r.FormValue("line_items[0][quantity]") != "1":
		return problem(http.StatusBadRequest, "parameter_missing")
	case r.FormValue("line_items[0][price_data][currency]") == "xts":
		return problem(http.StatusBadRequest, "")
	case amount < smallestTotal:
		return problem(http.StatusBadRequest, "amount_too_small")
	case amount > largestTotal:
		return problem(http.StatusBadRequest, "amount_too_large")
	}
	id := fmt.Sprint("cs_", len(f.sessions)+1)
	f.sessions[id] = &session{status: "open", amount: amount, form: r.PostForm}
	return retrieve(r, id, f.sessions[id])
}

const stripePage = "https://pay.example/"

func retrieve(r *http.Request, id string, s *session) (int, object) {
	body := object{"object": "checkout.session", "id": id, "status": s.status, "url": nil, "payment_intent": nil}
	if s.status == "open" {
		body["url"] = stripePage + id
	}
	switch {
	case s.intent == "":
	case r.FormValue("expand[0]") == "payment_intent":
		body["payment_intent"] = object{"object": "payment_intent", "id": id, "status": s.intent, "amount": s.amount}
	default:
		body["payment_intent"] = id
	}
	return http.StatusOK, body
}

func expire(r *http.Request, id string, s *session) (int, object) {
	if s.status != "open" {
		return problem(http.StatusBadRequest, "")
	}
	s.status = "expired"
	if s.intent != "" {
		s.intent = "canceled"
	}
	return retrieve(r, id, s)
}

func listRefunds(_ *http.Request, _ string, s *session) (int, object) {
	return http.StatusOK, object{"object": "list", "data": append([]refund{}, s.refunds...), "has_more": false}
}

// createRefund refunds all that is left.
func createRefund(_ *http.Request, _ string, s *session) (int, object) {
	left := s.amount
	for _, r := range s.refunds {
		if r.Status != "failed" && r.Status != "canceled" {
			left -= r.Amount
		}
	}
	switch {
	case s.intent != "succeeded", s.newRefund == "rejected":
		return problem(http.StatusBadRequest, "")
	case left == 0:
		return problem(http.StatusBadRequest, "charge_already_refunded")
	}
	created := refund{left, cmp.Or(s.newRefund, "succeeded")}
	s.refunds = append(s.refunds, created)
	return http.StatusOK, object{"object": "refund", "id": "re_1", "amount": created.Amount, "status": created.Status}
}

// whileStalled delays all responses until run returns.
func (f *fakeStripe) whileStalled(run func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	run()
}

// get returns a copy of the session with the given ID or URL.
func (f *fakeStripe) get(id string) session {
	f.mu.Lock()
	defer f.mu.Unlock()
	return *f.sessions[strings.TrimPrefix(id, stripePage)]
}

// set changes the state of the session with the given ID or URL, as a shopper or a bank does.
func (f *fakeStripe) set(id string, to session) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.sessions[strings.TrimPrefix(id, stripePage)]
	to.amount, to.form = s.amount, s.form
	*s = to
}
