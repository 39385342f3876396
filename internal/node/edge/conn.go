package edge

import (
	"container/list"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"time"
)

// One HTTP/2 packet can start 100 requests, which then delay other clients' requests for the CPU. So once a network has
// maxBacklog stalled small responses or request headers, its new requests are throttled. Each one is delayed by pace,
// plus another pace for each of the stalled waits that belongs to its own connection.
const (
	maxBacklog = 64
	pace       = 10 * time.Millisecond
)

// conn is a client connection as the HTTP server sees it. If the listener uses TLS, conn reads and writes plaintext.
type conn struct {
	net.Conn // socket, wrapped for the PROXY protocol and TLS if they apply
	socket   net.Conn
	listener *Listener

	// These fields change at most once, under listener.mu and before the first Read returns.
	network *network
	proxy   bool

	// Only the reading goroutine writes these fields.
	session         *tls.ConnectionState // nil until the handshake has succeeded
	handshakeFailed bool
	frames          frameScanner

	// These fields are guarded by listener.mu.
	element    *list.Element // this connection's element in network.conns
	active     bool          // a request is in progress
	used       bool          // a request has begun at some time
	stalled    int           // number of stalled waits
	backlog    int           // this connection's share of network.backlog
	spareSince uint64        // Listener.spareSeq when it became spare; 0 while it is not spare
	released   bool
	tail       wait    // HTTP/1: the end of a response, which net/http writes after the handler
	arriving   []*wait // HTTP/2: requests that have not reached a handler, oldest first
	reusable   []*wait // finished waits from arriving, kept to avoid allocations
}

// connKey is the context key of a request's *conn.
type connKey struct{}

func (c *conn) Read(b []byte) (int, error) {
	secure, ok := c.Conn.(*tls.Conn)
	if !ok {
		return c.Conn.Read(b)
	}
	if c.session == nil && !c.handshakeFailed {
		c.handshake(secure)
	}
	if c.handshakeFailed {
		return 0, io.EOF
	}
	n, err := secure.Read(b)
	if !c.proxy {
		for range c.frames.scan(b[:n]) {
			time.Sleep(c.requestBegins())
		}
	}
	return n, err
}

// handshake performs the TLS handshake within the server's ReadHeaderTimeout. On success, the same timeout starts again
// for the request headers.
func (c *conn) handshake(secure *tls.Conn) {
	server := c.listener.server
	_ = c.SetDeadline(time.Now().Add(server.ReadHeaderTimeout)) // if setting a deadline fails, so does the next read
	err := secure.Handshake()
	if err == nil {
		c.session = new(secure.ConnectionState())
		_ = c.SetWriteDeadline(time.Time{})
		_ = c.SetReadDeadline(time.Now().Add(server.ReadHeaderTimeout))
		return
	}
	c.handshakeFailed = true
	if record, ok := errors.AsType[tls.RecordHeaderError](err); ok && record.Conn != nil { // the client did not speak TLS
		_, _ = io.WriteString(c.socket, "HTTP/1.0 400 Bad Request\r\n\r\nThis is an HTTPS server: use https://.\n")
	}
	if server.ErrorLog != nil {
		server.ErrorLog.Printf("http: TLS handshake error from %s: %v", c.RemoteAddr(), err)
	}
}

// closeWriter is a connection that can be half-closed. Both this package and net/http look for it by type assertion.
type closeWriter interface{ CloseWrite() error }

var (
	_ closeWriter = (*conn)(nil)
	_ closeWriter = (*net.TCPConn)(nil)
	_ closeWriter = (*tls.Conn)(nil)
)

// CloseWrite half-closes the connection. With it, net/http can finish an error response while the client is still
// sending.
func (c *conn) CloseWrite() error { return closeWrite(c.Conn) }

func closeWrite(c net.Conn) error {
	if half, ok := c.(closeWriter); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

func (c *conn) Close() error {
	err := c.Conn.Close()
	c.listener.mu.Lock()
	defer c.listener.mu.Unlock()
	c.listener.releaseLocked(c)
	return err
}
