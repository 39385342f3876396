package network

import (
	"context"
	"hash/fnv"
	"io"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"cartd/gossip"
	"cartd/internal/base/retry"
)

// flapEvery is the length of each open and each cut phase of a flapping link. It is longer than nodes take to detect a
// dead connection.
const flapEvery = 4 * time.Second

// Network connects hosts. It is safe for concurrent use.
type Network struct {
	seed uint64
	done chan struct{}
	runs sync.WaitGroup

	mu        sync.Mutex
	links     map[[2]string]*link          // keyed by source and destination host name
	names     map[netip.Addr]string        // host names by address
	listeners map[netip.AddrPort]*listener // keyed by virtual address
	packets   map[netip.AddrPort]*packets  // keyed by virtual address
	sources   map[netip.AddrPort]*packets  // keyed by real loopback address
}

// New returns a network without hosts. seed determines the random delays and losses.
func New(seed uint64) *Network {
	n := &Network{
		seed:      seed,
		done:      make(chan struct{}),
		links:     make(map[[2]string]*link),
		names:     make(map[netip.Addr]string),
		listeners: make(map[netip.AddrPort]*listener),
		packets:   make(map[netip.AddrPort]*packets),
		sources:   make(map[netip.AddrPort]*packets),
	}
	n.runs.Go(n.flap)
	return n
}

// Close waits for the network's goroutines to end. All hosts must have been killed first.
func (n *Network) Close() {
	close(n.done)
	n.runs.Wait()
}

// Link holds the settings for traffic from one host to another.
type Link struct {
	Delay time.Duration // mean one-way delay
	Loss  float64       // fraction of packets lost, 0 to 1
	Cut   bool
	Flap  bool // alternates between open and cut every few seconds
}

// Change updates the link from one host to another. A cut also affects data that is already in flight.
func (n *Network) Change(from, to string, change func(*Link)) {
	n.link(from, to).change(change)
}

// Traffic counts the data sent over a link.
type Traffic struct{ Messages, Bytes uint64 }

// Look returns the settings and the cumulative traffic of the link from one host to another.
func (n *Network) Look(from, to string) (Link, Traffic) { return n.link(from, to).snapshot() }

// link returns the link between two named hosts, creating it if necessary.
func (n *Network) link(from, to string) *link {
	n.mu.Lock()
	defer n.mu.Unlock()
	key := [2]string{from, to}
	l := n.links[key]
	if l == nil {
		h := fnv.New64a()
		_, _ = h.Write([]byte(from + "\x00" + to)) // writing to a hash cannot fail
		l = &link{random: rand.New(rand.NewPCG(n.seed, h.Sum64())), changed: make(chan struct{})}
		n.links[key] = l
	}
	return l
}

// flap toggles the flapping links until the network is closed.
func (n *Network) flap() {
	ticker := time.NewTicker(flapEvery)
	defer ticker.Stop()
	for cut := true; ; cut = !cut {
		select {
		case <-ticker.C:
		case <-n.done:
			return
		}
		n.mu.Lock()
		for _, l := range n.links {
			l.flap(cut)
		}
		n.mu.Unlock()
	}
}

// Host returns the network for a new process on the machine with the given name and address. Processes on the same
// machine share its links.
func (n *Network) Host(name string, address netip.Addr) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.names[address] = name
	return &Host{network: n, name: name, address: address, ends: make(map[io.Closer]struct{}), changed: make(chan struct{})}
}

// loopback is the real address that every listener binds to.
const loopback = "127.0.0.1:0"

var _ gossip.Network = (*Host)(nil)

// sleep is like [retry.Sleep], but creates no timer if d is not positive. That is the common case on links without
// delay.
func sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	return retry.Sleep(ctx, d)
}
