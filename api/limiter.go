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
type limit struct{ refused prometheus.Counter }

func newLimit(metrics prometheus.Registerer, name string) limit {
	return limit{promauto.With(metrics).NewCounter(prometheus.CounterOpts{
		Name: "rate_limited_total", Help: "Requests that were answered 429 for a limit of their address, by the limit.",
		ConstLabels: prometheus.Labels{"limit": name},
	})}
}

// refuse returns the problem of a client that is to come back after some time.
func (l limit) refuse(after time.Duration, detail string) *problem {
	l.refused.Inc()
	seconds := int((min(after, day) + time.Second - 1) / time.Second)
	return &problem{kind: rateLimited, detail: detail, header: http.Header{"Retry-After": {strconv.Itoa(seconds)}}}
}

// limits are those of the routes of carts.
type limits struct{ requests, concurrency, streams, carts, bytes limit }

func newLimits(m prometheus.Registerer) limits {
	return limits{newLimit(m, "requests"), newLimit(m, "concurrency"), newLimit(m, "streams"), newLimit(m, "carts"), newLimit(m, "bytes")}
}

// limiter bounds the rate of requests of each client address.
type limiter struct {
	*byAddress[*rate.Limiter]
	policy []string   // RateLimit-Policy
	left   [][]string // RateLimit, for each number of requests that are left
}

// newLimiter limits each address to so many requests a second, and so many at once.
func newLimiter(perSecond, burst int) *limiter {
	refill := time.Duration(burst) * time.Second / time.Duration(perSecond)
	l := &limiter{byAddress: newByAddress(refill, func() *rate.Limiter { return rate.NewLimiter(rate.Limit(perSecond), burst) })}
	window := (burst + perSecond - 1) / perSecond
	l.policy = []string{`"default";q=` + strconv.Itoa(burst) + `;w=` + strconv.Itoa(window)}
	for n := range burst + 1 {
		l.left = append(l.left, []string{`"default";r=` + strconv.Itoa(n) + `;t=1`}) // there is more within a second
	}
	return l
}

// take takes a request out of the bucket of a client, and returns how many are left in it, or false where there was none.
func (l *limiter) take(client netip.Addr, now time.Time) (left int, ok bool) {
	b := l.of(client, now)
	ok = b.AllowN(now, 1)
	return max(int(b.TokensAt(now)), 0), ok
}

// streamRetry is when a client with too many streams is to ask again: they end when somebody closes a page.
const streamRetry = time.Minute

// held bounds what each client has at a time.
type held struct {
	most  int
	what  string
	retry time.Duration
	limit limit

	sync.Mutex
	by map[netip.Addr]int
}

func newHeld(most int, what string, retry time.Duration, l limit) *held {
	return &held{most: most, what: what, retry: retry, limit: l, by: make(map[netip.Addr]int)}
}

// take counts one more, unless there are as many as may be.
func (h *held) take(client netip.Addr) bool {
	h.Lock()
	defer h.Unlock()
	if h.by[client] >= h.most {
		return false
	}
	h.by[client]++
	return true
}

func (h *held) give(client netip.Addr) {
	h.Lock()
	defer h.Unlock()
	if h.by[client]--; h.by[client] == 0 {
		delete(h.by, client)
	}
}

// limitRate refuses requests of addresses that make too many, unless they come with an API key. Who reads answers slowly, or
// follows carts, holds what others need as well: that is bounded by under.
func (s *Server) limitRate(g Guard, l *limiter, tooFast limit, under *held) MiddlewareFunc {
	var told sync.Once
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !callerOf(w).limited() { // a key that is no good is counted, and refused after this
				next.ServeHTTP(w, r)
				return
			}
			client := clientOf(r, g.Proxies)
			whole := network(client, subnet)
			left, ok := l.take(whole, time.Now())
			h := w.Header()
			h["Ratelimit-Policy"], h["Ratelimit"] = l.policy, l.left[left]
			if ok {
				if !under.take(whole) {
					s.fail(w, r, under.limit.refuse(under.retry, "one address has "+strconv.Itoa(under.most)+" "+under.what+" at once, and no more"))
					return
				}
				defer under.give(whole)
				next.ServeHTTP(w, r)
				return
			}
			if isUnnamedProxy(r, client, g.Proxies) {
				told.Do(func() {
					s.log.Warn("a proxy makes too many requests for one client: to have the limit count its clients, name it as --trusted-proxy",
						"address", client)
				})
			}
			s.fail(w, r, tooFast.refuse(time.Second, "from one address "+strconv.Itoa(g.Rate)+" requests a second are answered"))
		})
	}
}
