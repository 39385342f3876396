package api

import (
	"cmp"
	"net/http"
	"net/netip"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/go-chi/chi/v5"
	"github.com/go-chi/cors"
)

// Guard is what stands between the API and callers from anywhere. Each part that is zero lets all pass, as it is right for
// requests that another node has let in before.
type Guard struct {
	// Origins are those of pages that browsers let call the API, as https://shop.example; one * in each stands for any text.
	Origins []string
	// Rate is how many requests a second a client address may make without an API key, and Burst how many at once; so many
	// may also be answered at once.
	Rate, Burst int
	// Proxies are whose X-Forwarded-For is believed.
	Proxies []netip.Prefix
	// InFlight is how many requests are answered at once, beside streams of events, and Streams how many of those.
	InFlight, Streams int
	// ClientStreams is how many streams of events an address may have open where its Rate is limited; Burst where zero.
	ClientStreams int
	// DailyCarts is how many carts an address may make in a day without an API key, and DailyBytes how much all its writes may
	// leave in the store. It may use them at once, and they come back evenly.
	DailyCarts, DailyBytes int
	// PageBytes is how much an address gets in 10 s of what is behind [LimitPages].
	PageBytes int
}

// arriving is for how many requests there is room for each that is answered at once: the others wait for their bodies.
const uploadFactor = 4

// crossOrigin answers preflights, and tells browsers what pages of the origins may read.
func crossOrigin(origins []string) func(http.Handler) http.Handler {
	exposing := func(more ...string) func(http.Handler) http.Handler {
		return cors.Handler(cors.Options{
			AllowedOrigins: origins,
			AllowedMethods: []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"},
			AllowedHeaders: []string{"*"}, // monitoring adds its own, and a browser that may not send one sends nothing
			ExposedHeaders: append([]string{
				"Cart-Context", "Cart-Durability", "ETag", "Idempotent-Replayed", "Location", "RateLimit", "RateLimit-Policy",
				"Retry-After", "X-Request-Id",
			}, more...),
			MaxAge: 2 * 60 * 60, // seconds; Chromium keeps it for no longer
		})
	}
	// A request without a preference gets the headers of the first release.
	return func(next http.Handler) http.Handler {
		plain, preferring := exposing()(next), exposing("Preference-Applied")(next)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header["Prefer"] != nil {
				preferring.ServeHTTP(w, r)
				return
			}
			plain.ServeHTTP(w, r)
		})
	}
}

// bounded counts the requests that are being answered, and refuses those beyond most, where that is not 0.
func (s *Server) limitInFlight(n *atomic.Int64, maxCount int, noun string) MiddlewareFunc {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			defer n.Add(-1)
			if n.Add(1) > int64(maxCount) && maxCount > 0 {
				s.fail(w, r, &problem{kind: overloaded, detail: "the node has reached its limit of " + strconv.Itoa(maxCount) + " concurrent " + noun + "; retry later"})
				return
			}
			next.ServeHTTP(w, r)
		})
	}
}

// guards returns what the routes of carts are behind: those whose answers end, and streams of events.
func (s *Server) guards(o Options) (direct, streams chi.Middlewares) {
	g, counters := o.Guard, newLimitCounters(o.Metrics)
	if g.Rate > 0 {
		l := newLimiter(g.Rate, g.Burst)
		requests := newConcurrencyLimiter(g.Burst, "requests", time.Second, counters.concurrency)
		followers := newConcurrencyLimiter(cmp.Or(g.ClientStreams, g.Burst), "event streams", streamRetry, counters.streams)
		direct = append(direct, s.limitRate(g, l, counters.requests, requests))
		streams = append(streams, s.limitRate(g, l, counters.requests, followers))
	}
	received, handling := new(atomic.Int64), new(atomic.Int64)
	direct = append(direct, s.limitInFlight(received, uploadFactor*g.InFlight, "requests"), s.bufferBody, s.limitInFlight(handling, g.InFlight, "requests"))
	if o.Streams == nil {
		o.Streams = new(atomic.Int64)
	}
	streams = append(streams, s.limitInFlight(o.Streams, g.Streams, "event streams"))
	direct, streams = append(direct, s.authorize, s.rejectUntilUpgraded), append(streams, s.authorize, s.rejectUntilUpgraded)
	if g.DailyCarts > 0 || g.DailyBytes > 0 {
		direct = append(direct, s.limitWrites(g, counters))
	}
	if o.Running != nil {
		streams = append(streams, cancelOnShutdown(o.Running))
	}
	if s.forwarder != nil {
		direct, streams = append(direct, s.forward(false)), append(streams, s.forward(true))
	}
	return direct, streams
}
