package api

import (
	"context"
	_ "embed"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-chi/chi/v5"
	"github.com/go-chi/chi/v5/middleware"
	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"cartd/cart"
	"cartd/cart/checkout"
)

// Options configure the HTTP API. Only Service is required.
type Options struct {
	Service *cart.Service
	// Checkouts sells what is in carts; where nil, there is no checkout.
	Checkouts *checkout.Service
	// Dev trusts callers without an API key as if they had one of all scopes.
	Dev bool
	// Relayed, where it is not nil, says that all requests are passed on by other nodes, and reports whether the node
	// that passed on this one has Dev too. Only then Dev counts here.
	Relayed func(*http.Request) (dev bool)
	// Keys returns the API keys that are good at present; where nil, none are.
	Keys func() *Keys
	// Verify checks the tokens of customers; where nil, none are good.
	Verify Verifier
	// Durability is that of writes which name none.
	Durability cart.Durability
	// Timeout bounds how long a write may wait for what it needs; 2 s where zero. What a read waits for,
	// package cart bounds.
	Timeout time.Duration
	// Forwarder passes on requests for carts that other nodes own; where nil, this node answers all.
	Forwarder Forwarder
	Guard     Guard
	// Streams, where it is not nil, is how many clients have a stream of events open.
	Streams *atomic.Int64
	// Ready reports whether the node is to be sent requests; where nil, it always is.
	Ready func() bool
	// Running ends streams of events when it is done; where nil, only their clients do, and what ends the server. All
	// other requests go on.
	Running context.Context
	Logger  *slog.Logger
	// Logged says which requests are logged.
	Logged Logged
	// Metrics gets the metrics of the requests; where nil, nobody does.
	Metrics prometheus.Registerer
	// Tracer makes the spans of the requests; where nil, there are none.
	Tracer trace.TracerProvider
}

// Server answers the HTTP API. Its methods are those of the generated ServerInterface.
type Server struct {
	service    *cart.Service
	checkouts  *checkout.Service
	durability cart.Durability
	timeout    time.Duration
	deadlines  sharedDeadline
	forwarder  Forwarder
	ready      func() bool
	log        *slog.Logger
	observer   *observer
}

var _ ServerInterface = (*Server)(nil)

//go:embed openapi.yaml
var document []byte

// New returns the handler of the HTTP API.
func New(o Options) http.Handler {
	s := &Server{
		service: o.Service, checkouts: o.Checkouts, durability: o.Durability,
		timeout: o.Timeout, forwarder: o.Forwarder, ready: o.Ready, log: o.Logger,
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
	s.observer = newObserver(o)
	front := chi.Chain(requestID, s.observer.observe, s.recoverer)
	if len(o.Guard.Origins) > 0 {
		front = append(front, crossOrigin(o.Guard.Origins))
	}
	mux := chi.NewRouter()
	mux.Use(trackRequest, middleware.GetHead)
	mux.NotFound(func(w http.ResponseWriter, r *http.Request) {
		s.fail(w, r, &problem{kind: notFound, detail: "no endpoint matches this path; see /openapi.yaml"})
	})
	mux.MethodNotAllowed(func(w http.ResponseWriter, r *http.Request) {
		allow := allowedMethods(mux, r.URL.EscapedPath())
		if allow == "" { // a method that no path has, on no path
			s.fail(w, r, &problem{kind: notFound, detail: "no endpoint matches this path; see /openapi.yaml"})
			return
		}
		s.fail(w, r, &problem{
			kind:   methodNotAllowed,
			detail: "this path supports only " + allow,
			header: http.Header{"Allow": {allow}},
		})
	})
	direct, streams := s.guards(o)
	HandlerWithOptions(s, ChiServerOptions{
		BaseRouter: mux.With(direct...),
		ErrorHandlerFunc: func(w http.ResponseWriter, r *http.Request, err error) {
			s.fail(w, r, &problem{kind: malformedRequest, detail: err.Error()})
		},
	})
	mux.With(streams...).Get("/v1/carts/{cart_id}/events", func(w http.ResponseWriter, r *http.Request) {
		s.FollowCart(w, r, cartIDOf(r))
	})
	// These are for everybody, whatever else goes on.
	mux.Get("/readyz", s.GetReadiness)
	mux.Get("/openapi.yaml", s.GetOpenAPI)
	s.observer.registerRoutes(mux)
	return front.Handler(shortcut(
		direct.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.GetCart(w, r, cartIDOf(r)) }),
		direct.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.AddLineItem(w, r, cartIDOf(r)) }),
		mux,
	))
}

