package gossip

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"cartd/internal/base/retry"
)

// proofTime is how long a connection may take to prove that it has the cluster key.
const handshakeTimeout = 5 * time.Second

// acceptAll hands each connection of a listener to f, until the context ends and the listener is closed.
func acceptAll(ctx context.Context, listener net.Listener, f func(net.Conn)) {
	backoff := retry.Backoff{Min: 5 * time.Millisecond, Max: time.Second}
	for {
		conn, err := listener.Accept()
		if err == nil {
			f(conn)
			backoff.Reset()
			continue
		}
		if !retry.Sleep(ctx, backoff.Next()) { // out of file descriptors, perhaps: it may get better
			return
		}
	}
}

var errTooManyConns = errors.New("too many connections")

// halfOpen has the connections that have proved nothing yet, a bounded number of them. Where there are
// too many, the one that has been at it for longest gives way: the newest is as likely as any to be a
// peer, and a peer needs milliseconds.
type halfOpen struct {
	limit   int
	onEvict func(net.Conn) // called for a connection that gave way

	mu    sync.Mutex
	conns []net.Conn // in the order of their coming
}

// enter adds a connection.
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

// leave removes a connection, and returns false for one that had to give way before.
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
