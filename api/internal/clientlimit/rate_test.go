package clientlimit

import (
	"encoding/binary"
	"net/netip"
	"testing"
	"time"
)

func TestLimiter(t *testing.T) {
	l, now := NewRate(20, 40), time.Now()
	taken := func(client string, n int) (ok int) {
		for range n {
			if _, taken := l.Take(Network(netip.MustParseAddr(client), SubnetBits), now); taken {
				ok++
			}
		}
		return ok
	}
	for _, step := range []struct {
		client string
		after  time.Duration
		want   int // requests allowed out of 100
	}{
		{"198.51.100.7", 0, 40},
		{"198.51.100.7", 0, 0},
		{"198.51.100.8", 0, 40},
		{"198.51.100.7", 500 * time.Millisecond, 10},
		{"198.51.100.7", 1900 * time.Millisecond, 38}, // a generation rotates, but the bucket is kept
		{"198.51.100.7", 1900 * time.Millisecond, 38},
		{"198.51.100.7", time.Hour, 40},
		{"2001:db8::1", 0, 40},
		{"2001:db8::ffff:ffff:ffff:ffff", 0, 0}, // same /64 network
		{"2001:db8:0:1::1", 0, 40},
	} {
		now = now.Add(step.after)
		if got := taken(step.client, 100); got != step.want {
			t.Errorf("%s, %v later: got %d, want %d", step.client, step.after, got, step.want)
		}
	}
}

// The limiter tracks a bounded number of addresses, and forgets an address once its bucket has refilled.
func TestLimiterIsBounded(t *testing.T) {
	l, now := NewRate(20, 40), time.Now()
	remembered := func() (n int) {
		for i := range l.shards {
			n += len(l.shards[i].recent) + len(l.shards[i].earlier)
		}
		return n
	}
	call := func(addresses int) {
		for i := range addresses {
			var a [4]byte
			binary.BigEndian.PutUint32(a[:], uint32(i))
			if _, ok := l.Take(netip.AddrFrom4(a), now); !ok {
				t.Fatalf("a request from %v was rejected", a)
			}
		}
	}
	call(500_000)
	if n := remembered(); n < bucketShards*shardBuckets || n > 2*bucketShards*shardBuckets {
		t.Errorf("%d addresses are tracked, want one to two full generations", n)
	}
	for range 2 {
		now = now.Add(2 * time.Second)
		call(5000) // enough to reach every shard
	}
	if n := remembered(); n > 10_000 {
		t.Errorf("%d addresses are tracked, but only 5000 are active", n)
	}
}
