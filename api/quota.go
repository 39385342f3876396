package api

import (
	"bytes"
	"net/http"
	"net/netip"
	"strconv"
	"time"

	"cartd/api/internal/clientlimit"

	"golang.org/x/time/rate"
)

const day = 24 * time.Hour

// limitWrites returns middleware that enforces the daily quotas on new carts and stored bytes, for all callers except
// back ends. It must run after bufferBody.
func (s *Server) limitWrites(g Guard, counters limitCounters) middleware {
	carts, space := clientlimit.NewQuota(g.DailyCarts, day), clientlimit.NewQuota(g.DailyBytes, day)
	clients := newClientFinder(g)
	warning := rate.Sometimes{Interval: time.Minute}
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			c := callerOf(w)
			if !c.limited(r) || !usesStorage(r) {
				next.ServeHTTP(w, r)
				return
			}
			address := clients.QuotaAddr(r)
			client, now := clientlimit.Network(address, clientlimit.SiteBits), time.Now()
			byShopper := c.actsForShopper() || c.platform
			if byShopper {
				client = c.shopperAddr(r)
			}
			made, size := 0, footprint(r)
			stores := endpointOf(r).stores
			if stores == newCart {
				made = 1
			}
			forCarts, forSpace := carts.Wait(client, made, now), space.Wait(client, size, now)
			if forCarts == 0 && forSpace == 0 {
				next.ServeHTTP(w, r)
				if x := w.(*exchange); x.status < http.StatusBadRequest { // observe always runs first
					if stores == copyOfCart && x.status == http.StatusCreated {
						size += int(x.bytes)
					}
					now = time.Now()
					carts.Charge(client, made, now)
					space.Charge(client, size, now)
				}
				return
			}
			counter, flag, action := counters.carts, "--daily-carts", "create "+strconv.Itoa(g.DailyCarts)+" carts"
			if forSpace > forCarts {
				counter, flag, action = counters.bytes, "--daily-bytes", "write "+strconv.Itoa(g.DailyBytes)+" bytes"
			}
			if byShopper {
				s.fail(w, r, counter.reject(max(forCarts, forSpace), "daily limit reached: a shopper can "+action+" per day"))
				return
			}
			s.sharing.observe(r, address)
			warning.Do(func() { s.warnOfDailyLimit(client, flag) })
			s.fail(w, r, counter.reject(max(forCarts, forSpace), "daily limit reached: without an API key, an IP address can "+action+" per day"))
		})
	}
}

func (s *Server) warnOfDailyLimit(client netip.Addr, flag string) {
	s.log.Warn("a client address has reached a daily limit; if it is a proxy, add it to --trusted-proxy; if it is flooding the shop, block it",
		"address", client, "limit", flag)
}

// usesStorage reports whether r may add data to the store. Removals and erasures do not, so they still work for a
// client that is over its quota.
func usesStorage(r *http.Request) bool {
	e := endpointOf(r)
	if e.stores == onlyAttempt || e.stores == nothing {
		return false
	}
	return e.body != noBody || e.stores != onlyBody
}

// Upper estimates of the bytes that a write stores in addition to its request body.
const (
	objectFootprint = 256 // per cart, line or operation: IDs, keys and catalog text
	fieldFootprint  = 32  // per register: its timestamp and writer
)

// footprint estimates the number of bytes that a write adds to the store. It looks only at the request, because the
// cart may be on another node.
func footprint(r *http.Request) int {
	var body []byte
	if a, ok := r.Body.(*bufferedBody); ok {
		body = a.Bytes()
	}
	objects, fields := max(bytes.Count(body, []byte{'{'}), 1), bytes.Count(body, []byte{':'})
	return len(body) + objects*objectFootprint + fields*fieldFootprint
}
