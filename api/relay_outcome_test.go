package api

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-chi/chi/v5"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// rejectWith returns a handler that responds with the problem for reason.
func rejectWith(reason rules.Reason) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		new(Server).fail(w, r, &rules.Error{Reason: reason, Detail: "rejected"})
	}
}

// Clients take every 503 but not-durable to mean that their write had no effect.
func TestRejectionAfterALostAttempt(t *testing.T) {
	unconfigured := &handlerOwner{Handler: rejectWith(rules.CustomersUnavailable)}
	for _, test := range []struct {
		name          string
		method, route string
		earlier       owners
		reason        rules.Reason
		want          string
	}{
		{"an owner hangs", "DELETE", cartRoute, owners{hangs}, rules.Unavailable, "not-durable"},
		{"the connection breaks", "DELETE", cartRoute, owners{unreachable}, rules.ContextUnavailable, "not-durable"},
		{"the response stalls", "DELETE", cartRoute, owners{stuck}, rules.Unavailable, "not-durable"},
		{"a second owner is not configured", "DELETE", cartRoute, owners{hangs, unconfigured}, rules.Unavailable, "not-durable"},
		{"no earlier attempt", "DELETE", cartRoute, nil, rules.Unavailable, "cart-unavailable"},
		{"an owner is not configured", "DELETE", cartRoute, owners{unconfigured}, rules.Unavailable, "cart-unavailable"},
		{"a permanent error", "DELETE", cartRoute, owners{hangs}, rules.TooManyLines, "line-limit"},
		{"a read", "GET", cartRoute, owners{hangs}, rules.Unavailable, "cart-unavailable"},
		{"a request to the ledger", "POST", cancelRoute, owners{hangs}, checkout.Unavailable, "checkout-unavailable"},
	} {
		for _, last := range []string{"owner", "forwarder"} {
			t.Run(test.name+", then the "+last+" rejects", func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					all := test.earlier
					if last == "owner" {
						all = append(all, &handlerOwner{Handler: rejectWith(test.reason)})
					}
					w := forwardOrServe(t.Context(), test.method, test.route, all, rejectWith(test.reason))
					if got := problemName(w.Body.Bytes()); got != test.want {
						t.Errorf("got %d %s, want %s", w.Code, w.Body, test.want)
					}
				})
			})
		}
	}
}

// forwardOrServe sends a request for route to a node that tries the owners, and then calls local.
func forwardOrServe(ctx context.Context, method, route string, all owners, local http.HandlerFunc) *httptest.ResponseRecorder {
	s := &Server{timeout: 2 * time.Second, forwarder: all, log: slog.New(slog.DiscardHandler), observer: newObserver(Options{})}
	mux := chi.NewRouter()
	mux.With(s.forward(singleResponse)).Method(method, route, local)
	r := httptest.NewRequestWithContext(ctx, method, route, nil)
	w := httptest.NewRecorder()
	mux.ServeHTTP(&exchange{ResponseWriter: w, observer: s.observer, request: r, measured: true}, r)
	return w
}
