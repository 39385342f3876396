package edge

import (
	"bufio"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/pires/go-proxyproto"
)

// proxyBuffer is the size of the buffer for a PROXY protocol header. A version 1 header has up to 107 bytes, and must fit.
// A version 2 header is read in pieces, and the library rejects one with a payload over 4 KiB.
const proxyBuffer = 256

// proxiedSocket is a trusted proxy's socket, which may start with a PROXY protocol header. The header is optional, because
// health checks and the shop's own servers often connect from the same network without one.
//
// The first Read or RemoteAddr consumes the header. Both happen on the connection's own goroutine, so a slow proxy does
// not delay Accept.
type proxiedSocket struct {
	net.Conn
	conn *conn

	once   sync.Once
	client net.Addr // from the header, or else the proxy's address
	unread []byte   // bytes after the header that were read with it
	err    error    // why the header could not be read
}

var _ closeWriter = (*proxiedSocket)(nil)

func (p *proxiedSocket) RemoteAddr() net.Addr {
	p.once.Do(p.readHeader)
	return p.client
}

func (p *proxiedSocket) Read(b []byte) (int, error) {
	p.once.Do(p.readHeader)
	if p.err != nil {
		return 0, p.err
	}
	if len(p.unread) == 0 {
		return p.Conn.Read(b)
	}
	n := copy(b, p.unread)
	p.unread = p.unread[n:]
	return n, nil
}

func (p *proxiedSocket) CloseWrite() error { return closeWrite(p.Conn) }

// readHeader reads the header, if any, within the server's ReadHeaderTimeout. It then moves the connection to the network
// of its client, or closes it if the header is late or invalid.
func (p *proxiedSocket) readHeader() {
	l := p.conn.listener
	p.client = p.Conn.RemoteAddr()
	_ = p.SetReadDeadline(time.Now().Add(l.server.ReadHeaderTimeout)) // if setting a deadline fails, so does the next read
	r := bufio.NewReaderSize(p.Conn, proxyBuffer)
	switch header, err := proxyproto.Read(r); {
	case errors.Is(err, proxyproto.ErrNoProxyProtocol):
	case err != nil:
		p.err = err
		_ = p.Close() // nothing was written, so no data can be lost
		if l.server.ErrorLog != nil {
			l.server.ErrorLog.Printf("http: PROXY protocol error from %s: %v", p.client, err)
		}
		return
	case header.Command.IsProxy(): // the other command, LOCAL, marks the proxy's own health checks
		if source, _, ok := header.TCPAddrs(); ok {
			p.client = source
		}
	}
	p.unread, _ = r.Peek(r.Buffered()) // cannot fail
	_ = p.SetReadDeadline(time.Now().Add(l.server.ReadHeaderTimeout))
	l.reassign(p.conn, p.client)
}
