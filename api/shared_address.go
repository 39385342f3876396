package api

import (
	"hash/maphash"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"cartd/api/internal/clientlimit"

	"golang.org/x/time/rate"
)

const (
	// An address counts as shared once manyShoppers different shoppers have used it within sharingWindow.
	manyShoppers  = 16
	sharingWindow = 10 * time.Minute
	// maxSuspects is the number of addresses whose shoppers are counted at once.
	maxSuspects = 1024
)

// sharingDetector notices when many shoppers share the limits of one address, which usually means that the address is a
// proxy that the node was not told about. It counts only requests whose address is near or over a limit, so other
// requests do not pay for it.
//
// A client can forge all of the evidence. The detector therefore only reports, and never changes a limit. A nil detector
// does nothing.
type sharingDetector struct {
	log         *slog.Logger
	report      func(netip.Addr) // may be nil
	reportProxy func(netip.Addr) // may be nil
	warning     rate.Sometimes
	seed        maphash.Seed

	mu       sync.Mutex
	suspects map[netip.Addr]*suspect
}

// suspect holds the hashes of the shoppers that have used one address since a given time.
type suspect struct {
	since    time.Time
	count    int
	shoppers [manyShoppers]uint64
}

func newSharingDetector(o Options) *sharingDetector {
	return &sharingDetector{
		log: o.Logger, report: o.SharedAddress, reportProxy: o.UntrustedProxy, warning: rate.Sometimes{Interval: sharingWindow},
		seed: maphash.MakeSeed(), suspects: make(map[netip.Addr]*suspect),
	}
}

// observe records that r was counted against the limits of client, and that those are nearly or fully used.
func (d *sharingDetector) observe(r *http.Request, client netip.Addr) {
	if d == nil {
		return
	}
	if shopper, ok := d.shopperOf(r, client); ok && d.add(client, shopper) {
		d.found(client)
	}
}

// found reports that many shoppers seem to share client.
func (d *sharingDetector) found(client netip.Addr) {
	if d == nil {
		return
	}
	if d.report != nil {
		d.report(client)
	}
	if d.log != nil {
		d.warning.Do(func() {
			d.log.Warn("many shoppers seem to share one address and its limits; if it is your proxy or CDN, "+
				"set --trusted-proxy, --trusted-hops, --client-ip-header or --proxy-protocol; if it is the shoppers' own network, raise --rate-limit",
				"address", client)
		})
	}
}

// foundProxy reports a local proxy that is not trusted. One forwarded request is enough evidence, so an operator's first
// test reveals the mistake before shoppers reach the limit.
func (d *sharingDetector) foundProxy(proxy netip.Addr) {
	if d != nil && d.reportProxy != nil {
		d.reportProxy(proxy)
	}
}

// originHeaders are the headers in which common proxies name the first sender of a request.
var originHeaders = []string{"X-Forwarded-For", "Cf-Connecting-Ip", "True-Client-Ip", "X-Real-Ip"}

// shopperOf returns a hash that distinguishes r's shopper from others behind client: of the address that a proxy reports,
// or else of the credentials. ok is false if r has neither.
func (d *sharingDetector) shopperOf(r *http.Request, client netip.Addr) (hash uint64, ok bool) {
	for _, name := range originHeaders {
		if values := r.Header[name]; len(values) > 0 {
			first, _, _ := strings.Cut(values[0], ",")
			if origin, ok := clientlimit.ParseAddr(strings.TrimSpace(first)); ok && origin != client {
				return maphash.Comparable(d.seed, origin), true
			}
		}
	}
	for _, name := range []string{"Cart-Token", "Authorization"} {
		if values := r.Header[name]; len(values) > 0 {
			return maphash.String(d.seed, values[0]), true
		}
	}
	return 0, false
}

// add counts a shopper of client. It returns true, and starts a new count, if there are now manyShoppers.
func (d *sharingDetector) add(client netip.Addr, shopper uint64) (many bool) {
	if !d.mu.TryLock() { // a sample is enough, and a flood must not queue here
		return false
	}
	defer d.mu.Unlock()
	s, now := d.suspects[client], time.Now()
	if s == nil {
		s = d.newSuspectLocked()
		d.suspects[client] = s
	}
	if s.count == manyShoppers || now.Sub(s.since) > sharingWindow {
		*s = suspect{since: now}
	}
	if !slices.Contains(s.shoppers[:s.count], shopper) {
		s.shoppers[s.count] = shopper
		s.count++
	}
	return s.count == manyShoppers
}

// newSuspectLocked returns an empty suspect. If the table is full, it evicts an arbitrary one. d.mu must be held.
func (d *sharingDetector) newSuspectLocked() *suspect {
	if len(d.suspects) >= maxSuspects {
		for address := range d.suspects {
			delete(d.suspects, address)
			break
		}
	}
	return new(suspect)
}
