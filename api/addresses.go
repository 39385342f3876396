package api

import (
	"hash/maphash"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	bucketShards = 64
	// shardBuckets is how many addresses a shard remembers at least, where it has seen as many: 65,536 in all, and twice as
	// many at most.
	shardBuckets = 1024
)

// byAddress has token buckets for each client address. One that was not used for as long as it takes to fill is as good as
// new, so it is forgotten. Where more addresses call than are remembered, those that called least recently begin with a
// full one again: more of them are let through, and nobody is kept out.
type byAddress[T any] struct {
	newBucket func() T
	refill    time.Duration
	seed      maphash.Seed
	shards    [bucketShards]struct {
		sync.Mutex
		recent, earlier map[netip.Addr]T
		turned          time.Time // when the recent ones became the earlier ones
	}
}

func newByAddress[T any](refill time.Duration, newBucket func() T) *byAddress[T] {
	t := &byAddress[T]{newBucket: newBucket, refill: refill, seed: maphash.MakeSeed()}
	for i := range t.shards {
		t.shards[i].recent, t.shards[i].earlier = make(map[netip.Addr]T), make(map[netip.Addr]T)
	}
	return t
}

func (t *byAddress[T]) get(client netip.Addr, now time.Time) T {
	s := &t.shards[maphash.Comparable(t.seed, client)%bucketShards]
	s.Lock()
	defer s.Unlock()
	if now.Sub(s.turned) >= t.refill || len(s.recent) == shardBuckets {
		s.recent, s.earlier, s.turned = s.earlier, s.recent, now
		clear(s.recent)
	}
	b, ok := s.recent[client]
	if !ok {
		if b, ok = s.earlier[client]; !ok {
			b = t.newBucket()
		}
		s.recent[client] = b
	}
	return b
}

// Lengths of IPv6 prefixes that count as one client.
const (
	subnetBits = 64 // in which a device picks any address
	siteBits   = 56 // which a provider gives to one customer
)

// network returns what counts as one client: an IPv4 address, or an IPv6 network of so many bits.
func clientNetwork(client netip.Addr, bits int) netip.Addr {
	if client.Is6() {
		return netip.PrefixFrom(client, bits).Masked().Addr()
	}
	return client
}

// clientOf returns the address that a request comes from: that of the connection or, where this is one of the proxies,
// the one that it added to X-Forwarded-For, and so on from right to left. What is left of the first address that is none
// of theirs anybody may have written. Where no address stands, the proxy that should have written one is the client.
func clientAddr(r *http.Request, proxies []netip.Prefix) netip.Addr {
	connection, _ := netip.ParseAddrPort(r.RemoteAddr) // none for all who come by a Unix socket
	client := connection.Addr().Unmap().WithZone("")
	if len(proxies) == 0 {
		return client
	}
	chain := strings.Join(r.Header["X-Forwarded-For"], ",")
	for inPrefixes(proxies, client) {
		comma := strings.LastIndexByte(chain, ',')
		before, ok := parseAddr(strings.TrimSpace(chain[comma+1:]))
		if !ok {
			break
		}
		client, chain = before, chain[:max(comma, 0)]
	}
	return client
}

func inPrefixes(prefixes []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(prefixes, func(p netip.Prefix) bool { return p.Contains(a) })
}

// parseAddr reads an address of X-Forwarded-For. Some proxies write it with the client's port.
func parseAddr(s string) (netip.Addr, bool) {
	a, err := netip.ParseAddr(s)
	if err != nil {
		var withPort netip.AddrPort
		withPort, err = netip.ParseAddrPort(s)
		a = withPort.Addr()
	}
	return a.Unmap().WithZone(""), err == nil
}

// isUnnamedProxy reports whether a client seems to be a proxy of the same network that nobody has named. From farther away
// anybody may say to be one.
func isUnconfiguredProxy(r *http.Request, client netip.Addr, proxies []netip.Prefix) bool {
	return r.Header["X-Forwarded-For"] != nil && (client.IsPrivate() || client.IsLoopback()) && client == clientAddr(r, nil) && !inPrefixes(proxies, client)
}
