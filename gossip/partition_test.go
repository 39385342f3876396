package gossip

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"cartd/gossip/replication"
	"cartd/internal/base/retry"
	"cartd/internal/testutil"
)

// healWithin is the longest time for which nodes may be split on a healthy network after a short partition: about 3 s,
// with a margin for polling.
const healWithin = 3500 * time.Millisecond

// droppingHost is a host on a network that drops packets silently. A dial across a partition hangs, and repeats its SYN
// after 1, 3, 7 and 15 seconds, as Linux does.
type droppingHost struct{ *memoryHost }

func (h droppingHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	for backoff := (retry.Backoff{Min: time.Second, Max: time.Minute}); h.isCutFrom(addr); {
		if !retry.Sleep(ctx, backoff.Next()) {
			return nil, ctx.Err()
		}
	}
	return h.memoryHost.Dial(ctx, addr)
}

// stallingHost is a host to which a partition looks like a paused process. A dial succeeds, because the peer's kernel accepts
// it, but the peer reads nothing until the partition ends.
type stallingHost struct{ *memoryHost }

func (h stallingHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if !h.isCutFrom(addr) {
		return h.memoryHost.Dial(ctx, addr)
	}
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		for h.isCutFrom(addr) {
			time.Sleep(100 * time.Millisecond)
		}
		conn, err := h.memoryHost.Dial(context.WithoutCancel(ctx), addr)
		if err != nil {
			return
		}
		go func() {
			defer conn.Close()
			_, _ = io.Copy(conn, far)
		}()
		_, _ = io.Copy(far, conn)
	}()
	return h.wrap(near, h.ip, addr), nil
}

// isCutFrom reports whether packets are lost in either direction between h and addr.
func (h *memoryHost) isCutFrom(addr string) bool {
	ip := netip.MustParseAddrPort(addr).Addr().String()
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.cuts[[2]string{h.ip, ip}] || h.cuts[[2]string{ip, h.ip}]
}

// cutOneWay is like cut, but datagrams still travel from the destinations to the source.
func (n *memoryNetwork) cutOneWay(source string, destinations []string) {
	n.cut([]string{source}, destinations)
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, ip := range destinations {
		n.cuts[[2]string{ip, source}] = false
	}
}

// longestSplit polls healthy for d and returns the longest time for which it was false. A single check would not do, because a
// suspicion timer that started during a partition can expire long after it.
func longestSplit(d time.Duration, healthy func() bool) (longest time.Duration) {
	lastHealthy := time.Now()
	for end := time.Now().Add(d); time.Now().Before(end); synctest.Sleep(100 * time.Millisecond) {
		longest = max(longest, time.Since(lastHealthy))
		if healthy() {
			lastHealthy = time.Now()
		}
	}
	return longest
}

// The lengths bracket memberlist's suspicion timeout, so members are declared dead before, while and after the partition heals.
func TestShortPartitionHealsQuickly(t *testing.T) {
	t.Parallel()
	dropping := func(h *memoryHost) Network { return droppingHost{h} }
	isolate := func(n *memoryNetwork) { n.cut(hosts[2:], hosts[:2]) }
	lengths := []time.Duration{20 * time.Second, 45 * time.Second}
	for ms := 3000; ms <= 9000; ms += testutil.UnderRace(3000, testutil.Size(1500, 250)) {
		lengths = append(lengths, time.Duration(ms)*time.Millisecond)
	}
	for _, tt := range []struct {
		name string
		host func(*memoryHost) Network
		cut  func(*memoryNetwork)
	}{
		{"rejected", func(h *memoryHost) Network { return h }, isolate},
		{"dropped", dropping, isolate},
		{"one-way", dropping, func(n *memoryNetwork) { n.cutOneWay(hosts[2], hosts[:2]) }},
		{"stalled", func(h *memoryHost) Network { return stallingHost{h} }, isolate},
	} {
		for _, length := range lengths {
			t.Run(fmt.Sprintf("%s/%v", tt.name, length), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					t.Cleanup(func() { time.Sleep(time.Minute) }) // memberlist does not wait for probes in flight
					network := newMemoryNetwork()
					var nodes []testNode
					for _, ip := range hosts {
						nodes = append(nodes, start(t, Options{
							Network: tt.host(network.host(ip)), GossipListen: "0.0.0.0:7946", LinkListen: "0.0.0.0:7947",
							Join: []string{hosts[0] + ":7946"},
						}))
					}
					synctest.Sleep(3 * time.Second)
					if !linked(nodes...) {
						t.Fatal("the nodes did not form a cluster")
					}
					tt.cut(network)
					synctest.Sleep(length)
					network.heal(hosts, hosts)
					if got := longestSplit(20*time.Second, func() bool { return linked(nodes...) }); got > healWithin {
						t.Errorf("split for %v on a healthy network, want at most %v", got, healWithin)
					}
				})
			})
		}
	}
}

