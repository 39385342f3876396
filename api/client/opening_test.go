package client

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestOpeningIsNeverWeakened(t *testing.T) {
	const (
		totalOnly = `{"expected_total":{"amount":1400,"currency":"EUR"}}`
		both      = `{"expected_total":{"amount":1400,"currency":"EUR"},"quote_id":"q"}`
	)
	malformed := reply{400, `{"type":"/problems/malformed-request","detail":"the context is malformed"}`, nil}
	pending := reply{503, `{"type":"/problems/upgrade-pending","detail":"Later."}`, header("Retry-After", "60")}
	conflict := reply{409, `{"type":"/problems/checkout-conflict","detail":"Changed."}`, nil}
	opened := reply{201, `{"id":"c"}`, header("Content-Type", "application/json")}
	quote := Quote{ID: new("q"), Total: &Money{Amount: 1400, Currency: "EUR"}}
	for _, test := range []struct {
		name    string
		opening RequestEditorFn
		replies []reply
		bodies  []string
		problem string
	}{
		{"accepted", ExpectQuote(quote), []reply{opened}, []string{both}, ""},
		{"quote without an id", ExpectQuote(Quote{Total: quote.Total}), []reply{opened}, []string{totalOnly}, ""},
		{"upgrade pending", ExpectQuote(quote), []reply{pending, opened}, []string{both}, "upgrade-pending"},
		{"lost connection", ExpectQuote(quote), []reply{{}, opened}, []string{both, both}, ""},
		{"conflict", ExpectQuote(quote), []reply{conflict, opened}, []string{both}, "checkout-conflict"},
		{"malformed value", ExpectQuote(quote), []reply{malformed, opened}, []string{both}, "malformed-request"},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := &scriptedServer{list: test.replies}
				carts, err := NewClientWithResponses("http://cartd.test", WithHTTPClient(&Session{HTTP: server, Patience: 10 * time.Second}))
				if err != nil {
					t.Fatal(err)
				}
				_, err = carts.OpenCheckoutWithResponse(t.Context(), "x", test.opening)
				if strings.TrimPrefix(ProblemTypeOf(err), problemPrefix) != test.problem || (err == nil) != (test.problem == "") {
					t.Errorf("got error %v, want %q", err, test.problem)
				}
				var bodies []string
				for _, sent := range server.got {
					bodies = append(bodies, sent.body)
					if sent.key != server.got[0].key {
						t.Error("the idempotency key changed")
					}
				}
				if !slices.Equal(bodies, test.bodies) {
					t.Errorf("sent %q, want %q", bodies, test.bodies)
				}
			})
		})
	}
}
