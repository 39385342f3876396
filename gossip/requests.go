package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"cartd/gossip/replication"
)

const (
	maxConcurrentDials = 4   // per peer; many more would evict each other from its half-open set
	maxRequestConns    = 512 // incoming connections per peer
)

var errUnknownPeer = errors.New("the process is neither a member of this region nor a linked peer")

// requests tracks the incoming and outgoing connections that carry forwarded requests.
type requests struct {
	credentials func() *credentials
	accepted    chan *requestConn // hands connections to the listener
	done        chan struct{}     // closed when the listener is closed

	mu        sync.Mutex
	open      map[*requestConn]struct{}
	dialSlots map[uint64]chan struct{} // semaphores that limit concurrent dials, by start id
	closed    bool                     // done has been closed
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

// direction says which side opened a request connection.
type direction uint8

const (
	incoming direction = iota
	outgoing
)

// requestConn is an incoming or outgoing connection for forwarded requests.
type requestConn struct {
	authConn
	direction direction
	requests  *requests
	once      sync.Once
	closed    chan struct{}
}

// Close unregisters and closes the connection.
func (c *requestConn) Close() error {
	c.forget()
	return c.Conn.Close()
}

// abort is like Close, but sends no TLS alert, which could block on a peer that does not read.
func (c *requestConn) abort() {
	c.forget()
	_ = c.NetConn().Close() // the connection's user gets an error of its own
}

func (c *requestConn) forget() {
	c.once.Do(func() {
		c.requests.mu.Lock()
		delete(c.requests.open, c)
		c.requests.mu.Unlock()
		close(c.closed)
	})
}

// register adds conn to the open connections and clears its deadline. It fails if the node has stopped or the peer's
// key has been removed. An incoming connection also fails if the listener is closed or the peer has too many.
func (rs *requests) register(conn authConn, direction direction) (*requestConn, error) {
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return nil, err
	}
	c := &requestConn{authConn: conn, direction: direction, requests: rs, closed: make(chan struct{})}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	switch {
	case rs.stopped:
		return nil, errStopped
	case !rs.credentials().has(c.peerKey): // the key was removed during the handshake
		return nil, errKeyRemoved
	}
	if direction == incoming {
		if rs.closed {
			return nil, errStopped
		}
		n := 0
		for o := range rs.open {
			if o.direction == incoming && o.peer == c.peer {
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

// serve hands an incoming connection to the listener and blocks until the connection is closed.
func (rs *requests) serve(conn authConn) error {
	c, err := rs.register(conn, incoming)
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

// acquireDialSlot waits until fewer than maxConcurrentDials dials to the peer are in progress. The caller must call
// release after its dial.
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

// keysChanged closes the connections on which either side authenticated with a removed key.
func (rs *requests) keysChanged() {
	id := rs.credentials()
	rs.abort(func(c *requestConn) bool { return !id.has(c.peerKey) || !id.has(c.localKey) })
}

// dropNonMembers closes the outgoing connections to processes that are not in members, and drops their idle dial
// semaphores.
func (rs *requests) dropNonMembers(members []replication.Member) {
	gone := func(start uint64) bool {
		return !slices.ContainsFunc(members, func(m replication.Member) bool { return m.Start == start })
	}
	rs.abort(func(c *requestConn) bool { return c.direction == outgoing && gone(c.peer) })
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for start, slots := range rs.dialSlots {
		if len(slots) == 0 && gone(start) {
			delete(rs.dialSlots, start)
		}
	}
}

// abort closes every connection for which match returns true.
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

// stop closes the listener and all connections, and prevents new ones.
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

// RequestConn is a connection accepted by the listener that [Node.Requests] returns.
type RequestConn struct {
	net.Conn
	Peer uint64 // authenticated start id of the peer
}

// requestListener is the [net.Listener] for incoming request connections.
type requestListener struct {
	*requests
	addr net.Addr
}

func (l requestListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.accepted:
		return RequestConn{conn, conn.peer}, nil // hide TLS, or net/http would detect HTTP/2 only through ALPN
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l requestListener) Close() error {
	l.closeListener()
	return nil
}

func (l requestListener) Addr() net.Addr { return l.addr }

// Requests returns the listener for connections that peers open with [Node.Dial]. Each peer is a process of the region
// that has authenticated with a cluster key. Its connections are closed when that key is removed or the node stops.
// Once the listener is closed, the node rejects new request connections.
//
// Requests must be called after [Node.Start].
func (n *Node) Requests() net.Listener { return requestListener{n.requests, n.listener.Addr()} }

// Dial opens a connection for forwarded requests to the process with the given start id. It times out after 5 s. At
// most four dials to one process run at a time; further calls wait.
//
// The connection is closed when the key that it was made with is removed, the process stops being a member, or this
// node stops.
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
	conn, err := id.dial(ctx, raw, start, requestProtocol)
	if err != nil && ctx.Err() == nil {
		n.links.reject(raw, err)
	}
	var c *requestConn
	if err == nil {
		c, err = n.requests.register(conn, outgoing)
	}
	if err != nil {
		_ = raw.Close()
		return nil, errors.Join(ctx.Err(), err)
	}
	return c, nil
}

// peer returns the process with the given start id, if it is announced in the region or has a link to this node.
func (n *Node) peer(start uint64) (replication.Member, bool) {
	if m, known := n.members.byStart(start); known {
		return m, true
	}
	return n.links.peer(start)
}
