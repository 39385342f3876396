package api

import (
	"cmp"
	"net/http"
	"net/netip"
	"strconv"
	"sync/atomic"

	"cartd/api/internal/clientlimit"
	"cartd/cart/rules"

	"github.com/go-chi/chi/v5"
)

// Guard configures CORS and the limits that protect the API from untrusted clients. A zero field disables its limit.
// The zero Guard suits forwarded requests, which another node has already admitted.
type Guard struct {
	// Origins lists the origins that may call the API from a browser, such as https://shop.example. Each may contain
	// one * as a wildcard.
	Origins []string
	// Rate is the number of requests per second that a client address may make without an API key. Burst is the size of
	// its token bucket, and also its maximum number of concurrent requests. Under the Shopper scheme, these and the
	// other limits on an address apply to each cart or customer instead.
	Rate, Burst int
	// Proxies lists the proxies whose X-Forwarded-For header is trusted.
	Proxies []netip.Prefix
	// ClientIPHeader names a header, such as CF-Connecting-IP, in which Proxies pass the client's address. X-Forwarded-For
	// then applies only to requests without a valid address in that header.
	ClientIPHeader string
	// TrustedHops is the number of proxies that append to X-Forwarded-For, of which only the last must be in Proxies. If
	// it is zero, the client is the last address that is not in Proxies.
	TrustedHops int
	// InFlight is the maximum number of requests that the node handles concurrently, excluding event streams. As many
	// again may wait for quotes, and for payments. Streams is the maximum number of open event streams.
	InFlight, Streams int
	// ClientStreams is the maximum number of open event streams per rate-limited address. If zero, Burst is used.
	ClientStreams int
	// DailyCarts is the number of carts that an address may create per day without an API key. DailyBytes is the amount
	// of storage that its writes may use per day. Both quotas can be used in one burst, and refill evenly.
	DailyCarts, DailyBytes int
	// DailyPayments is a quota like DailyCarts, on the attempts that an address starts through the shop's payment endpoint.
	DailyPayments int
	// PageBytes is the number of bytes that an address may download per 10 s through [LimitPages].
	PageBytes int
	// Platforms lists the addresses of known platforms of shopping agents. On the routes of UCP, only the limits of each cart
	// apply to them.
	Platforms []netip.Prefix
}

// middleware wraps a handler.
type middleware = func(http.Handler) http.Handler

func newClientFinder(g Guard) clientlimit.Finder {
	return clientlimit.NewFinder(g.Proxies, g.ClientIPHeader, g.TrustedHops)
}

// uploadFactor times Guard.InFlight is the limit on all admitted requests, including those whose bodies are still
// arriving.
const uploadFactor = 4

// limitInFlight returns middleware that counts concurrent requests in n and responds with 503 if there are more than
// maxCount. Zero means no limit. noun names the counted requests in the error message.
func (s *Server) limitInFlight(n *atomic.Int64, maxCount int, noun string) middleware {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			defer n.Add(-1)
			if n.Add(1) > int64(maxCount) && maxCount > 0 {
				s.fail(w, r, &problem{
					kind:   overloaded,
					detail: "the node has reached its limit of " + strconv.Itoa(maxCount) + " concurrent " + noun + "; retry later",
				})
				return
			}
			next.ServeHTTP(w, r)
		})
	}
}

// limitHandling returns middleware that limits the requests being handled to maxCount. Quotes and payments have their own
// counts, so that one slow endpoint of the shop does not take the slots of other requests.
func (s *Server) limitHandling(maxCount int) middleware {
	limitPlain := s.limitInFlight(new(atomic.Int64), maxCount, "requests")
	limitQuotes := s.limitInFlight(new(atomic.Int64), maxCount, "quotes")
	limitPayments := s.limitInFlight(new(atomic.Int64), maxCount, "payment requests")
	return func(next http.Handler) http.Handler {
		plain, quotes, payments := limitPlain(next), limitQuotes(next), limitPayments(next)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case s.shopWait(r) == 0:
				plain.ServeHTTP(w, r)
			case endpointOf(r).needs(thePayments):
				payments.ServeHTTP(w, r)
			default:
				quotes.ServeHTTP(w, r)
			}
		})
	}
}

// rejectWhileRefused returns middleware that responds with 503 while refused returns true. Load balancers may send
// requests to an unready node, and a client would discard its cart after a 404.
func (s *Server) rejectWhileRefused(refused func() bool) middleware {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if refused() {
				s.fail(w, r, &problem{
					kind: kindOf[rules.Unavailable],
					detail: "this node has not been admitted to its region, so nothing was read or changed; retry at another node; " +
						"/readyz on its admin address shows the exact cause",
				})
				return
			}
			next.ServeHTTP(w, r)
		})
	}
}

// guards returns the middleware chains for the API's routes: direct for ordinary requests, and streams for event
// streams.
func (s *Server) guards(o Options, counters limitCounters) (direct, streams chi.Middlewares) {
	g := o.Guard
	if o.Shedder != nil {
		direct = append(direct, s.shed(o.Shedder))
		streams = append(streams, s.shed(o.Shedder))
	}
	if o.Refused != nil {
		direct = append(direct, s.rejectWhileRefused(o.Refused))
		streams = append(streams, s.rejectWhileRefused(o.Refused))
	}
	if g.Rate > 0 {
		l := newLimiter(g.Rate, g.Burst)
		requests := newConcurrencyLimiter(g.Burst, "requests", requestRetry, counters.concurrency)
		followers := newConcurrencyLimiter(cmp.Or(g.ClientStreams, g.Burst), "event streams", streamRetry, counters.streams)
		direct = append(direct, s.limitRate(g, l, counters.requests, requests))
		streams = append(streams, s.limitRate(g, l, counters.requests, followers))
	}
	direct = append(direct, s.limitInFlight(new(atomic.Int64), uploadFactor*g.InFlight, "requests"), s.bufferBody, s.limitHandling(g.InFlight))
	if o.Streams == nil {
		o.Streams = new(atomic.Int64)
	}
	streams = append(streams, s.limitInFlight(o.Streams, g.Streams, "event streams"))
	authorize := s.authorize()
	direct = append(direct, authorize, s.rejectUntilUpgraded)
	streams = append(streams, authorize, s.rejectUntilUpgraded)
	if g.DailyCarts > 0 || g.DailyBytes > 0 {
		direct = append(direct, s.limitWrites(g, counters))
	}
	if o.Running != nil {
		streams = append(streams, cancelOnShutdown(o.Running))
	}
	if s.forwarder != nil {
		direct = append(direct, s.forward(singleResponse))
		streams = append(streams, s.forward(streamedResponse))
	}
	return direct, streams
}
