package api

import (
	"net/http"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"golang.org/x/time/rate"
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

// limiter limits the request rate of each client address.
type limiter struct {
	*byAddress[*rate.Limiter]
	policy    []string   // value of the RateLimit-Policy header
	remaining [][]string // values of the RateLimit header, indexed by remaining requests
}

// newLimiter returns a limiter that allows each address perSecond requests per second, with the given burst.
func newLimiter(perSecond, burst int) *limiter {
	refill := time.Duration(burst) * time.Second / time.Duration(perSecond)
	l := &limiter{byAddress: newByAddress(refill, func() *rate.Limiter { return rate.NewLimiter(rate.Limit(perSecond), burst) })}
	window := (burst + perSecond - 1) / perSecond
	l.policy = []string{`"default";q=` + strconv.Itoa(burst) + `;w=` + strconv.Itoa(window)}
	for n := range burst + 1 {
		l.remaining = append(l.remaining, []string{`"default";r=` + strconv.Itoa(n) + `;t=1`}) // the bucket gains a token within a second
	}
	return l
}

// take removes one token from the client's bucket and returns the number of tokens left. ok is false if the bucket was
// empty.
func (l *limiter) take(client netip.Addr, now time.Time) (left int, ok bool) {
	b := l.get(client, now)
	ok = b.AllowN(now, 1)
	return max(int(b.TokensAt(now)), 0), ok
}

// streamRetry is the Retry-After for a client with too many event streams. It is long because a stream usually ends
// only when a shopper closes a page.
const streamRetry = time.Minute

// concurrencyLimiter limits the number of concurrent requests or streams of each client address.
type concurrencyLimiter struct {
	maxCount int
	noun     string
	retry    time.Duration
	counter  limitCounter

	sync.Mutex
	active map[netip.Addr]int
}

func newConcurrencyLimiter(maxCount int, noun string, retry time.Duration, l limitCounter) *concurrencyLimiter {
	return &concurrencyLimiter{maxCount: maxCount, noun: noun, retry: retry, counter: l, active: make(map[netip.Addr]int)}
}

// acquire takes one of the client's slots, or returns false if all are in use.
func (h *concurrencyLimiter) acquire(client netip.Addr) bool {
	h.Lock()
	defer h.Unlock()
	if h.active[client] >= h.maxCount {
		return false
	}
	h.active[client]++
	return true
}

func (h *concurrencyLimiter) release(client netip.Addr) {
	h.Lock()
	defer h.Unlock()
	h.active[client]--
	if h.active[client] == 0 {
		delete(h.active, client)
	}
}

// limitRate returns middleware that limits the request rate of each address, or of each shopper for whom a server
// acts. Back ends are exempt. It also limits concurrency with concurrent, because slow readers and open streams hold
// resources that other clients need.
func (s *Server) limitRate(g Guard, l *limiter, tooFast limitCounter, concurrent *concurrencyLimiter) MiddlewareFunc {
	clients := newClientFinder(g)
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			c := callerOf(w)
			if !c.limited(r) { // a request with an invalid key is limited here and rejected later
				next.ServeHTTP(w, r)
				return
			}
			client := clients.addr(r)
			network, who := clientNetwork(client, subnetBits), "this IP address"
			if c.actsForShopper() {
				network, who = shopperAddr(r), "this shopper"
			}
			left, ok := l.take(network, time.Now())
			if 2*left < g.Burst && !c.actsForShopper() { // early, so that the warning can precede the first rejection
				s.sharing.observe(r, client)
			}
			h := w.Header()
			h["Ratelimit-Policy"], h["Ratelimit"] = l.policy, l.remaining[left]
			if ok {
				if !concurrent.acquire(network) {
					if !c.actsForShopper() {
						s.sharing.observe(r, client)
					}
					detail := who + " has reached its limit of " + strconv.Itoa(concurrent.maxCount) + " concurrent " + concurrent.noun
					s.fail(w, r, concurrent.counter.reject(concurrent.retry, detail+"; retry later"))
					return
				}
				defer concurrent.release(network)
				next.ServeHTTP(w, r)
				return
			}
			if !c.actsForShopper() && clients.isUnconfiguredProxy(r, client) {
				s.sharing.found(client)
			}
			s.fail(w, r, tooFast.reject(time.Second, who+" exceeded its limit of "+strconv.Itoa(g.Rate)+" requests per second; retry later"))
		})
	}
}
