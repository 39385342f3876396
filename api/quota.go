package api

import (
	"bytes"
	"net/http"
	"net/netip"
	"strconv"
	"time"

	"golang.org/x/time/rate"
)

const day = 24 * time.Hour

// quota is how much of something each address may use in a period. What was used comes back evenly. It is asked before a request
// and charged when the cost is known, so requests that run at once can overdraw it, which takes that much longer to come back.
// A nil quota has no bound.
type quota struct {
	*byAddress[*rate.Limiter]
	capacity int
}

func newQuota(maxCount int, period time.Duration) *quota {
	if maxCount == 0 {
		return nil
	}
	newBucket := func() *rate.Limiter { return rate.NewLimiter(rate.Limit(float64(maxCount)/period.Seconds()), maxCount) }
	return &quota{newByAddress(2*period, newBucket), maxCount} // twice, for what is overdrawn
}

// wait returns how long it is until a client has n left, or 0.
func (q *quota) wait(client netip.Addr, n int, now time.Time) time.Duration {
	if q == nil || n == 0 {
		return 0
	}
	b := q.get(client, now)
	shortfall := max(float64(min(n, q.capacity))-b.TokensAt(now), 0)
	return time.Duration(shortfall / float64(b.Limit()) * float64(time.Second))
}

func (q *quota) charge(client netip.Addr, n int, now time.Time) {
	if q != nil && n > 0 {
		q.get(client, now).ReserveN(now, min(n, q.capacity))
	}
}

// limitWrites bounds what an address leaves in the store without an API key. It stands behind await.
func (s *Server) limitWrites(g Guard, counters limitCounters) MiddlewareFunc {
	carts, space := newQuota(g.DailyCarts, day), newQuota(g.DailyBytes, day)
	warning := rate.Sometimes{Interval: time.Minute}
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !callerOf(w).limited() || !usesStorage(r) {
				next.ServeHTTP(w, r)
				return
			}
			client, now := clientNetwork(quotaAddr(r, g.Proxies), siteBits), time.Now()
			made, size := 0, footprint(r)
			if createsCart(r) {
				made = 1
			}
			forCarts, forSpace := carts.wait(client, made, now), space.wait(client, size, now)
			if forCarts == 0 && forSpace == 0 {
				next.ServeHTTP(w, r)
				if x := w.(*exchange); x.status < http.StatusBadRequest { // observe is around this
					if r.Pattern == openRoute && x.status == http.StatusCreated { // the ledger keeps a copy of the cart
						size += int(x.bytes)
					}
					now = time.Now()
					carts.charge(client, made, now)
					space.charge(client, size, now)
				}
				return
			}
			counter, flag, action := counters.carts, "--daily-carts", "create "+strconv.Itoa(g.DailyCarts)+" carts"
			if forSpace > forCarts {
				counter, flag, action = counters.bytes, "--daily-bytes", "write "+strconv.Itoa(g.DailyBytes)+" bytes"
			}
			warning.Do(func() {
				s.log.Warn("a client address has reached a daily limit; if it is a proxy, add it to --trusted-proxy", "address", client, "limit", flag)
			})
			s.fail(w, r, counter.reject(max(forCarts, forSpace), "daily limit reached: without an API key, an IP address can "+action+" per day"))
		})
	}
}

// takesSpace reports whether a request may add to the store. Whoever is over a limit can still remove and erase.
func usesStorage(r *http.Request) bool {
	return hasBody(r) || r.Method == http.MethodPut || r.Pattern == openRoute
}

// What a write stores beside the text that it sends, in bytes, generously.
const (
	objectFootprint = 256 // of a cart, a line or an operation: ids, keys, and texts from the catalogue
	fieldFootprint  = 32  // of a register: its time and its writer
)

// footprint estimates what a write leaves in the store. It goes by the request, since the cart may be at another node.
func footprint(r *http.Request) int {
	var body []byte
	if a, ok := r.Body.(*bufferedBody); ok {
		body = a.Bytes()
	}
	objects, fields := max(bytes.Count(body, []byte{'{'}), 1), bytes.Count(body, []byte{':'})
	return len(body) + objects*objectFootprint + fields*fieldFootprint
}

// writerOf returns whose daily limits a request counts against. Where no proxy was named, one of the same network is
// believed: else a single shopper could use up the day of a whole shop. The rate of its requests stays limited as one.
func quotaAddr(r *http.Request, proxies []netip.Prefix) netip.Addr {
	client := clientAddr(r, proxies)
	if len(proxies) == 0 && isUnconfiguredProxy(r, client, nil) {
		return clientAddr(r, []netip.Prefix{netip.PrefixFrom(client, client.BitLen())})
	}
	return client
}
