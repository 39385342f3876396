package client

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestOpeningFallsBackToTheTotal(t *testing.T) {
	const (
		totalOnly = `{"expected_total":{"amount":1400,"currency":"EUR"}}`
		both      = `{"expected_total":{"amount":1400,"currency":"EUR"},"quote_id":"q"}`
	)
	unknown := reply{400, `{"type":"/problems/malformed-request","detail":"invalid JSON body at byte 63: unknown field \"quote_id\""}`, nil}
	malformed := reply{400, `{"type":"/problems/malformed-request","detail":"the context is malformed"}`, nil}
	pending := reply{503, `{"type":"/problems/upgrade-pending","detail":"Later."}`, header("Retry-After", "60")}
	conflict := reply{409, `{"type":"/problems/checkout-conflict","detail":"Changed."}`, nil}
	opened := reply{201, `{"id":"c"}`, header("Content-Type", "application/json")}
	quote := Quote{ID: new("q"), Total: &Money{Amount: 1400, Currency: "EUR"}}
	withMetadata := CheckoutCreate{QuoteID: quote.ID, ExpectedTotal: quote.Total, PrivateMetadata: Metadata{"a": "b"}}
	withHolds := CheckoutCreate{QuoteID: quote.ID, ExpectedTotal: quote.Total, Holds: []HoldInput{{Key: "k", Quantity: 1}}}
	for _, test := range []struct {
		name    string
		opening RequestEditorFn
		replies []reply
		bodies  []string
		problem string
	}{
		{"accepted", ExpectQuote(quote), []reply{opened}, []string{both}, ""},
		{"quote without an id", ExpectQuote(Quote{Total: quote.Total}), []reply{opened}, []string{totalOnly}, ""},
		{"unknown field", ExpectQuote(quote), []reply{unknown, opened}, []string{both, totalOnly}, ""},
		{"upgrade pending", ExpectQuote(quote), []reply{pending, opened}, []string{both, totalOnly}, ""},
		{"upgrade pending for the total too", ExpectQuote(quote), []reply{pending}, []string{both, totalOnly}, "upgrade-pending"},
		{"lost connection after the fallback", ExpectQuote(quote), []reply{unknown, {}, opened}, []string{both, totalOnly, totalOnly}, ""},
		{"conflict", ExpectQuote(quote), []reply{conflict, opened}, []string{both}, "checkout-conflict"},
		{"another malformed value", ExpectQuote(quote), []reply{malformed, opened}, []string{both}, "malformed-request"},
		{"no total", Opening(CheckoutCreate{QuoteID: quote.ID}), []reply{unknown, opened}, []string{`{"quote_id":"q"}`}, "malformed-request"},
		{"other fields stay", Opening(withMetadata), []reply{unknown, opened}, []string{
			`{"expected_total":{"amount":1400,"currency":"EUR"},"private_metadata":{"a":"b"},"quote_id":"q"}`,
			`{"expected_total":{"amount":1400,"currency":"EUR"},"private_metadata":{"a":"b"}}`,
		}, ""},
		{"holds stay", Opening(withHolds), []reply{pending}, []string{
			`{"expected_total":{"amount":1400,"currency":"EUR"},"holds":[{"key":"k","limit":0,"quantity":1}],"quote_id":"q"}`,
			`{"expected_total":{"amount":1400,"currency":"EUR"},"holds":[{"key":"k","limit":0,"quantity":1}]}`,
		}, "upgrade-pending"},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := &scriptedServer{list: test.replies}
				carts, err := NewClientWithResponses("http://cartd.test", WithHTTPClient(&Session{HTTP: server, Patience: 10 * time.Second}))
				if err != nil {
					t.Fatal(err)
				}
				_, err = carts.OpenCheckoutWithResponse(t.Context(), "x", test.opening)
				if problemName(err) != test.problem || (err == nil) != (test.problem == "") {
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
