package edge

import (
	"container/list"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
)

// Options are the bounds of a Listener. All numbers have to be positive.
type Options struct {
	// Connections is how many may be open at once.
	Connections int
	// Unread is how many bytes of memory all answers may hold that wait for their clients, and UnreadPerNetwork how many those
	// for one network may.
	Unread, UnreadPerNetwork int
	// Proxies speak for many clients: their connections are never displaced, and only Unread bounds their answers.
	Proxies []netip.Prefix
	// TLS, unless it is nil, makes the listener one of HTTPS, with HTTP/2.
	TLS *tls.Config
}

// Stats tell what a Listener holds, and how many connections it has closed for which reason.
type Stats struct {
	Connections int
	Unread      int // bytes

	Displaced, TimedOut, OverBudget int
}

// Bounds on one connection of HTTP/2.
const (
	maxStreams   = 100      // the least that RFC 9113 recommends
	maxFrame     = 16 << 10 // the least that it allows: a connection keeps a buffer of its largest frame
	streamWindow = 64 << 10
)

// Listener accepts the connections of one server.
type Listener struct {
	net.Listener
	options Options
	server  *http.Server

	mu        sync.Mutex
	available sync.Cond // a connection has become spare or was closed, or the listener was
	closed    bool
	networks  map[netip.Prefix]*network
	spareSeq  uint64 // counts the times that a connection became spare
	waits     []*wait
	sweeping  bool // a sweep is due
	stats     Stats
}

// network is the clients that count as one. All proxies are in that of the zero prefix.
type network struct {
	prefix      netip.Prefix
	open, spare int
	backlog     int // waits that last, but for downloads and streams, which may be slow
	// conns has the spare connections, longest first, then divider, then the others. So none allocates when it changes sides.
	conns   list.List
	divider *list.Element
}

// Guard sets a server up to keep within bounds, and returns the listener to call its Serve with. The server needs its Handler,
// MaxHeaderBytes, ReadHeaderTimeout and WriteTimeout before; its ConnContext, ConnState, Protocols and HTTP2 are replaced.
func Guard(server *http.Server, inner net.Listener, o Options) *Listener {
	if o.TLS != nil {
		o.TLS = o.TLS.Clone()
		o.TLS.NextProtos = []string{"h2", "http/1.1"}
	}
	l := &Listener{Listener: inner, options: o, server: server, networks: make(map[netip.Prefix]*network)}
	l.available.L = &l.mu
	server.Handler = l.watch(server.Handler)
	server.ConnContext = func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) }
	server.ConnState = l.trackState
	server.Protocols = new(http.Protocols)
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(o.TLS != nil)
	server.HTTP2 = &http.HTTP2Config{
		MaxConcurrentStreams: maxStreams, MaxReadFrameSize: maxFrame, MaxReceiveBufferPerStream: streamWindow,
		WriteByteTimeout: server.WriteTimeout, // a stream that times out stays until its reset is written
	}
	return l
}

// Accept returns the next connection. While all are taken and none is spare, it waits.
func (l *Listener) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.stats.Connections >= l.options.Connections {
		if l.closed {
			_ = socket.Close() // nothing was written
			return nil, net.ErrClosed
		}
		if c := l.pickVictimLocked(); c != nil {
			l.dropLocked(c, &l.stats.Displaced)
		} else {
			l.available.Wait()
		}
	}
	return l.registerLocked(socket), nil
}

// Close stops accepting. Connections that are open stay so, within their bounds.
func (l *Listener) Close() error {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.available.Broadcast()
	return l.Listener.Close()
}

// Stats returns the present numbers.
func (l *Listener) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stats
}

func (l *Listener) trackState(nc net.Conn, state http.ConnState) {
	c := nc.(*conn)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.removeLocked(&c.tail)
	c.active = state == http.StateActive
	l.classifyLocked(c)
}

// networkOf returns the network of a client, and whether it is a proxy.
func (l *Listener) networkOf(client net.Addr) (prefix netip.Prefix, proxy bool) {
	from, _ := netip.ParseAddrPort(client.String()) // all who have no address count as one
	addr, bits := from.Addr().Unmap().WithZone(""), 56
	if slices.ContainsFunc(l.options.Proxies, func(p netip.Prefix) bool { return p.Contains(addr) }) {
		return netip.Prefix{}, true
	}
	if addr.Is4() {
		bits = 24
	}
	return netip.PrefixFrom(addr, bits).Masked(), false
}

// admit counts a new connection. It needs l.mu, as do the methods below.
func (l *Listener) registerLocked(socket net.Conn) *conn {
	prefix, proxy := l.networkOf(socket.RemoteAddr())
	n := l.networks[prefix]
	if n == nil {
		n = &network{prefix: prefix}
		n.divider = n.conns.PushBack(nil)
		l.networks[prefix] = n
	}
	c := &conn{Conn: socket, socket: socket, listener: l, network: n, proxy: proxy}
	if l.options.TLS != nil {
		c.Conn = tls.Server(socket, l.options.TLS)
	}
	c.element = n.conns.PushBack(c)
	n.open++
	l.stats.Connections++
	l.classifyLocked(c)
	return c
}

// classify notes whether a connection is spare, after something about it has changed.
func (l *Listener) classifyLocked(c *conn) {
	n, spare := c.network, !c.released && !c.proxy && (!c.active || c.stalled > 0)
	switch {
	case spare && c.spareSince == 0:
		l.spareSeq++
		c.spareSince = l.spareSeq
		n.spare++
		n.conns.MoveBefore(c.element, n.divider)
		l.available.Signal()
	case !spare && c.spareSince != 0:
		c.spareSince = 0
		n.spare--
		n.conns.MoveToBack(c.element)
	}
}

// leastMissed returns the connection that has been spare for longest in the networks that have most spare ones, or nil.
// Those in use do not count: an office with many open streams would lose each new connection before its first request.
func (l *Listener) pickVictimLocked() (found *conn) {
	maxSpare := 1
	for _, n := range l.networks {
		if n.spare < maxSpare {
			continue
		}
		if c := n.conns.Front().Value.(*conn); found == nil || n.spare > maxSpare || c.spareSince < found.spareSince {
			found, maxSpare = c, n.spare
		}
	}
	return found
}

// drop closes a connection under the server, whose reads and writes then fail, and counts that.
func (l *Listener) dropLocked(c *conn, count *int) {
	if c.released {
		return
	}
	*count++
	if tcp, ok := c.socket.(*net.TCPConn); ok && c.stalled > 0 {
		_ = tcp.SetLinger(0) // or the kernel would keep what was not read
	}
	_ = c.socket.Close() // the server may have been first
	l.releaseLocked(c)
}

// release gives back the place of a connection that was closed.
func (l *Listener) releaseLocked(c *conn) {
	if c.released {
		return
	}
	c.released = true
	l.classifyLocked(c)
	n := c.network
	n.conns.Remove(c.element)
	if n.open--; n.open == 0 {
		delete(l.networks, n.prefix)
	}
	l.stats.Connections--
	l.available.Signal()
}
