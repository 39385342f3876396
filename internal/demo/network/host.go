package network

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"syscall"

	"cartd/gossip"
)

var errKilled = errors.New("the process was killed")

// Host is one process's view of the network.
type Host struct {
	network *Network
	name    string
	address netip.Addr

	mu      sync.Mutex
	killed  bool
	paused  bool
	changed chan struct{}          // closed and replaced whenever killed or paused may have changed
	ends    map[io.Closer]struct{} // the process's listeners and connections, which Kill closes
}

// Pause blocks all traffic to and from the host until Resume. Peers get no error.
func (h *Host) Pause() { h.set(func() { h.paused = true }) }

// Resume undoes Pause.
func (h *Host) Resume() { h.set(func() { h.paused = false }) }

// Kill disconnects the host immediately and permanently. Peers still receive the data that it had sent, followed by
// EOF.
func (h *Host) Kill() {
	h.set(func() { h.killed = true })
	h.mu.Lock()
	ends := h.ends
	h.ends = nil
	h.mu.Unlock()
	for e := range ends {
		_ = e.Close() // the owner gets an error on its next use
	}
}

func (h *Host) set(change func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	change()
	close(h.changed)
	h.changed = make(chan struct{})
}

// isRunning reports whether the host is neither paused nor killed.
func (h *Host) isRunning() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.killed && !h.paused
}

// waitRunning blocks while the host is paused. It returns false if the host is killed or ctx ends.
func (h *Host) waitRunning(ctx context.Context) bool {
	for {
		h.mu.Lock()
		killed, paused, changed := h.killed, h.paused, h.changed
		h.mu.Unlock()
		if killed || !paused {
			return !killed
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// track registers e to be closed by Kill. If the host has already been killed, it closes e immediately.
func (h *Host) track(e io.Closer) {
	h.mu.Lock()
	killed := h.killed
	if !killed {
		h.ends[e] = struct{}{}
	}
	h.mu.Unlock()
	if killed {
		_ = e.Close() // the owner gets an error on its next use
	}
}

func (h *Host) untrack(e io.Closer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.ends, e)
}

// parseOwnAddr parses addr and checks that its IP address is the host's.
func (h *Host) parseOwnAddr(addr string) (netip.AddrPort, error) {
	a, err := netip.ParseAddrPort(addr)
	if err == nil && a.Addr() != h.address {
		err = fmt.Errorf("%s is not an address of %s", addr, h.name)
	}
	return a, err
}

// Listen listens for connections on a port of the host's address.
func (h *Host) Listen(ctx context.Context, addr string) (net.Listener, error) {
	own, err := h.parseOwnAddr(addr)
	if err != nil {
		return nil, err
	}
	bound, err := gossip.Internet{}.Listen(ctx, loopback)
	if err != nil {
		return nil, err
	}
	l := &listener{Listener: bound, host: h, address: own}
	n := h.network
	n.mu.Lock()
	taken := n.listeners[own] != nil
	if !taken {
		n.listeners[own] = l
	}
	n.mu.Unlock()
	if taken {
		return nil, errors.Join(fmt.Errorf("listen on %s: %w", addr, syscall.EADDRINUSE), bound.Close())
	}
	h.track(l)
	return l, nil
}

// listener is a loopback listener that hosts reach under a virtual address.
type listener struct {
	net.Listener
	host    *Host
	address netip.AddrPort
}

// Addr returns the virtual address.
func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.address) }

func (l *listener) Close() error {
	n := l.host.network
	n.mu.Lock()
	if n.listeners[l.address] == l {
		delete(n.listeners, l.address)
	}
	n.mu.Unlock()
	l.host.untrack(l)
	return l.Listener.Close()
}

// Dial connects to a port of another host. It takes one round trip, and blocks while the link is cut in either
// direction.
func (h *Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	n := h.network
	n.mu.Lock()
	name, known := n.names[to.Addr()]
	n.mu.Unlock()
	if !known {
		return nil, fmt.Errorf("dial %s: %w", addr, syscall.EHOSTUNREACH)
	}
	there, back := n.link(h.name, name), n.link(name, h.name)
	for _, l := range []*link{there, back} {
		if !sleep(ctx, l.segment(0)) || !l.waitOpen(ctx) || !h.waitRunning(ctx) {
			return nil, fmt.Errorf("dial %s: %w", addr, cmp.Or(ctx.Err(), errKilled))
		}
	}
	n.mu.Lock()
	l := n.listeners[to]
	n.mu.Unlock()
	if l == nil {
		return nil, fmt.Errorf("dial %s: %w", addr, syscall.ECONNREFUSED)
	}
	far, err := gossip.Internet{}.Dial(ctx, l.Listener.Addr().String())
	if err != nil {
		return nil, err
	}
	mine, near := net.Pipe()
	n.join(&end{near, h}, &end{far, l.host}, there, back)
	from := netip.AddrPortFrom(h.address, 0)
	return &conn{Conn: mine, local: net.TCPAddrFromAddrPort(from), remote: net.TCPAddrFromAddrPort(to)}, nil
}

// conn is a dialed connection that reports virtual addresses.
type conn struct {
	net.Conn
	local, remote net.Addr
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }
