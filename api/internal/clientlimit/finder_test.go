package clientlimit

import (
	"net/http"
	"net/netip"
	"testing"

	"pgregory.net/rapid"

	"cartd/internal/testutil/property"
)

var balancers = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("2001:db8:1::/48")}

func TestClientAddr(t *testing.T) {
	for _, test := range []struct {
		name, remote string
		forwarded    []string
		want         string
	}{
		{"direct", "198.51.100.7:1", nil, "198.51.100.7"},
		{"direct, spoofed header", "198.51.100.7:1", []string{"203.0.113.9"}, "198.51.100.7"},
		{"one proxy", "10.0.0.1:1", []string{"198.51.100.7"}, "198.51.100.7"},
		{"one proxy, spoofed header", "10.0.0.1:1", []string{"203.0.113.9, 198.51.100.7"}, "198.51.100.7"},
		{"two proxies", "10.0.0.1:1", []string{"203.0.113.9, 198.51.100.7, 10.0.0.2"}, "198.51.100.7"},
		{"two header lines", "10.0.0.1:1", []string{"203.0.113.9", "198.51.100.7", "10.0.0.2"}, "198.51.100.7"},
		{"all are proxies", "10.0.0.1:1", []string{"10.0.0.3, 10.0.0.2"}, "10.0.0.3"},
		{"proxy without the header", "10.0.0.1:1", nil, "10.0.0.1"},
		{"garbage from the client", "10.0.0.1:1", []string{"<script>, ,,198.51.100.7"}, "198.51.100.7"},
		{"garbage from the proxy", "10.0.0.1:1", []string{"198.51.100.7, unknown"}, "10.0.0.1"},
		{"garbage from the second proxy", "10.0.0.1:1", []string{"198.51.100.7, unknown, 10.0.0.2"}, "10.0.0.2"},
		{"with a port", "10.0.0.1:1", []string{"198.51.100.7:4711"}, "198.51.100.7"},
		{"IPv6", "[2001:db8:1::1]:1", []string{"2001:db8:2::7"}, "2001:db8:2::7"},
		{"IPv6 with a port", "[2001:db8:1::1]:1", []string{"[2001:db8:2::7]:4711"}, "2001:db8:2::7"},
		{"IPv4 in IPv6", "[::ffff:10.0.0.1]:1", []string{"::ffff:198.51.100.7, ::ffff:10.0.0.2"}, "198.51.100.7"},
		{"a zone", "[fe80::1%eth0]:1", nil, "fe80::1"},
		{"no address", "@", []string{"198.51.100.7"}, "invalid IP"},
	} {
		r := &http.Request{RemoteAddr: test.remote, Header: http.Header{"X-Forwarded-For": test.forwarded}}
		if got := (&Finder{proxies: balancers}).Addr(r).String(); got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}

// A client cannot spoof its address with X-Forwarded-For.
func TestClientCannotChooseItsAddress(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		lines := rapid.SliceOf(rapid.OneOf(
			rapid.String(), rapid.SampledFrom([]string{"10.0.0.1", "203.0.113.9", ",", "10.0.0.1, 10.0.0.2", "::1", "[::1]:80"}),
		)).Draw(t, "lines")
		r := &http.Request{RemoteAddr: "10.0.0.1:1", Header: http.Header{"X-Forwarded-For": append(lines, "198.51.100.7, 10.0.0.2")}}
		if got := (&Finder{proxies: balancers}).Addr(r).String(); got != "198.51.100.7" {
			t.Fatalf("got client address %s, want 198.51.100.7", got)
		}
	})
}

func TestClientAddrFromHeaderOrHops(t *testing.T) {
	const proxy, shopper, cdn, forged = "10.0.0.1", "198.51.100.7", "203.0.113.9", "192.0.2.66"
	named, twoHops := NewFinder(balancers, "CF-Connecting-IP", 0), NewFinder(balancers, "", 2)
	for name, test := range map[string]struct {
		finder          Finder
		peer, forwarded string
		header          []string
		want            string
	}{
		"header":                       {named, proxy, cdn, []string{shopper}, shopper},
		"header from a stranger":       {named, shopper, forged, []string{forged}, shopper},
		"header that was appended to":  {named, proxy, cdn, []string{forged, forged + ", " + shopper}, shopper},
		"header with IPv6 and a port":  {named, proxy, cdn, []string{"[2001:db8::7]:443"}, "2001:db8::7"},
		"header missing":               {named, proxy, shopper, nil, shopper},
		"header invalid":               {named, proxy, "", []string{"unknown"}, proxy},
		"header that is not set up":    {NewFinder(balancers, "", 0), proxy, shopper, []string{forged}, shopper},
		"hops":                         {twoHops, proxy, shopper + ", " + cdn, nil, shopper},
		"hops after a forged entry":    {twoHops, proxy, forged + "," + shopper + "," + cdn, nil, shopper},
		"hops from a stranger":         {twoHops, shopper, forged + "," + cdn, nil, shopper},
		"fewer entries than hops":      {twoHops, proxy, shopper, nil, shopper},
		"invalid entry among the hops": {twoHops, proxy, "unknown," + cdn, nil, cdn},
		"client in a trusted range":    {NewFinder(balancers, "", 1), proxy, forged + ",10.9.9.9", nil, "10.9.9.9"},
	} {
		r := &http.Request{RemoteAddr: test.peer + ":1", Header: http.Header{"X-Forwarded-For": {test.forwarded}, "Cf-Connecting-Ip": test.header}}
		if got := test.finder.Addr(r).String(); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestClientAddrFromCloudFront(t *testing.T) {
	clients := NewFinder(balancers, "CloudFront-Viewer-Address", 0)
	for header, want := range map[string]string{
		"198.51.100.7:46532":         "198.51.100.7",
		"2001:db8:1:2:3:4:5:6:46532": "2001:db8:1:2:3:4:5:6",
		"2001:db8::7:46532":          "2001:db8::7",
		"2001:db8::7:4653":           "2001:db8::7",
		"[2001:db8::7]:443":          "2001:db8::7",
		"192.0.2.66:1, 198.51.100.7": "198.51.100.7",
		"unknown:1":                  "10.0.0.1",
		"":                           "10.0.0.1",
	} {
		r := &http.Request{RemoteAddr: "10.0.0.1:1", Header: http.Header{"Cloudfront-Viewer-Address": {header}}}
		if got := clients.Addr(r).String(); got != want {
			t.Errorf("%q: got %s, want %s", header, got, want)
		}
	}
}
