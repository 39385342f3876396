package gossip

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"cartd/gossip/replication"
)

const (
	maxConcurrentDials = 4   // to one peer: many more would crowd each other out there
	maxRequestConns    = 512 // that one peer has here
)

var errUnknownPeer = errors.New("the process is neither a member of this region nor a linked peer")

// requests are the connections with peers that carry requests, those that came and those that were dialled.
type requests struct {
	credentials func() *credentials
	accepted    chan *requestConn // to the listener
	done        chan struct{}     // closed when the listener is

	mu        sync.Mutex
	open      map[*requestConn]struct{}
	dialSlots map[uint64]chan struct{} // to dial a peer, by start id
	closed    bool                     // so is done
	stopped   bool
}

func newRequests(credentials func() *credentials) *requests {
	return &requests{
		credentials: credentials,
		accepted:    make(chan *requestConn),
		done:        make(chan struct{}),
		open:        make(map[*requestConn]struct{}),
		dialSlots:   make(map[uint64]chan struct{}),
	}
}

// requestConn is a connection that carries requests, to the peer that dialled it or from it.
type requestConn struct {
	authConn
	dialed   bool // by this process
	requests *requests
	once     sync.Once
	closed   chan struct{}
}

// Close ends the connection.
func (c *requestConn) Close() error {
	c.forget()
	return c.Conn.Close()
}

// abort is Close without a TLS alert, which would wait for a peer that does not read.
func (c *requestConn) abort() {
	c.forget()
	_ = c.NetConn().Close() // whoever uses it finds out
}

func (c *requestConn) forget() {
	c.once.Do(func() {
		c.requests.mu.Lock()
		delete(c.requests.open, c)
		c.requests.mu.Unlock()
		close(c.closed)
	})
}

// enter adds a connection to those that are open, unless there is to be none.
func (rs *requests) register(conn authConn, dialed bool) (*requestConn, error) {
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return nil, err
	}
	c := &requestConn{authConn: conn, dialed: dialed, requests: rs, closed: make(chan struct{})}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	switch {
	case rs.stopped:
		return nil, errStopped
	case !rs.credentials().has(c.peerKey): // it was removed during the handshake
		return nil, errKeyRemoved
	}
	if !dialed {
		if rs.closed {
			return nil, errStopped
		}
		n := 0
		for o := range rs.open {
			if !o.dialed && o.peer == c.peer {
				n++
			}
		}
		if n >= maxRequestConns {
			return nil, errTooManyConns
		}
	}
	rs.open[c] = struct{}{}
	return c, nil
}

// carry hands a connection that came to who listens, and returns when it is closed.
func (rs *requests) serve(conn authConn) error {
	c, err := rs.register(conn, false)
	if err != nil {
		return err
	}
	select {
	case rs.accepted <- c:
		<-c.closed
	case <-rs.done:
		c.abort()
	case <-c.closed:
	}
	return nil
}

// turn waits for one of the few attempts to dial a peer that there may be at a time.
func (rs *requests) acquireDialSlot(ctx context.Context, start uint64) (release func(), err error) {
	rs.mu.Lock()
	slots := rs.dialSlots[start]
	if slots == nil {
		slots = make(chan struct{}, maxConcurrentDials)
		rs.dialSlots[start] = slots
	}
	rs.mu.Unlock()
	select {
	case slots <- struct{}{}:
		return func() { <-slots }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// keysChanged closes the connections that were made with a key that is not there any more.
func (rs *requests) keysChanged() {
	id := rs.credentials()
	rs.abort(func(c *requestConn) bool { return !id.has(c.peerKey) || !id.has(c.localKey) })
}

// keep closes the connections that were dialled to processes that are no members.
func (rs *requests) dropNonMembers(members []replication.Member) {
	gone := func(start uint64) bool {
		return !slices.ContainsFunc(members, func(m replication.Member) bool { return m.Start == start })
	}
	rs.abort(func(c *requestConn) bool { return c.dialed && gone(c.peer) })
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for start, slots := range rs.dialSlots {
		if len(slots) == 0 && gone(start) {
			delete(rs.dialSlots, start)
		}
	}
}

// abort closes the connections that something is true of.
func (rs *requests) abort(match func(*requestConn) bool) {
	var matched []*requestConn
	rs.mu.Lock()
	for c := range rs.open {
		if match(c) {
			matched = append(matched, c)
		}
	}
	rs.mu.Unlock()
	for _, c := range matched {
		c.abort()
	}
}

// stop closes all connections; there are none after it.
func (rs *requests) stop() {
	rs.closeListener()
	rs.mu.Lock()
	rs.stopped = true
	rs.mu.Unlock()
	rs.abort(func(*requestConn) bool { return true })
}

func (rs *requests) closeListener() {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if !rs.closed {
		rs.closed = true
		close(rs.done)
	}
}

// RequestConn is a connection that the listener of [Node.Requests] has accepted.
type RequestConn struct {
	net.Conn
	Peer uint64 // the start id that the other side has proved
}

// requestListener hands out the connections that came.
type requestListener struct {
	*requests
	addr net.Addr
}

func (l requestListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.accepted:
		return RequestConn{conn, conn.peer}, nil // a server that sees TLS looks for HTTP/2 in its protocol, and nowhere else
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l requestListener) Close() error {
	l.closeListener()
	return nil
}

func (l requestListener) Addr() net.Addr { return l.addr }

// Requests returns the listener whose connections are those of peers that carry requests: processes of the region that
// have proved themselves with a cluster key. They are closed when that key is removed, and when the node stops. It is
// called after Start. When the listener is closed, the node refuses such connections.
func (n *Node) Requests() net.Listener { return requestListener{n.requests, n.listener.Addr()} }

// Dial opens a connection that carries requests to the process of a start id, within 5 s. Four at a time are dialled to a
// process; others wait. The connection is closed when the key that it was made with is removed, when the process
// is no member any more, and when this node stops.
func (n *Node) Dial(ctx context.Context, start uint64) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	defer context.AfterFunc(n.run, cancel)()
	conn, err := n.dialRequests(ctx, start)
	if err != nil {
		return nil, fmt.Errorf("gossip: dial %s: %w", formatStart(start), err)
	}
	return conn, nil
}

func (n *Node) dialRequests(ctx context.Context, start uint64) (*requestConn, error) {
	release, err := n.requests.acquireDialSlot(ctx, start)
	if err != nil {
		return nil, err
	}
	defer release()
	peer, known := n.peer(start)
	if !known {
		return nil, errUnknownPeer
	}
	raw, err := dialWithin(ctx, n.o.Network, peer.LinkAddr, dialTimeout)
	if err != nil {
		return nil, err
	}
	id := n.links.credentials()
	conn, err := id.handshake(ctx, tls.Client(raw, id.client(start, requestProtocol)))
	if err != nil && ctx.Err() == nil {
		n.links.reject(raw, err)
	}
	var c *requestConn
	if err == nil {
		c, err = n.requests.register(conn, true)
	}
	if err != nil {
		_ = raw.Close()
		return nil, errors.Join(ctx.Err(), err)
	}
	return c, nil
}

// peer returns the process of a start id, if it is a member or linked.
func (n *Node) peer(start uint64) (replication.Member, bool) {
	if m, known := n.members.byStart(start); known {
		return m, true
	}
	return n.links.peer(start)
}