// The WAN pool probes less often, and declares a member dead after 30 s at the earliest.
func TestShortWANPartitionHealsQuickly(t *testing.T) {
	t.Parallel()
	for seconds := 30; seconds <= 90; seconds += testutil.Size(20, 4) {
		t.Run(fmt.Sprintf("%ds", seconds), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				t.Cleanup(func() { time.Sleep(2 * time.Minute) }) // memberlist does not wait for probes in flight
				network := newMemoryNetwork()
				var regions [][]testNode
				for i, region := range []string{"eu", "us"} {
					regions = append(regions, []testNode{start(t, Options{
						Network: droppingHost{network.host(hosts[i])}, Member: replication.Member{Region: region},
						GossipListen: "0.0.0.0:7946", LinkListen: "0.0.0.0:7947", WANListen: "0.0.0.0:7948",
						JoinWAN: []string{hosts[0] + ":7948"},
					})})
				}
				awaitBridges(t, regions...)
				network.cut(hosts[:1], hosts[1:])
				synctest.Sleep(time.Duration(seconds) * time.Second)
				network.heal(hosts, hosts)
				healthy := func() bool {
					return notBridged(regions) == "" && len(regions[0][0].Status().WAN) == 1 && len(regions[1][0].Status().WAN) == 1
				}
				if got := longestSplit(40*time.Second, healthy); got > healWithin {
					t.Errorf("split for %v on a healthy network, want at most %v", got, healWithin)
				}
			})
		})
	}
}

// deadEndHost is a host whose dials to 10.9.0.0/16 hang. It counts them.
type deadEndHost struct {
	*memoryHost
	pending    sync.Map // by address
	duplicates atomic.Int64
}

func (h *deadEndHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if !netip.MustParsePrefix("10.9.0.0/16").Contains(netip.MustParseAddrPort(addr).Addr()) {
		return h.memoryHost.Dial(ctx, addr)
	}
	if _, found := h.pending.LoadOrStore(addr, true); found {
		h.duplicates.Add(1)
	}
	defer h.pending.Delete(addr)
	<-ctx.Done()
	return nil, ctx.Err()
}

// Joins that hang on dead seeds neither pile up nor delay the search for a lost member. Gossip and periodic push/pulls are off,
// so the joins alone must also deliver each node's refutation of its death.
func TestDeadSeedsDoNotDelayRejoin(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // memberlist does not wait for probes in flight
		seeds := []string{hosts[0] + ":7946"}
		for i := range 10 * maxConcurrentJoins {
			seeds = append(seeds, fmt.Sprintf("10.9.0.%d:7946", i))
		}
		network := newMemoryNetwork()
		machines := []*deadEndHost{{memoryHost: network.host(hosts[0])}, {memoryHost: network.host(hosts[1])}}
		var nodes []testNode
		for i, host := range machines {
			nodes = append(nodes, start(t, Options{
				Network: host, GossipListen: "0.0.0.0:7946", LinkListen: "0.0.0.0:7947", Join: seeds[1-i:],
				tune: func(c *memberlist.Config) { c.GossipInterval, c.PushPullInterval = 0, 0 },
			}))
		}
		await(t, "two linked nodes", func() bool { return linked(nodes...) })
		network.cut(hosts[:1], hosts[1:])
		await(t, "two separate nodes", func() bool { return linked(nodes[0]) && linked(nodes[1]) })
		synctest.Sleep(2 * time.Second)
		network.heal(hosts, hosts)
		if got := longestSplit(20*time.Second, func() bool { return linked(nodes...) }); got > healWithin {
			t.Errorf("split for %v on a healthy network, want at most %v", got, healWithin)
		}
		for _, host := range machines {
			expect(t, "concurrent joins of one address", host.duplicates.Load(), 0)
		}
	})
}
