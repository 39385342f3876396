package api

import (
	"context"
	_ "embed"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-chi/chi/v5"
	chimiddleware "github.com/go-chi/chi/v5/middleware"
	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"cartd/api/client"
	"cartd/api/ucp"
	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	"cartd/cart/quote"
	"cartd/cart/store"
)

// Options configures the HTTP API. Only Service is required.
type Options struct {
	Service *cart.Service
	// Checkouts handles checkouts. If it is nil, the checkout endpoints return 503.
	Checkouts *checkout.Service
	// Quotes computes quotes. Use the same service for Checkouts. If it is nil, quotes have no adjustments.
	Quotes *quote.Service
	// Payments takes payments through the shop's payment endpoint. If it is nil, the routes pay and settle return 503.
	Payments *payment.Service
	// Agents serves shopping agents. If it is nil, the routes of UCP and the hand-off return 404.
	Agents *ucp.Service
	// Dev grants all scopes to callers without an API key.
	Dev bool
	// Relayed is non-nil if this handler serves only requests that other nodes forward. It reports whether the node
	// that forwarded a request is also in dev mode. Dev applies to the request only if it returns true.
	Relayed func(*http.Request) (dev bool)
	// Keys returns the currently valid API keys. If it is nil, all API keys are rejected.
	Keys func() *Keys
	// Verify verifies customers' JWTs. If it is nil, all JWTs are rejected.
	Verify Verifier
	// Durability is the default for writes without a Cart-Durability header.
	Durability store.Durability
	// Timeout bounds how long a write may wait. If it is zero, 2 s is used. Time for the shop's endpoints is added to
	// it. Package cart applies its own timeouts to reads.
	Timeout time.Duration
	// Forwarder forwards requests for carts that other nodes own. If it is nil, this node handles all requests.
	Forwarder Forwarder
	Guard     Guard
	// Shedder, if non-nil, refuses a share of the requests under /v1 while the node is overloaded.
	Shedder Shedder
	// SharedAddress, if non-nil, is called whenever many shoppers seem to share the limits of one address. It is called
	// concurrently, and must not block.
	SharedAddress func(netip.Addr)
	// UntrustedProxy, if non-nil, is called for each rate-limited request that a private or loopback address has forwarded,
	// unless Guard.Proxies lists that address. It is called concurrently, and must not block.
	UntrustedProxy func(netip.Addr)
	// Streams, if non-nil, is kept up to date with the number of open event streams.
	Streams *atomic.Int64
	// Ready reports whether load balancers should send requests to this node. If it is nil, the node is always ready.
	Ready func() bool
	// Refused, if non-nil, reports whether the region has refused to admit this node. All routes under /v1 then return
	// 503, because the node can neither find the region's carts nor replicate new ones. It is called for each request.
	Refused func() bool
	// Running, if non-nil, ends all event streams when it is done. Other requests are not affected. If it is nil, the
	// handler does not end streams early on shutdown.
	Running context.Context
	Logger  *slog.Logger
	// Logged selects the requests to log.
	Logged Logged
	// Metrics, if non-nil, is where the request metrics are registered.
	Metrics prometheus.Registerer
	// Tracer, if non-nil, creates a span for each request.
	Tracer trace.TracerProvider
}

// Server has the state that the handlers share. Use [New] to create one.
type Server struct {
	service    *cart.Service
	checkouts  *checkout.Service
	quotes     *quote.Service
	durability store.Durability
	timeout    time.Duration
	deadlines  sharedDeadline
	forwarder  Forwarder
	ready      func() bool
	log        *slog.Logger
	observer   *observer
	sharing    *sharingDetector

	availability recentAvailability

	lists, privacyRequests turns

	payments *payment.Service
	payers   *payers
	agents   *ucp.Service
}

//go:embed openapi.yaml
var document []byte

