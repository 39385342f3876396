// Package loopback protects listeners that are meant only for the local machine from web pages.
//
// Binding to the loopback interface is not enough, because a local browser connects on behalf of any page. A page can
// read the responses if its owner points its host name at 127.0.0.1 (DNS rebinding); [Hosts.Only] prevents that. Even
// without rebinding, a page can send requests; [CrossOrigin] detects those.
package loopback

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// Hosts lists host names and IP addresses that are accepted in addition to the loopback ones, by a listener or in a URL
// without TLS. Ports are ignored.
type Hosts []string

var hostName = regexp.MustCompile(`^[a-z0-9_-]+(\.[a-z0-9_-]+)*$`)

// Check returns an error if an entry is neither a valid host name nor an IP address.
func (h Hosts) Check() error {
	for _, host := range h {
		name := canonical(host)
		if _, err := netip.ParseAddr(name); err != nil && !hostName.MatchString(name) {
			return fmt.Errorf("%q, which is neither a host name like shop.test nor an IP address", host)
		}
	}
	return nil
}

// Only wraps next so that requests get a 421 response unless their host is a loopback host or is in h.
func (h Hosts) Only(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if h.allow(canonical(r.Host)) {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.Header().Set("Cache-Control", "no-store")
		w.WriteHeader(http.StatusMisdirectedRequest)
		_ = json.NewEncoder(w).Encode(map[string]any{ // the client may have disconnected
			"type": "/problems/forbidden", "title": "Host not allowed", "status": http.StatusMisdirectedRequest,
			"detail": "Use localhost or 127.0.0.1, or start cartd with this host as --dev-host.", "instance": r.URL.Path,
		})
	})
}

func (h Hosts) allow(name string) bool {
	// Browsers always send a host, and names under localhost cannot be registered (RFC 6761, 6.3).
	if name == "" || name == "localhost" || strings.HasSuffix(name, ".localhost") {
		return true
	}
	return isLocal(name) || h.contains(name)
}

// contains reports whether h lists name, which must be canonical.
func (h Hosts) contains(name string) bool {
	return slices.ContainsFunc(h, func(host string) bool { return canonical(host) == name })
}

// canonical returns host in lower case, without its port, brackets or trailing dot.
func canonical(host string) string {
	if bareIPv6 := strings.Count(host, ":") > 1 && host[0] != '['; !bareIPv6 {
		host = (&url.URL{Host: host}).Hostname()
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// CrossOrigin reports whether the browser's headers show that a page from another origin caused r. Unlike
// [http.CrossOriginProtection], it does not exempt GET requests.
func CrossOrigin(r *http.Request) bool {
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" {
		return site != "same-origin" && site != "none"
	}
	for _, header := range []string{"Origin", "Referer"} { // without TLS, browsers send Sec-Fetch-Site only to loopback hosts
		if value := r.Header.Get(header); value != "" {
			page, err := url.Parse(value)
			return err != nil || page.Host != r.Host
		}
	}
	return false
}
