package api

import (
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"runtime/debug"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-chi/chi/v5"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"go.opentelemetry.io/otel/trace"

	"cartd/api/internal/clientlimit"
	"cartd/cart/rules"
)

// Logged selects the requests to log. Log lines never contain tokens, tickets or cart contents, so they name the route
// pattern instead of the path. Exports, erasures and ended payments are recorded with any value.
type Logged int

// Values of [Logged].
const (
	LogFailures Logged = iota // requests that are slow or have a 5xx status
	LogNothing
	LogAll
)

// slowRequest is the latency from which LogFailures logs a request.
const slowRequest = time.Second

// observer records metrics, logs and traces for requests.
type observer struct {
	logged    Logged
	log       *slog.Logger
	tracer    trace.Tracer // nil if tracing is off
	forwarded bool         // all requests are forwarded by other nodes

	clients  clientlimit.Finder
	identify func(*http.Request) caller

	all       *prometheus.HistogramVec
	durations map[route]*durations
	inFlight  prometheus.Gauge
	written   prometheus.Counter
	problems  *prometheus.CounterVec
	replays   prometheus.Counter
	panics    prometheus.Counter
}

// route is an HTTP method and a path pattern.
type route struct{ method, pattern string }

// unmatched labels all requests that matched no route or were rejected before routing, so that clients cannot create
// new label values.
var unmatched = route{"unmatched", "unmatched"}

// routeOf returns the route that r matched, or unmatched.
func routeOf(r *http.Request) route {
	if r.Pattern != "" {
		return route{r.Method, r.Pattern}
	}
	return unmatched
}

// durations holds a route's latency histograms, indexed by the first digit of the status. Each is created on first use.
type durations [6]func() prometheus.Observer

func newObserver(o Options) *observer {
	metrics := promauto.With(o.Metrics)
	b := &observer{
		logged:    o.Logged,
		forwarded: o.Relayed != nil,
		log:       o.Logger,
		clients:   newClientFinder(o.Guard),
		identify:  newAuthenticator(o).identify,
		durations: make(map[route]*durations),
		all: metrics.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "request_duration_seconds",
			Help:    "Request latency by route and status class. For event streams, the time until the stream started.",
			Buckets: []float64{0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5},
		}, []string{"method", "route", "status"}),
		inFlight: metrics.NewGauge(prometheus.GaugeOpts{
			Name: "requests_in_flight", Help: "Requests currently being handled. An event stream counts only until it starts.",
		}),
		written: metrics.NewCounter(prometheus.CounterOpts{
			Name: "response_bytes_total", Help: "Bytes written in response bodies.",
		}),
		problems: metrics.NewCounterVec(prometheus.CounterOpts{
			Name: "refusals_total", Help: "Requests that returned an error, by problem type.",
		}, []string{"problem"}),
		replays: metrics.NewCounter(prometheus.CounterOpts{
			Name: "replays_total", Help: "Requests that were replays of an earlier request with the same Idempotency-Key.",
		}),
		panics: metrics.NewCounter(prometheus.CounterOpts{
			Name: "panics_total", Help: "Requests whose handler panicked.",
		}),
	}
	if o.Tracer != nil {
		b.tracer = o.Tracer.Tracer("cartd/api")
	}
	return b
}

// clientAddr returns the address of the client that sent r, to this node or to the node that forwarded r.
func (b *observer) clientAddr(r *http.Request) netip.Addr {
	if b.forwarded {
		if client, ok := clientlimit.ParseAddr(r.Header.Get(forwardedClientHeader)); ok {
			return client
		}
	}
	return b.clients.Addr(r)
}

// registerRoutes prepares the latency histograms for all routes of router.
func (b *observer) registerRoutes(router chi.Routes) {
	b.add(unmatched)
	_ = chi.Walk(router, func(method, pattern string, _ http.Handler, _ ...func(http.Handler) http.Handler) error {
		b.add(route{method, pattern})
		if method == http.MethodGet {
			b.add(route{http.MethodHead, pattern})
		}
		return nil // so Walk cannot fail
	})
}

func (b *observer) add(to route) {
	by := new(durations)
	for class := range by {
		by[class] = sync.OnceValue(func() prometheus.Observer {
			return b.all.WithLabelValues(to.method, to.pattern, strconv.Itoa(class)+"xx")
		})
	}
	b.durations[to] = by
}

// exchange is the ResponseWriter that handlers receive. It records the status, size and latency of the response, and
// carries the request's caller.
type exchange struct {
	http.ResponseWriter
	observer *observer
	request  *http.Request
	caller   caller
	span     trace.Span // nil if tracing is off
	began    time.Time
	status   int // 0 until the header is written
	bytes    int64
	measured bool
	record   *record       // nil until a handler notes an id, or the record is written
	took     time.Duration // until the response was complete, or an event stream started
	deferred time.Duration // the part of took that the request waited for a Shedder

	maybeApplied bool // the request is a write that was forwarded to an owner whose response did not arrive
	shed         bool // this node or the cart's owner refused the request for overload, and logs a summary
}

var exchanges = sync.Pool{New: func() any { return new(exchange) }}

// observe is middleware that identifies the caller, wraps the ResponseWriter in an exchange and records the outcome.
func (b *observer) observe(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		x := exchanges.Get().(*exchange)
		*x = exchange{ResponseWriter: w, observer: b, request: r, caller: b.identify(r), began: time.Now()}
		b.inFlight.Inc()
		if b.tracer != nil {
			x.trace()
		}
		defer x.end() // also runs if the handler panics
		next.ServeHTTP(x, x.request)
	})
}

