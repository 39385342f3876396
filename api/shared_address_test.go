package api

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"

	"cartd/cart"
)

func TestShoppersWhoShareAnAddress(t *testing.T) {
	const cdn = "203.0.113.9"
	throughCDN := func(i int) []string {
		shopper := fmt.Sprint("198.51.100.", i)
		return []string{"X-Forwarded-For", shopper + ", " + cdn, "CF-Connecting-IP", shopper}
	}
	byToken := func(i int) []string { return []string{"Cart-Token", fmt.Sprint(i)} }
	oneClient := func(int) []string { return []string{"X-Forwarded-For", cdn, "Cart-Token", "mine"} }
	limit := Guard{Rate: 1, Burst: 2}
	s := open(t)
	for name, test := range map[string]struct {
		guard      Guard
		path, peer string
		headers    func(shopper int) []string
		limited    bool
		want       string // the shared address, if any
	}{
		"an unknown CDN":                 {limit, "/v1/carts/x", "10.0.0.1", throughCDN, true, cdn},
		"a balancer that is not trusted": {limit, "/v1/carts/x", "100.64.0.1", throughCDN, true, "100.64.0.1"},
		"a TCP balancer":                 {limit, "/v1/carts/x", "10.0.0.1", byToken, true, "10.0.0.1"},
		"before the first rejection":     {Guard{Rate: 1, Burst: 4 * manyShoppers}, "/v1/carts/x", "10.0.0.1", throughCDN, false, cdn},
		"pages":                          {Guard{PageBytes: minPageCharge}, "/openapi.yaml", "10.0.0.1", throughCDN, true, cdn},
		"one busy client":                {limit, "/v1/carts/x", "10.0.0.1", oneClient, true, ""},
		"--trusted-hops":                 {Guard{Rate: 1, Burst: 2, TrustedHops: 2}, "/v1/carts/x", "10.0.0.1", throughCDN, false, ""},
		"--client-ip-header":             {Guard{Rate: 1, Burst: 2, ClientIPHeader: "cf-connecting-ip"}, "/v1/carts/x", "10.0.0.1", throughCDN, false, ""},
	} {
		var got string
		log, withLog := logging(LogNothing)
		o := Options{Service: s.service, Guard: test.guard, SharedAddress: func(a netip.Addr) { got = a.String() }}
		o.Guard.Proxies = balancers
		withLog(&o, new(cart.Options))
		handler, limited := LimitPages(o, New(o)), false
		for i := range 4 * manyShoppers {
			w, r := httptest.NewRecorder(), httptest.NewRequest("GET", test.path, nil)
			r.RemoteAddr = test.peer + ":1"
			setHeaders(r, test.headers(i))
			handler.ServeHTTP(w, r)
			limited = limited || w.Code == http.StatusTooManyRequests
		}
		warnings := strings.Count(log.String(), "--trusted-proxy")
		if got != test.want || limited != test.limited || warnings != min(len(test.want), 1) || !strings.Contains(log.String(), test.want) {
			t.Errorf("%s: got shared address %q and limited %t, want %q and %t; log: %s", name, got, limited, test.want, test.limited, log)
		}
	}
}

func TestSharingDetectorIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, office := newSharingDetector(Options{}), netip.MustParseAddr("192.0.2.1")
		for shopper := range uint64(2 * manyShoppers) {
			if d.add(office, shopper) {
				t.Fatal("shoppers outside the window were counted")
			}
			synctest.Sleep(2 * sharingWindow / manyShoppers)
		}
		for i := range 3 * maxSuspects {
			d.add(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 1)
		}
		if len(d.suspects) != maxSuspects {
			t.Errorf("got %d addresses, want %d", len(d.suspects), maxSuspects)
		}
	})
}