const (
	cartsPath     = "/v1/carts/"
	lineItemsPath = "/line-items"
	ticketsPath   = "/events/tickets"
)

// The patterns of routes that middleware tells apart.
const (
	cartsRoute       = "/v1/carts"
	cartRoute        = cartsPath + "{cart_id}"
	explanationRoute = cartRoute + "/explanation"
	myCartRoute      = "/v1/me/cart"
	mergeRoute       = myCartRoute + "/merge"
	customerRoute    = "/v1/customers/{customer_id}"
	openRoute        = cartRoute + "/checkout"
	checkoutsRoute   = "/v1/checkouts"
	checkoutRoute    = checkoutsRoute + "/{checkout_id}"
	completeRoute    = checkoutRoute + "/complete"
	cancelRoute      = checkoutRoute + "/cancel"
)

// shortcut leads the two requests that most clients make past the router, which allocates for each, and past the generated
// binding of parameters, which goes through reflection.
func shortcut(read, add, others http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, ofCart := strings.CutPrefix(r.URL.Path, cartsPath)
		id, ofLines := strings.CutSuffix(path, lineItemsPath)
		plain := ofCart && !strings.Contains(id, "/") && r.URL.RawPath == ""
		switch {
		case plain && !ofLines && id != "" && r.Method == http.MethodGet:
			r.Pattern = cartRoute
			read.ServeHTTP(w, r)
		case plain && ofLines && r.Method == http.MethodPost:
			r.Pattern = cartRoute + lineItemsPath
			add.ServeHTTP(w, r)
		default:
			others.ServeHTTP(w, r)
		}
	})
}

// cartIDOf returns the cart's id in the path of a request, or "".
func cartIDOf(r *http.Request) CartID {
	escaped := r.URL.RawPath != ""
	path := r.URL.Path
	if escaped {
		path = r.URL.RawPath
	}
	path, _ = strings.CutPrefix(path, cartsPath)
	id, _, _ := strings.Cut(path, "/")
	if escaped {
		if decoded, err := url.PathUnescape(id); err == nil {
			return decoded
		}
	}
	return id
}

// allowed lists the methods of a path.
func allowedMethods(mux *chi.Mux, path string) string {
	var methods []string
	for _, method := range []string{"DELETE", "GET", "PATCH", "POST", "PUT"} {
		if !mux.Match(chi.NewRouteContext(), method, path) {
			continue
		}
		if methods = append(methods, method); method == http.MethodGet {
			methods = append(methods, http.MethodHead)
		}
	}
	return strings.Join(methods, ", ")
}

// GetOpenAPI serves the document that this package is generated from.
func (s *Server) GetOpenAPI(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/yaml")
	w.Header().Set("Cache-Control", "no-cache")
	w.Write(document)
}

// GetReadiness tells load balancers whether to send requests here.
func (s *Server) GetReadiness(w http.ResponseWriter, r *http.Request) {
	if !s.ready() {
		s.fail(w, r, &problem{kind: notReady, detail: "the node is starting, stopping or unable to acknowledge writes; send requests to another node"})
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(Readiness{Status: ReadinessStatusOk}) // who asked may be gone
}

// visible reports whether s is 1 to limit visible ASCII characters.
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
