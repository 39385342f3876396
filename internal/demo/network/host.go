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

// Host is the network as one process sees it.
type Host struct {
	network *Network
	name    string
	address netip.Addr

	mu      sync.Mutex
	killed  bool
	paused  bool
	changed chan struct{}          // closed when another one takes its place: killed or paused may have changed
	ends    map[io.Closer]struct{} // what the process holds of the network, to be closed when it is killed
}

// Pause has nothing go in or out any more, until Resume. Nobody is told.
func (h *Host) Pause() { h.set(func() { h.paused = true }) }

// Resume takes back Pause.
func (h *Host) Resume() { h.set(func() { h.paused = false }) }

// Kill takes the network away, at once and for good: what the process sent before arrives, and then the ends of its
// connections.
func (h *Host) Kill() {
	h.set(func() { h.killed = true })
	h.mu.Lock()
	ends := h.ends
	h.ends = nil
	h.mu.Unlock()
	for e := range ends {
		_ = e.Close() // its owner finds out
	}
}

func (h *Host) set(change func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	change()
	close(h.changed)
	h.changed = make(chan struct{})
}

// lives reports whether something goes in and out.
func (h *Host) isRunning() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.killed && !h.paused
}

// running returns when the process runs, or false when it was killed, or the context ended.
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

// hold notes what is to be closed when the process is killed, and closes it where that has happened.
func (h *Host) track(e io.Closer) {
	h.mu.Lock()
	killed := h.killed
	if !killed {
		h.ends[e] = struct{}{}
	}
	h.mu.Unlock()
	if killed {
		_ = e.Close() // its owner finds out
	}
}

func (h *Host) untrack(e io.Closer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.ends, e)
}

// own returns the address of a port of the host.
func (h *Host) parseOwnAddr(addr string) (netip.AddrPort, error) {
	a, err := netip.ParseAddrPort(addr)
	if err == nil && a.Addr() != h.address {
		err = fmt.Errorf("%s is not an address of %s", addr, h.name)
	}
	return a, err
}

// Listen listens for connections at a port of the host's address.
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

// listener is a port that hosts find at another address.
type listener struct {
	net.Listener
	host    *Host
	address netip.AddrPort
}

// Addr returns the address that hosts know.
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

// Dial opens a connection to a port of a host. That takes a round trip and, where a link is cut, until it is not.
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

// conn is a connection that was dialled.
type conn struct {
	net.Conn
	local, remote net.Addr
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }
