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

// limit counts the refusals by one of the limits for an address.
type limitCounter struct{ rejected prometheus.Counter }

func newLimitCounter(metrics prometheus.Registerer, name string) limitCounter {
	return limitCounter{promauto.With(metrics).NewCounter(prometheus.CounterOpts{
		Name: "rate_limited_total", Help: "Requests rejected with 429 because the client address exceeded a limit, by limit.",
		ConstLabels: prometheus.Labels{"limit": name},
	})}
}

// refuse returns the problem of a client that is to come back after some time.
func (l limitCounter) reject(after time.Duration, detail string) *problem {
	l.rejected.Inc()
	seconds := int((min(after, day) + time.Second - 1) / time.Second)
	return &problem{kind: rateLimited, detail: detail, header: http.Header{"Retry-After": {strconv.Itoa(seconds)}}}
}

// limits are those of the routes of carts.
type limitCounters struct{ requests, concurrency, streams, carts, bytes limitCounter }

func newLimitCounters(m prometheus.Registerer) limitCounters {
	return limitCounters{newLimitCounter(m, "requests"), newLimitCounter(m, "concurrency"), newLimitCounter(m, "streams"), newLimitCounter(m, "carts"), newLimitCounter(m, "bytes")}
}

// limiter bounds the rate of requests of each client address.
type limiter struct {
	*byAddress[*rate.Limiter]
	policy    []string   // RateLimit-Policy
	remaining [][]string // RateLimit, for each number of requests that are left
}

// newLimiter limits each address to so many requests a second, and so many at once.
func newLimiter(perSecond, burst int) *limiter {
	refill := time.Duration(burst) * time.Second / time.Duration(perSecond)
	l := &limiter{byAddress: newByAddress(refill, func() *rate.Limiter { return rate.NewLimiter(rate.Limit(perSecond), burst) })}
	window := (burst + perSecond - 1) / perSecond
	l.policy = []string{`"default";q=` + strconv.Itoa(burst) + `;w=` + strconv.Itoa(window)}
	for n := range burst + 1 {
		l.remaining = append(l.remaining, []string{`"default";r=` + strconv.Itoa(n) + `;t=1`}) // there is more within a second
	}
	return l
}

// take takes a request out of the bucket of a client, and returns how many are left in it, or false where there was none.
func (l *limiter) take(client netip.Addr, now time.Time) (left int, ok bool) {
	b := l.get(client, now)
	ok = b.AllowN(now, 1)
	return max(int(b.TokensAt(now)), 0), ok
}

// streamRetry is when a client with too many streams is to ask again: they end when somebody closes a page.
const streamRetry = time.Minute

// held bounds what each client has at a time.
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

// take counts one more, unless there are as many as may be.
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
	if h.active[client]--; h.active[client] == 0 {
		delete(h.active, client)
	}
}

// limitRate refuses requests of addresses that make too many, unless they come with an API key. Who reads answers slowly, or
// follows carts, holds what others need as well: that is bounded by under.
func (s *Server) limitRate(g Guard, l *limiter, tooFast limitCounter, concurrent *concurrencyLimiter) MiddlewareFunc {
	var warnOnce sync.Once
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !callerOf(w).limited() { // a key that is no good is counted, and refused after this
				next.ServeHTTP(w, r)
				return
			}
			client := clientAddr(r, g.Proxies)
			network := clientNetwork(client, subnetBits)
			left, ok := l.take(network, time.Now())
			h := w.Header()
			h["Ratelimit-Policy"], h["Ratelimit"] = l.policy, l.remaining[left]
			if ok {
				if !concurrent.acquire(network) {
					s.fail(w, r, concurrent.counter.reject(concurrent.retry, "this IP address has reached its limit of "+strconv.Itoa(concurrent.maxCount)+" concurrent "+concurrent.noun+"; retry later"))
					return
				}
				defer concurrent.release(network)
				next.ServeHTTP(w, r)
				return
			}
			if isUnconfiguredProxy(r, client, g.Proxies) {
				warnOnce.Do(func() {
					s.log.Warn("rate-limited a proxy as a single client; add it to --trusted-proxy to limit its clients separately",
						"address", client)
				})
			}
			s.fail(w, r, tooFast.reject(time.Second, "this IP address exceeded its limit of "+strconv.Itoa(g.Rate)+" requests per second; retry later"))
		})
	}
}
