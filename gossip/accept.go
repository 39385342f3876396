package gossip

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"cartd/internal/base/retry"
)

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
