// Package loopback keeps web pages away from listeners that are meant for this machine alone.
//
// Listening on the loopback does not: a browser on the machine connects for any page. The page can read the answers if its
// owner points its name at 127.0.0.1 (DNS rebinding), which [Hosts.Only] prevents. Without that it can still send requests,
// which [CrossOrigin] recognises.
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

// Hosts are the names and addresses that a listener answers beside those of the loopback. Ports do not count.
type Hosts []string

var hostName = regexp.MustCompile(`^[a-z0-9_-]+(\.[a-z0-9_-]+)*$`)

// Check refuses what no request could name as its host.
func (h Hosts) Check() error {
	for _, host := range h {
		name := canonical(host)
		if _, err := netip.ParseAddr(name); err != nil && !hostName.MatchString(name) {
			return fmt.Errorf("%q, which is neither a host name like shop.test nor an IP address", host)
		}
	}
	return nil
}

// Only answers 421 to requests for any other host.
func (h Hosts) Only(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if h.allow(canonical(r.Host)) {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.Header().Set("Cache-Control", "no-store")
		w.WriteHeader(http.StatusMisdirectedRequest)
		_ = json.NewEncoder(w).Encode(map[string]any{ // who asked may be gone
			"type": "/problems/forbidden", "title": "Host not allowed", "status": http.StatusMisdirectedRequest,
			"detail": "Use localhost or 127.0.0.1, or start cartd with this host as --dev-host.", "instance": r.URL.Path,
		})
	})
}

func (h Hosts) allow(name string) bool {
	// No browser leaves the host out, and nobody can register a name under localhost. [RFC 6761, 6.3]
	if name == "" || name == "localhost" || strings.HasSuffix(name, ".localhost") {
		return true
	}
	if slices.ContainsFunc(h, func(host string) bool { return canonical(host) == name }) {
		return true
	}
	a, err := netip.ParseAddr(name)
	return err == nil && a.IsLoopback()
}

// canonical returns a host in lower case, without port, brackets and final dot.
func canonical(host string) string {
	if bareIPv6 := strings.Count(host, ":") > 1 && host[0] != '['; !bareIPv6 {
		host = (&url.URL{Host: host}).Hostname()
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// CrossOrigin reports whether a browser says that a page of another origin has caused a request. Unlike
// [http.CrossOriginProtection] it does not take GET for harmless.
func CrossOrigin(r *http.Request) bool {
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" {
		return site != "same-origin" && site != "none"
	}
	for _, header := range []string{"Origin", "Referer"} { // without TLS, only the loopback's own names get the former
		if value := r.Header.Get(header); value != "" {
			page, err := url.Parse(value)
			return err != nil || page.Host != r.Host
		}
	}
	return false
}
