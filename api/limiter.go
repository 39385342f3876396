package api

import (
	"net/http"
	"strconv"
	"time"

	"cartd/api/internal/clientlimit"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// limitCounter counts the requests that one per-address limit has rejected.
type limitCounter struct{ rejected prometheus.Counter }

func newLimitCounter(metrics prometheus.Registerer, name string) limitCounter {
	return limitCounter{promauto.With(metrics).NewCounter(prometheus.CounterOpts{
		Name: "rate_limited_total", Help: "Requests rejected with 429 because the client address exceeded a limit, by limit.",
		ConstLabels: prometheus.Labels{"limit": name},
	})}
}

// reject counts a rejection and returns a 429 problem. Its Retry-After is after, rounded up to whole seconds and capped
// at one day.
func (l limitCounter) reject(after time.Duration, detail string) *problem {
	l.rejected.Inc()
	seconds := int((min(after, day) + time.Second - 1) / time.Second)
	return &problem{kind: rateLimited, detail: detail, header: http.Header{"Retry-After": {strconv.Itoa(seconds)}}}
}

// limitCounters holds one Prometheus counter for each per-address limit. Each counts the requests that its limit has
// rejected with 429; it plays no part in enforcing the limit.
type limitCounters struct{ requests, concurrency, streams, carts, bytes limitCounter }

func newLimitCounters(m prometheus.Registerer) limitCounters {
	return limitCounters{
		newLimitCounter(m, "requests"), newLimitCounter(m, "concurrency"), newLimitCounter(m, "streams"),
		newLimitCounter(m, "carts"), newLimitCounter(m, "bytes"),
	}
}

// limiter is a rate limit with the response headers that describe it.
type limiter struct {
	*clientlimit.Rate
	policy    []string   // value of the RateLimit-Policy header
	remaining [][]string // values of the RateLimit header, indexed by remaining requests
}

// newLimiter returns a limiter that allows each address perSecond requests per second, with the given burst.
func newLimiter(perSecond, burst int) *limiter {
	l := &limiter{Rate: clientlimit.NewRate(perSecond, burst)}
	window := (burst + perSecond - 1) / perSecond
	l.policy = []string{`"default";q=` + strconv.Itoa(burst) + `;w=` + strconv.Itoa(window)}
	for n := range burst + 1 {
		l.remaining = append(l.remaining, []string{`"default";r=` + strconv.Itoa(n) + `;t=1`}) // the bucket gains a token within a second
	}
	return l
}

// requestRetry is the Retry-After for a client with too many concurrent requests.
const requestRetry = time.Second

// streamRetry is the Retry-After for a client with too many event streams. It is long because a stream usually ends
// only when a shopper closes a page.
const streamRetry = time.Minute

// concurrencyLimiter is a limit on concurrent requests or streams, with the details of its rejections.
type concurrencyLimiter struct {
	*clientlimit.Concurrency
	noun    string
	retry   time.Duration
	counter limitCounter
}

func newConcurrencyLimiter(maxCount int, noun string, retry time.Duration, l limitCounter) *concurrencyLimiter {
	return &concurrencyLimiter{Concurrency: clientlimit.NewConcurrency(maxCount), noun: noun, retry: retry, counter: l}
}

// limitRate returns middleware that limits the request rate of each address, or of each shopper for whom a server
// acts. Back ends are exempt. It also limits concurrency with concurrent, because slow readers and open streams hold
// resources that other clients need.
func (s *Server) limitRate(g Guard, l *limiter, tooFast limitCounter, concurrent *concurrencyLimiter) middleware {
	clients := newClientFinder(g)
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			c := callerOf(w)
			if !c.limited(r) { // a request with an invalid key is limited here and rejected later
				next.ServeHTTP(w, r)
				return
			}
			client := clients.Addr(r)
			network, who := clientlimit.Network(client, clientlimit.SubnetBits), "this IP address"
			byShopper := c.actsForShopper() || c.agentCart != ""
			if byShopper {
				network, who = c.shopperAddr(r), "this shopper"
			}
			viaUntrustedProxy := !byShopper && clients.IsUnconfiguredProxy(r, client)
			if viaUntrustedProxy {
				s.sharing.foundProxy(client)
			}
			left, ok := l.Take(network, time.Now())
			if 2*left < g.Burst && !byShopper { // early, so that the warning can precede the first rejection
				s.sharing.observe(r, client)
			}
			h := w.Header()
			h["Ratelimit-Policy"], h["Ratelimit"] = l.policy, l.remaining[left]
			if ok {
				if !concurrent.Acquire(network) {
					if !byShopper {
						s.sharing.observe(r, client)
					}
					detail := who + " has reached its limit of " + strconv.Itoa(concurrent.Max()) + " concurrent " + concurrent.noun
					s.fail(w, r, concurrent.counter.reject(concurrent.retry, detail+"; retry later"))
					return
				}
				defer concurrent.Release(network)
				next.ServeHTTP(w, r)
				return
			}
			if viaUntrustedProxy {
				s.sharing.found(client)
			}
			s.fail(w, r, tooFast.reject(time.Second, who+" exceeded its limit of "+strconv.Itoa(g.Rate)+" requests per second; retry later"))
		})
	}
}
