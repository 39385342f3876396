package edge

import (
	"container/list"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"time"
)

// One packet of HTTP/2 can begin 100 requests, behind which those of others wait for a processor. While a network leaves
// maxBacklog small answers unread, each of its connections begins one request every pace, and a pace later for each that is its own.
const (
	maxBacklog = 64
	pace       = 10 * time.Millisecond
)

// conn is a connection as the server sees it: in plain text.
type conn struct {
	net.Conn // socket, or TLS over it
	socket   net.Conn
	listener *Listener
	network  *network
	proxy    bool

	// These are the reader's.
	session         *tls.ConnectionState // nil before the handshake
	handshakeFailed bool                 // the handshake failed
	frames          frameScanner

	// These are under the listener's lock.
	element    *list.Element // in network.conns
	active     bool          // it has a request
	stalled    int           // how many of its waits last
	backlog    int           // its part of the network's
	spareSince uint64        // the listener's turn; 0 while it is not spare
	released   bool
	tail       wait    // HTTP/1: for the end of an answer, which is written after its handler
	arriving   []*wait // HTTP/2: for requests that have not reached a handler, oldest first
	reusable   []*wait // that were among them
}

// connKey finds the conn in the context of a request.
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

// handshake has as much time as headers have, whose own begins after it.
func (c *conn) handshake(secure *tls.Conn) {
	server := c.listener.server
	_ = c.SetDeadline(time.Now().Add(server.ReadHeaderTimeout)) // if these fail, so does reading
	err := secure.Handshake()
	if err == nil {
		c.session = new(secure.ConnectionState())
		_ = c.SetWriteDeadline(time.Time{})
		_ = c.SetReadDeadline(time.Now().Add(server.ReadHeaderTimeout))
		return
	}
	c.handshakeFailed = true
	if record, ok := errors.AsType[tls.RecordHeaderError](err); ok && record.Conn != nil { // it was no TLS at all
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

// CloseWrite lets the server end a refusal while the client still sends.
func (c *conn) CloseWrite() error {
	if half, ok := c.Conn.(closeWriter); ok {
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