// trackRequest is middleware that points the exchange at the router's copy of the request. The router sets the route
// pattern only on that copy.
func trackRequest(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.(*exchange).request = r // observe always runs first
		next.ServeHTTP(w, r)
	})
}

// Unwrap returns the underlying ResponseWriter, for http.ResponseController.
func (x *exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }

func (x *exchange) WriteHeader(status int) {
	x.begin(status)
	x.ResponseWriter.WriteHeader(status)
}

func (x *exchange) Write(b []byte) (int, error) {
	x.begin(http.StatusOK)
	if x.bytes == 0 {
		x.beginBody(b)
	}
	n, err := x.ResponseWriter.Write(b)
	x.bytes += int64(n)
	if _, held := x.ResponseWriter.(*heldResponse); !held {
		x.observer.written.Add(float64(n))
	}
	return n, err
}

// beginBody counts a problem, also one from the owner of a forwarded request. It records the request's action before the
// client can receive the result.
func (x *exchange) beginBody(start []byte) {
	var problem string
	if x.status >= http.StatusBadRequest {
		problem = problemName(start)
	}
	if problem != "" {
		x.observer.problems.WithLabelValues(problem).Inc()
	}
	x.recordAction(problem)
}

// begin records the response status on the first call, and does nothing afterward.
func (x *exchange) begin(status int) {
	if x.status != 0 {
		return
	}
	x.status = status
	if kind := x.Header()["Content-Type"]; len(kind) == 1 && kind[0] == eventStream {
		x.measure() // a stream is long-lived, so measure only the time until it starts
	}
}

// measure records the request's latency and status in the metrics, and ends its span.
func (x *exchange) measure() {
	x.measured, x.took = true, time.Since(x.began)
	b, to := x.observer, routeOf(x.request)
	b.inFlight.Dec()
	by := b.durations[to]
	if by == nil {
		by = b.durations[unmatched]
	}
	by[min(x.status/100, len(by)-1)]().Observe(x.took.Seconds())
	if len(x.Header()["Idempotent-Replayed"]) > 0 {
		b.replays.Inc()
	}
	if x.span != nil {
		x.endSpan(to)
	}
}

// end measures and logs the request as needed, and returns x to the pool. x must not be used afterward.
func (x *exchange) end() {
	if x.status == 0 {
		x.status = http.StatusOK // the default of net/http
	}
	if !x.measured {
		x.measure()
	}
	if x.bytes == 0 {
		x.recordAction("")
	}
	if x.shouldLog() {
		x.log()
	}
	*x = exchange{}
	exchanges.Put(x)
}

// shouldLog reports whether to log the request. LogFailures skips /readyz, because it is unauthenticated and not rate
// limited.
func (x *exchange) shouldLog() bool {
	switch x.observer.logged {
	case LogAll:
		return true
	case LogFailures:
		failedOrSlow := x.status >= http.StatusInternalServerError || x.took-x.deferred >= slowRequest
		return failedOrSlow && !x.shed && routeOf(x.request).pattern != "/readyz"
	}
	return false
}

func (x *exchange) log() {
	level := slog.LevelInfo
	if x.status >= http.StatusInternalServerError {
		level = slog.LevelWarn
	}
	to := routeOf(x.request)
	line := []slog.Attr{
		slog.String("request_id", x.Header().Get("X-Request-Id")),
		slog.String("method", to.method),
		slog.String("route", to.pattern),
		slog.Int("status", x.status),
		slog.Int64("bytes", x.bytes),
		slog.Float64("seconds", time.Since(x.began).Seconds()),
		slog.String("client", x.observer.clientAddr(x.request).String()),
	}
	if id, err := rules.ParseID(cartIDOf(x.request)); err == nil { // do not log arbitrary client input
		line = append(line, slog.String("cart", id.String()))
	}
	if x.caller.hasKey() {
		line = append(line, slog.String("key", x.caller.keyName))
	}
	if x.span != nil {
		line = append(line, slog.String("trace_id", x.span.SpanContext().TraceID().String()))
	}
	x.observer.log.LogAttrs(x.request.Context(), level, "request", line...)
}

// requestID is middleware that sets the X-Request-Id response header. It echoes the client's ID if that is valid, and
// otherwise generates one from a random per-process prefix and a counter.
func requestID(next http.Handler) http.Handler {
	process := rand.Text()[:12] + "-"
	var requests atomic.Uint64
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := r.Header["X-Request-Id"]
		if len(id) != 1 || !isVisibleASCII(id[0], 128) {
			id = []string{string(strconv.AppendUint(append(make([]byte, 0, 40), process...), requests.Add(1), 10))}
		}
		w.Header()["X-Request-Id"] = id
		next.ServeHTTP(w, r)
	})
}

// recoverer is middleware that turns a handler's panic into a 500 response. If the response has already started, it
// aborts the response instead, so that the client can detect the truncation.
func (s *Server) recoverer(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			v := recover()
			if v == nil {
				return
			}
			if err, ok := v.(error); ok && errors.Is(err, http.ErrAbortHandler) {
				panic(v)
			}
			s.observer.panics.Inc()
			err := fmt.Errorf("panic: %v\n%s", v, debug.Stack())
			if w.(*exchange).status != 0 { // observe always runs first
				s.logFailure(w, r, err)
				panic(http.ErrAbortHandler)
			}
			s.fail(w, r, err)
		}()
		next.ServeHTTP(w, r)
	})
}