// New returns a handler that serves the HTTP API.
func New(o Options) http.Handler {
	s := &Server{
		service: o.Service, checkouts: o.Checkouts, quotes: o.Quotes, durability: o.Durability,
		timeout: o.Timeout, forwarder: o.Forwarder, ready: o.Ready, log: o.Logger, agents: o.Agents,
		lists: make(turns, maxLists), privacyRequests: make(turns, maxPrivacyRequests),
	}
	if s.quotes == nil && o.Service != nil {
		s.quotes = quote.New(quote.Options{Carts: o.Service})
	}
	if s.timeout == 0 {
		s.timeout = 2 * time.Second
	}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	if s.ready == nil {
		s.ready = func() bool { return true }
	}
	o.Logger = s.log
	s.observer, s.sharing = newObserver(o), newSharingDetector(o)
	s.payments, s.payers = o.Payments, newPayers(o)
	front := chi.Chain(requestID, s.observer.observe, s.recoverer, s.logRefusedOrigins)
	if len(o.Guard.Origins) > 0 {
		front = append(front, crossOrigin(o.Guard.Origins))
	}
	mux := chi.NewRouter()
	mux.Use(trackRequest, chimiddleware.GetHead)
	mux.NotFound(func(w http.ResponseWriter, r *http.Request) {
		s.fail(w, r, &problem{kind: notFound, detail: "no endpoint matches this path; see /openapi.yaml"})
	})
	mux.MethodNotAllowed(func(w http.ResponseWriter, r *http.Request) {
		allow := allowedMethods(mux, r.URL.EscapedPath())
		if allow == "" { // chi reports an unknown method even if the path is unknown too
			s.fail(w, r, &problem{kind: notFound, detail: "no endpoint matches this path; see /openapi.yaml"})
			return
		}
		s.fail(w, r, &problem{
			kind:   methodNotAllowed,
			detail: "this path supports only " + allow,
			header: http.Header{"Allow": {allow}},
		})
	})
	counters := newLimitCounters(o.Metrics)
	direct, streams := s.guards(o, counters)
	s.addRoutes(mux, direct, streams)
	if s.agents != nil {
		s.addAgentRoutes(mux, direct, o.Guard, counters)
	}
	s.observer.registerRoutes(mux)
	return front.Handler(shortcut(
		direct.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.getCart(w, r, cartIDOf(r)) }),
		direct.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.addLineItem(w, r, cartIDOf(r)) }),
		direct.HandlerFunc(s.getAvailability),
		mux,
	))
}

// addRoutes registers the [endpoints], each behind the guards for its kind of response.
func (s *Server) addRoutes(mux chi.Router, direct, streams chi.Middlewares) {
	for _, e := range endpoints {
		guards := direct
		switch {
		case e.audience == unchecked:
			guards = nil
		case e.response == streamedResponse:
			guards = streams
		}
		mux.With(guards...).MethodFunc(e.method, e.pattern, func(w http.ResponseWriter, r *http.Request) { e.handle(s, w, r) })
	}
}

// shortcut dispatches the most common requests directly: reading a cart, adding a line, and asking for availability. This
// avoids the router's allocations. All other requests go to others.
func shortcut(read, add, availability, others http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, ofCart := strings.CutPrefix(r.URL.Path, cartsPath)
		id, ofLines := strings.CutSuffix(path, lineItemsPath)
		plain := ofCart && !strings.Contains(id, "/") && r.URL.RawPath == ""
		wholeCart := plain && !ofLines && id != ""
		switch {
		case wholeCart && r.Method == http.MethodGet:
			r.Pattern = cartRoute
			read.ServeHTTP(w, r)
		case plain && ofLines && r.Method == http.MethodPost:
			r.Pattern = lineItemsRoute
			add.ServeHTTP(w, r)
		case r.URL.Path == availabilityRoute && r.Method == http.MethodGet:
			r.Pattern = availabilityRoute
			availability.ServeHTTP(w, r)
		default:
			others.ServeHTTP(w, r)
		}
	})
}

// allowedMethods returns the value of the Allow header for path, or "" if no route matches it.
func allowedMethods(mux *chi.Mux, path string) string {
	var methods []string
	for _, method := range []string{"DELETE", "GET", "PATCH", "POST", "PUT"} {
		if !mux.Match(chi.NewRouteContext(), method, path) {
			continue
		}
		methods = append(methods, method)
		if method == http.MethodGet {
			methods = append(methods, http.MethodHead)
		}
	}
	return strings.Join(methods, ", ")
}

// getOpenAPI serves the OpenAPI document.
func (s *Server) getOpenAPI(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/yaml")
	w.Header().Set("Cache-Control", "no-cache")
	w.Write(document)
}

// getReadiness reports whether load balancers should send requests to this node.
func (s *Server) getReadiness(w http.ResponseWriter, r *http.Request) {
	if !s.ready() {
		s.fail(w, r, &problem{kind: notReady, detail: "the node is starting, stopping or unable to acknowledge writes; send requests to another node; /readyz on its admin address shows the exact cause"})
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(client.Readiness{Status: client.ReadinessStatusOk}) // an error means that the client disconnected
}

// isVisibleASCII reports whether s consists of 1 to limit visible ASCII characters.
func isVisibleASCII(s string, limit int) bool {
	if s == "" || len(s) > limit {
		return false
	}
	for i := range len(s) {
		if s[i] <= ' ' || s[i] > '~' {
			return false
		}
	}
	return true
}
