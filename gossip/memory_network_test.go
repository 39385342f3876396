package gossip

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"
)

// memoryNetwork is an in-memory network that can be partitioned. It works inside a synctest bubble.
type memoryNetwork struct {
	mu        sync.Mutex
	listeners map[string]*memoryListener // by host:port
	packets   map[string]*memoryPackets  // by host:port
	cuts      map[[2]string]bool         // keyed by source and destination host
	conns     map[*memoryConn]struct{}
}

func newMemoryNetwork() *memoryNetwork {
	return &memoryNetwork{
		listeners: make(map[string]*memoryListener),
		packets:   make(map[string]*memoryPackets),
		cuts:      make(map[[2]string]bool),
		conns:     make(map[*memoryConn]struct{}),
	}
}

// cut partitions the hosts in some from those in others. Their connections break, and data in flight is lost.
func (n *memoryNetwork) cut(some, others []string) { n.set(some, others, true) }

// heal undoes a cut.
func (n *memoryNetwork) heal(some, others []string) { n.set(some, others, false) }

func (n *memoryNetwork) set(some, others []string, cut bool) {
	var broken []*memoryConn
	n.mu.Lock()
	for _, a := range some {
		for _, b := range others {
			n.cuts[[2]string{a, b}], n.cuts[[2]string{b, a}] = cut, cut
		}
	}
	for c := range n.conns {
		if n.cuts[[2]string{c.from, c.to}] {
			broken = append(broken, c)
		}
	}
	n.mu.Unlock()
	for _, c := range broken {
		c.sever()
	}
}

// host returns the Network of the machine with the given IP address.
func (n *memoryNetwork) host(ip string) *memoryHost { return &memoryHost{n, ip} }

type memoryHost struct {
	*memoryNetwork
	ip string
}

var _ Network = (*memoryHost)(nil)

// own returns addr with its IP address replaced by the host's.
func (h *memoryHost) own(addr string) string {
	return netip.AddrPortFrom(netip.MustParseAddr(h.ip), netip.MustParseAddrPort(addr).Port()).String()
}

var errAddressInUse = errors.New("address already in use")

func (h *memoryHost) Listen(_ context.Context, addr string) (net.Listener, error) {
	l := &memoryListener{host: h, addr: h.own(addr), conns: make(chan net.Conn, 16), done: make(chan struct{})}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.listeners[l.addr] != nil {
		return nil, errAddressInUse
	}
	h.listeners[l.addr] = l
	return l, nil
}

func (h *memoryHost) ListenPacket(_ context.Context, addr string) (PacketConn, error) {
	p := &memoryPackets{host: h, addr: h.own(addr), incoming: make(chan memoryPacket, 256), done: make(chan struct{})}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.packets[p.addr] != nil {
		return nil, errAddressInUse
	}
	h.packets[p.addr] = p
	return p, nil
}

func (h *memoryHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	h.mu.Lock()
	l := h.listeners[addr]
	h.mu.Unlock()
	if l == nil {
		return nil, errors.New("connection refused")
	}
	return h.connect(ctx, l.host.ip, l.conns, l.done)
}

