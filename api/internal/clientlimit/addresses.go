package clientlimit

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"time"
)

const (
	bucketShards = 64
	// shardBuckets is the number of addresses in one generation of a shard. With two generations, all shards together
	// track between 65,536 and 131,072 addresses before they forget active ones.
	shardBuckets = 1024
)

// byAddress holds a token bucket for each client address, in bounded memory. Each shard keeps two generations of
// buckets, and drops the older one when it rotates.
//
// A bucket that is unused for the refill time is full again, so dropping it loses nothing. If there are too many
// addresses, the least recently seen ones restart with a full bucket. The limit then admits too many requests, but
// never locks a client out.
type byAddress[T any] struct {
	newBucket func() T
	refill    time.Duration
	seed      maphash.Seed
	shards    [bucketShards]struct {
		sync.Mutex
		recent, earlier map[netip.Addr]T
		turned          time.Time // time of the last rotation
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
		s.recent, s.earlier = s.earlier, s.recent
		s.turned = now
		clear(s.recent)
	}
	b, ok := s.recent[client]
	if !ok {
		b, ok = s.earlier[client]
		if !ok {
			b = t.newBucket()
		}
		s.recent[client] = b
	}
	return b
}

// IPv6 prefix lengths that count as one client.
const (
	SubnetBits = 64 // a device can pick any address in its subnet
	SiteBits   = 56 // the prefix that an ISP assigns to one subscriber
)

// Network returns the key by which a client is limited: an IPv4 address unchanged, or an IPv6 address masked to
// the given prefix length.
func Network(client netip.Addr, bits int) netip.Addr {
	if client.Is6() {
		return netip.PrefixFrom(client, bits).Masked().Addr()
	}
	return client
}
