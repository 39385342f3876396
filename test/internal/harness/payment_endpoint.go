package harness

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"cartd/internal/testutil/filetest"
)

// PaymentPage is the provider's page for every payment of a [PaymentEndpoint].
const PaymentPage = "https://pay.example/cs_1"

// PaymentEndpoint is a shop's payment endpoint that reports the states that a test sets. At first, every payment is open.
type PaymentEndpoint struct {
	URL, SecretFile string

	verifier *standardwebhooks.Webhook
	mu       sync.Mutex
	states   map[string]string // by action
	calls    map[string]int    // by action
	delay    time.Duration
}

// StartPaymentEndpoint starts an endpoint that verifies signatures.
func StartPaymentEndpoint(t testing.TB) *PaymentEndpoint {
	t.Helper()
	secret := NewWebhookSecret()
	verifier, err := standardwebhooks.NewWebhook(secret)
	NoError(t, err)
	e := &PaymentEndpoint{
		SecretFile: filetest.New(t, secret), verifier: verifier, calls: make(map[string]int),
		states: map[string]string{"create": "open", "status": "open", "cancel": "failed", "refund": "failed", "check": "open"},
	}
	server := httptest.NewServer(http.HandlerFunc(e.serve))
	t.Cleanup(server.Close)
	e.URL = server.URL
	return e
}

// Args returns the flags of a node that uses the endpoint.
func (e *PaymentEndpoint) Args() []string {
	return []string{"--payment-url", e.URL, "--webhook-secret-file", e.SecretFile}
}

// Report sets the state that an action returns. If state is empty, the action gets status 500.
func (e *PaymentEndpoint) Report(action, state string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.states[action] = state
}

// Delay makes all further calls take the given time.
func (e *PaymentEndpoint) Delay(d time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.delay = d
}

// Calls returns how many signed requests had the action.
func (e *PaymentEndpoint) Calls(action string) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.calls[action]
}

func (e *PaymentEndpoint) serve(w http.ResponseWriter, r *http.Request) {
	var request struct{ Action string }
	body, err := io.ReadAll(r.Body)
	if err != nil || e.verifier.Verify(body, r.Header) != nil || json.Unmarshal(body, &request) != nil {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	state, delay := e.act(request.Action)
	time.Sleep(delay)
	if state == "" {
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	w.Write([]byte(`{"state":"` + state + `","reference":"cs_1","url":"` + PaymentPage + `","order_id":"A-1"}`))
}

func (e *PaymentEndpoint) act(action string) (state string, delay time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.calls[action]++
	state = e.states[action]
	if action == "refund" && state == "failed" {
		e.states["cancel"] = state // a refunded payment holds no money
	}
	return state, e.delay
}