// connect creates a connection, sends one end to accept, and returns the other.
func (h *memoryHost) connect(ctx context.Context, to string, accept chan net.Conn, done chan struct{}) (net.Conn, error) {
	a, b := net.Pipe()
	near, far := h.wrap(a, h.ip, to), h.wrap(b, to, h.ip)
	h.mu.Lock()
	cut := h.cuts[[2]string{h.ip, to}]
	if !cut {
		h.conns[near], h.conns[far] = struct{}{}, struct{}{}
	}
	h.mu.Unlock()
	err := errors.New("no route to host")
	if !cut {
		select {
		case accept <- far:
			select {
			case <-done: // the listener may have closed after its own drain
				drain(accept)
			default:
			}
			return near, nil
		case <-done:
			err = errors.New("connection refused")
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	near.Close()
	far.Close()
	return nil, err
}

// drain closes the connections that are still queued on a closed listener.
func drain(accept <-chan net.Conn) {
	for {
		select {
		case conn := <-accept:
			conn.Close()
		default:
			return
		}
	}
}

// memoryConn is one end of a connection. Unlike with net.Pipe, Write does not wait for the reader.
type memoryConn struct {
	net.Conn
	network  *memoryNetwork
	from, to string
	more     chan struct{}
	done     chan struct{}
	once     sync.Once

	mu      sync.Mutex
	pending []byte
}

func (n *memoryNetwork) wrap(conn net.Conn, from, to string) *memoryConn {
	c := &memoryConn{
		Conn: conn, network: n, from: from, to: to,
		more: make(chan struct{}, 1), done: make(chan struct{}),
	}
	go c.carry()
	return c
}

func (c *memoryConn) Write(b []byte) (int, error) {
	select {
	case <-c.done:
		return 0, net.ErrClosed
	default:
	}
	c.mu.Lock()
	c.pending = append(c.pending, b...)
	c.mu.Unlock()
	select {
	case c.more <- struct{}{}:
	default:
	}
	return len(b), nil
}

// carry copies buffered writes to the pipe. After Close, it flushes the buffer and closes the pipe.
func (c *memoryConn) carry() {
	defer c.Conn.Close()
	for open := true; open; {
		select {
		case <-c.more:
		case <-c.done:
			open = false
		}
		c.mu.Lock()
		b := c.pending
		c.pending = nil
		c.mu.Unlock()
		if len(b) == 0 {
			continue
		}
		if _, err := c.Conn.Write(b); err != nil {
			return
		}
	}
}

func (c *memoryConn) SetDeadline(t time.Time) error    { return c.Conn.SetReadDeadline(t) }
func (c *memoryConn) SetWriteDeadline(time.Time) error { return nil }
func (c *memoryConn) LocalAddr() net.Addr              { return memoryAddr(c.from + ":1") }
func (c *memoryConn) RemoteAddr() net.Addr             { return memoryAddr(c.to + ":1") }

func (c *memoryConn) Close() error {
	c.once.Do(func() { close(c.done) })
	c.network.mu.Lock()
	delete(c.network.conns, c)
	c.network.mu.Unlock()
	write := c.Conn.SetWriteDeadline(time.Now().Add(time.Second)) // the peer may never read
	return errors.Join(write, c.Conn.SetReadDeadline(time.Unix(1, 0)))
}

// sever closes the connection and discards buffered writes.
func (c *memoryConn) sever() {
	c.Conn.Close()
	c.Close()
}

type memoryAddr string

func (a memoryAddr) Network() string { return "memory" }
func (a memoryAddr) String() string  { return string(a) }

type memoryListener struct {
	host  *memoryHost
	addr  string
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

func (l *memoryListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *memoryListener) Addr() net.Addr { return memoryAddr(l.addr) }

func (l *memoryListener) Close() error {
	l.once.Do(func() {
		l.host.mu.Lock()
		delete(l.host.listeners, l.addr)
		l.host.mu.Unlock()
		close(l.done)
		drain(l.conns)
	})
	return nil
}

// memoryPackets sends and receives datagrams.
type memoryPackets struct {
	host     *memoryHost
	addr     string
	incoming chan memoryPacket
	done     chan struct{}
	once     sync.Once
}

type memoryPacket struct {
	b    []byte
	from netip.AddrPort
}

func (p *memoryPackets) ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error) {
	select {
	case packet := <-p.incoming:
		return copy(b, packet.b), packet.from, nil
	case <-p.done:
		return 0, netip.AddrPort{}, net.ErrClosed
	}
}

func (p *memoryPackets) WriteToUDPAddrPort(b []byte, addr netip.AddrPort) (int, error) {
	p.host.mu.Lock()
	defer p.host.mu.Unlock()
	if to := p.host.packets[addr.String()]; to != nil && !p.host.cuts[[2]string{p.host.ip, to.host.ip}] {
		select {
		case to.incoming <- memoryPacket{bytes.Clone(b), netip.MustParseAddrPort(p.addr)}:
		default: // drop the datagram, as UDP would
		}
	}
	return len(b), nil
}

func (p *memoryPackets) LocalAddr() net.Addr { return memoryAddr(p.addr) }

func (p *memoryPackets) Close() error {
	p.once.Do(func() {
		p.host.mu.Lock()
		delete(p.host.packets, p.addr)
		p.host.mu.Unlock()
		close(p.done)
	})
	return nil
}
