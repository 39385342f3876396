package gossip

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/base/retry"
)

// stableAfter is how long a link must stay up to reset the redial backoff and the failure count.
const stableAfter = 5 * time.Second

// dials keeps a link open to each member with a greater start id, and redials after failures. Of two processes, the one
// with the smaller start id dials.
type dials struct {
	// connect dials a member, runs the link, and returns the error that ended it.
	connect func(ctx context.Context, peer replication.Member) error
	logger  *slog.Logger
	running sync.WaitGroup

	mu    sync.Mutex
	peers map[uint64]*dial // by start id; each has a dialing goroutine
}

// dial is the dialing state of one peer.
type dial struct {
	replication.Member
	announced bool   // memberlist still lists the peer
	failures  uint64 // since the last stable link
	err       error  // error of the last attempt
}

func newDials(connect func(context.Context, replication.Member) error, logger *slog.Logger) *dials {
	return &dials{connect: connect, logger: logger, peers: make(map[uint64]*dial)}
}

// setPeers sets the peers to keep links to, until ctx is done. An existing link to any other peer is not closed; it
// times out if that peer goes silent.
func (d *dials) setPeers(ctx context.Context, peers []replication.Member) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range d.peers {
		p.announced = false
	}
	for _, peer := range peers {
		if p, known := d.peers[peer.Start]; known {
			p.Member = peer
			p.announced = true
			continue
		}
		d.peers[peer.Start] = &dial{Member: peer, announced: true}
		d.running.Go(func() { d.run(ctx, peer.Start) })
	}
}

// run dials a peer, and redials it with jittered backoff for as long as the peer is announced.
func (d *dials) run(ctx context.Context, start uint64) {
	backoff := retry.Backoff{Min: minRedial, Max: maxRedial}
	for {
		peer, announced := d.next(start)
		if !announced || ctx.Err() != nil {
			return
		}
		began := time.Now()
		err := d.connect(ctx, peer)
		if ctx.Err() != nil {
			return
		}
		wasStable := time.Since(began) >= stableAfter
		if wasStable {
			backoff.Reset()
		}
		d.recordFailure(start, err, wasStable)
		if delay := backoff.Next(); !retry.Sleep(ctx, delay/2+rand.N(delay)) {
			return
		}
	}
}

func (d *dials) next(start uint64) (peer replication.Member, announced bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := d.peers[start]
	if !p.announced {
		delete(d.peers, start)
	}
	return p.Member, p.announced
}

// recordFailure records that a dial failed or a link ended with err. If the link was stable, the count starts over.
// Only the first failure in a row is logged.
func (d *dials) recordFailure(start uint64, err error, wasStable bool) {
	d.mu.Lock()
	p := d.peers[start]
	if wasStable {
		p.failures = 0
	}
	p.failures++
	p.err = err
	name, failures := p.Name, p.failures
	d.mu.Unlock()
	if failures == 1 {
		d.logger.Info("gossip: no link to peer; redialing", "peer", name, "error", err)
	}
}

// lastFailure returns the number of consecutive failures to link to a peer, and the latest error.
func (d *dials) lastFailure(start uint64) (failures uint64, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if p := d.peers[start]; p != nil {
		failures, err = p.failures, p.err
	}
	return failures, err
}

// toDial returns the members that self must dial: those with a greater start id.
func toDial(self replication.Member, others []replication.Member) (greater []replication.Member) {
	for _, o := range others {
		if o.Start > self.Start {
			greater = append(greater, o)
		}
	}
	return greater
}

// dial opens a link to peer, runs it, and returns the error that ended it. If either side switches keys, dial replaces
// the link with one that uses the current keys.
func (n *Node) dial(ctx context.Context, peer replication.Member) error {
	l, err := n.connect(ctx, peer)
	if err != nil {
		return err
	}
	defer func() { _ = l.conn.NetConn().Close() }()
	ended := n.runDialed(l)
	pause := time.After(maxRedial) // limits replacements; a peer's key announcement may arrive after its link
	for {
		select {
		case <-ended:
			return l.closeErr
		case <-l.keysChanged:
		case <-pause:
			pause = nil
		}
		if pause == nil && n.outdated(l) {
			if fresh, err := n.connect(ctx, peer); err == nil {
				l, ended = n.switchLink(l, ended, fresh)
			}
			pause = time.After(maxRedial)
		}
	}
}

// connect dials peer and completes the handshake. The caller must run the returned link.
func (n *Node) connect(ctx context.Context, peer replication.Member) (*link, error) {
	conn, err := dialWithin(ctx, n.o.Network, peer.LinkAddr, dialTimeout)
	if err != nil {
		return nil, err
	}
	return n.links.handshakeDialed(ctx, conn, n.hello(), peer.Start)
}

// runDialed runs l in a goroutine. The returned channel is closed when the link has ended.
func (n *Node) runDialed(l *link) (ended chan struct{}) {
	ended = make(chan struct{})
	go func() {
		defer close(ended)
		_ = n.links.run(l) // the error is also in l.closeErr
	}()
	return ended
}

// handshakeTimeout is how long a new connection has to prove that its peer knows a cluster key.
const handshakeTimeout = 5 * time.Second

// acceptAll calls f for each connection accepted from listener. It returns once ctx is done and the listener is closed.
func acceptAll(ctx context.Context, listener net.Listener, f func(net.Conn)) {
	backoff := retry.Backoff{Min: 5 * time.Millisecond, Max: time.Second}
	for {
		conn, err := listener.Accept()
		if err == nil {
			f(conn)
			backoff.Reset()
			continue
		}
		if !retry.Sleep(ctx, backoff.Next()) { // the error may be temporary, such as running out of file descriptors
			return
		}
	}
}

var errTooManyConns = errors.New("too many connections")

// halfOpen is a bounded set of connections that have not authenticated yet. When it is full, the oldest connection is
// evicted: a real peer authenticates within milliseconds, so the newest one is as likely as any to be a peer.
type halfOpen struct {
	limit   int
	onEvict func(net.Conn) // called for an evicted connection

	mu    sync.Mutex
	conns []net.Conn // oldest first
}

// add inserts conn. If the set is full, it evicts and closes the oldest connection.
func (c *halfOpen) add(conn net.Conn) {
	var oldest net.Conn
	c.mu.Lock()
	if len(c.conns) >= c.limit {
		oldest = c.conns[0]
		c.conns = append(c.conns[:0], c.conns[1:]...)
	}
	c.conns = append(c.conns, conn)
	c.mu.Unlock()
	if oldest != nil {
		c.onEvict(oldest)
		_ = oldest.Close()
	}
}

// remove deletes conn from the set. It returns false if conn has already been evicted.
func (c *halfOpen) remove(conn net.Conn) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, other := range c.conns {
		if other == conn {
			c.conns = append(c.conns[:i], c.conns[i+1:]...)
			return true
		}
	}
	return false
}
