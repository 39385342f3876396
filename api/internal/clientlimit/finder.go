package clientlimit

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// Finder determines the address of the client that sent a request. The zero value trusts no proxy.
type Finder struct {
	proxies []netip.Prefix
	header  string // canonical
	hops    int
}

// NewFinder returns a Finder that trusts the given proxies. If header is not empty, the proxies pass the client's address
// in it. hops is the number of proxies that append to X-Forwarded-For, or zero if all of them are in proxies.
func NewFinder(proxies []netip.Prefix, header string, hops int) Finder {
	return Finder{proxies: proxies, header: http.CanonicalHeaderKey(header), hops: hops}
}

// Addr returns the address of r's client. Headers count only if the connection is from a trusted proxy.
//
// Without a valid address in f.header, Addr walks X-Forwarded-For from right to left, for f.hops entries or else up to the
// first untrusted address. The client can forge everything to the left of that. If an entry is missing or invalid, Addr
// returns the proxy that should have written the entry.
func (f *Finder) Addr(r *http.Request) netip.Addr {
	client := peerAddr(r)
	if !f.trusts(client) {
		return client
	}
	if f.header != "" {
		if named, ok := f.namedAddr(r); ok {
			return named
		}
	}
	chain := strings.Join(r.Header["X-Forwarded-For"], ",")
	for hop := 1; ; hop++ {
		before, rest, ok := cutLastAddr(chain)
		if !ok {
			return client
		}
		client, chain = before, rest
		firstUntrusted := f.hops == 0 && !f.trusts(client)
		if hop == f.hops || firstUntrusted {
			return client
		}
	}
}

// namedAddr returns the last address in f.header.
func (f *Finder) namedAddr(r *http.Request) (netip.Addr, bool) {
	list := strings.Join(r.Header[f.header], ",")
	// CloudFront always appends the port, without brackets. A short port could pass for the end of an IPv6 address.
	if f.header == "Cloudfront-Viewer-Address" {
		colon := strings.LastIndexByte(list, ':')
		if colon > strings.LastIndexByte(list, ',') {
			if named, _, ok := cutLastAddr(list[:colon]); ok {
				return named, true
			}
		}
	}
	named, _, ok := cutLastAddr(list)
	return named, ok
}

// QuotaAddr returns the address whose daily quotas r counts against. If no trusted proxies are configured, it trusts
// X-Forwarded-For from a proxy on the local network; otherwise one shopper could exhaust the quota of the whole shop.
// The rate limiter still counts such a proxy as one client.
func (f *Finder) QuotaAddr(r *http.Request) netip.Addr {
	client := f.Addr(r)
	if len(f.proxies) == 0 && f.IsUnconfiguredProxy(r, client) {
		local := Finder{proxies: []netip.Prefix{netip.PrefixFrom(client, client.BitLen())}}
		return local.Addr(r)
	}
	return client
}

// IsUnconfiguredProxy reports whether client looks like a local proxy that is missing from the trusted proxies: it is
// the direct peer, has a private or loopback address, and sent X-Forwarded-For. Public addresses do not qualify,
// because any client can send that header.
func (f *Finder) IsUnconfiguredProxy(r *http.Request, client netip.Addr) bool {
	if r.Header["X-Forwarded-For"] == nil {
		return false
	}
	local := client.IsPrivate() || client.IsLoopback()
	return local && client == peerAddr(r) && !f.trusts(client)
}

func (f *Finder) trusts(a netip.Addr) bool {
	return slices.ContainsFunc(f.proxies, func(p netip.Prefix) bool { return p.Contains(a) })
}

// peerAddr returns the remote address of r's connection, or the zero address for a Unix socket.
func peerAddr(r *http.Request) netip.Addr {
	connection, _ := netip.ParseAddrPort(r.RemoteAddr)
	return connection.Addr().Unmap().WithZone("")
}

// cutLastAddr parses the last entry of a comma-separated list of addresses, and returns the entries before it.
func cutLastAddr(list string) (last netip.Addr, rest string, ok bool) {
	if list == "" { // a failed parse would allocate its error
		return last, "", false
	}
	comma := strings.LastIndexByte(list, ',')
	last, ok = ParseAddr(strings.TrimSpace(list[comma+1:]))
	return last, list[:max(comma, 0)], ok
}

// ParseAddr parses an address in a header. Some proxies include the client's port.
func ParseAddr(s string) (netip.Addr, bool) {
	a, err := netip.ParseAddr(s)
	if err != nil {
		var withPort netip.AddrPort
		withPort, err = netip.ParseAddrPort(s)
		a = withPort.Addr()
	}
	return a.Unmap().WithZone(""), err == nil
}
