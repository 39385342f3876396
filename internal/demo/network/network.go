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

// flapEvery is how long a link that flaps is open, and then cut: longer than nodes take to find a connection dead.
const flapEvery = 4 * time.Second

// Network joins hosts. Its methods may be called by any number of goroutines.
type Network struct {
	seed uint64
	done chan struct{}
	runs sync.WaitGroup

	mu        sync.Mutex
	links     map[[2]string]*link          // by the names of the hosts, from and to
	names     map[netip.Addr]string        // of hosts, by address
	listeners map[netip.AddrPort]*listener // by the address that hosts know
	packets   map[netip.AddrPort]*packets  // the same
	sources   map[netip.AddrPort]*packets  // by the port of the loopback
}

// New returns a network without hosts. The seed is that of delays and losses.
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

// Close returns when nothing of the network runs any more. All hosts were killed before.
func (n *Network) Close() {
	close(n.done)
	n.runs.Wait()
}

// Link is what is done to all that goes from one host to another.
type Link struct {
	Delay time.Duration // one way, the mean
	Loss  float64       // the share of what is lost, 0 to 1
	Cut   bool
	Flap  bool // cut for some seconds, again and again

	Through *Bottleneck // or nil
}

// Change changes what the link from one host to another does, also for what is under way.
func (n *Network) Change(from, to string, change func(*Link)) {
	n.link(from, to).change(change)
}

// Traffic is what has gone one way.
type Traffic struct{ Messages, Bytes uint64 }

// Look returns what the link from one host to another does, and what has gone there.
func (n *Network) Look(from, to string) (Link, Traffic) { return n.link(from, to).snapshot() }

// link returns the link from one host to another, by their names.
func (n *Network) link(from, to string) *link {
	n.mu.Lock()
	defer n.mu.Unlock()
	key := [2]string{from, to}
	l := n.links[key]
	if l == nil {
		h := fnv.New64a()
		_, _ = h.Write([]byte(from + "\x00" + to)) // it cannot fail
		l = &link{random: rand.New(rand.NewPCG(n.seed, h.Sum64())), changed: make(chan struct{})}
		n.links[key] = l
	}
	return l
}

// flap cuts the links that flap, and opens them again.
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

// Host returns the network as a new process sees it, on the machine of a name and an address. Those of one machine share
// its links.
func (n *Network) Host(name string, address netip.Addr) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.names[address] = name
	return &Host{network: n, name: name, address: address, ends: make(map[io.Closer]struct{}), changed: make(chan struct{})}
}

// loopback is where everything listens in truth.
const loopback = "127.0.0.1:0"

var _ gossip.Network = (*Host)(nil)

// sleep returns false when the context ended.
func sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	return retry.Sleep(ctx, d)
}
