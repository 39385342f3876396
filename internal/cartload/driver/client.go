package driver

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"syscall"
	"time"
)

const (
	// maxAnswer caps the body of an answer, in bytes.
	maxResponse = 8 << 20
	// maxRest is how long a connection may be unused before another one takes its place: servers close those that rest.
	maxIdle = 20 * time.Second
)

// Client sends requests to one server, over one connection that it keeps. One goroutine uses it at a time.
type Client struct {
	// Dial makes the connections; nil is that of net.Dialer.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Roots are the authorities that TLS trusts; nil are those of the system.
	Roots *x509.CertPool
	// HTTP2 is spoken instead of HTTP/1.1; without TLS by prior knowledge.
	HTTP2 bool

	timeout       time.Duration
	address, host string
	path          string // before that of each request
	tls           *tls.Config

	conn   net.Conn
	socket syscall.RawConn  // below conn, if it has one
	h2     *http.ClientConn // instead of conn
	used   time.Time        // when the connection had its last answer
	reader *bufio.Reader
	out    []byte
	body   bytes.Buffer
}

// NewClient returns a client for a base URL, http or https. A request may take as long as timeout, connecting included.
func NewClient(base *url.URL, timeout time.Duration) *Client {
	c := &Client{timeout: timeout, host: base.Host, path: base.EscapedPath()}
	port := base.Port()
	if base.Scheme == "https" {
		c.tls = &tls.Config{ServerName: base.Hostname(), NextProtos: []string{"http/1.1"}}
	}
	if port == "" {
		port = map[bool]string{false: "80", true: "443"}[c.tls != nil]
	}
	c.address = net.JoinHostPort(base.Hostname(), port)
	return c
}

// Request is what is sent. Its texts go out as they are.
type Request struct {
	Method, Path string
	Header       []Field // beside Host and Content-Length
	Body         string
}

// Field is a line of a header.
type Field struct{ Name, Value string }

// Response is an answer that arrived whole.
type Response struct {
	Status int
	Header http.Header
	Body   []byte // until the next request
}

// Do sends a request, once: if the connection breaks, that is the error. A connection that the server has closed since its last
// answer is replaced before anything is sent.
func (c *Client) Do(q Request) (Response, error) {
	deadline := time.Now().Add(c.timeout)
	if time.Since(c.used) > maxIdle || c.socket != nil && hungUp(c.socket) {
		c.Close()
	}
	if c.HTTP2 {
		return c.exchangeHTTP2(q, deadline)
	}
	if c.conn == nil {
		if err := c.connect(deadline); err != nil {
			return Response{}, err
		}
	}
	return c.exchange(q, deadline)
}

// Close closes the connection. The next request makes another one.
func (c *Client) Close() {
	if c.conn != nil {
		_ = c.conn.Close() // nothing is under way
	}
	if c.h2 != nil {
		_ = c.h2.Close()
	}
	c.conn, c.socket, c.h2 = nil, nil, nil
}

func (c *Client) connect(deadline time.Time) error {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	dial := c.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, "tcp", c.address)
	if err != nil {
		return err
	}
	if s, ok := conn.(syscall.Conn); ok {
		c.socket, _ = s.SyscallConn() // an open connection has one
	}
	if c.tls != nil {
		c.tls.RootCAs = c.Roots
		secure := tls.Client(conn, c.tls)
		if err := secure.HandshakeContext(ctx); err != nil {
			_ = conn.Close() // the handshake says more
			return err
		}
		conn = secure
	}
	c.conn, c.reader = conn, bufio.NewReaderSize(conn, 8<<10)
	return nil
}

// exchange sends a request and reads its answer. A connection that cannot be used for another one is closed.
func (c *Client) exchange(q Request, deadline time.Time) (a Response, err error) {
	keep := false
	defer func() {
		if keep {
			c.used = time.Now()
		} else {
			c.Close()
		}
	}()
	if err := c.conn.SetDeadline(deadline); err != nil {
		return a, err
	}
	c.write(q)
	if _, err := c.conn.Write(c.out); err != nil {
		return a, err
	}
	response, err := http.ReadResponse(c.reader, nil)       //nolint:bodyclose // closing would drain a body that may be too large
	for err == nil && response.StatusCode < http.StatusOK { // the answer is still to come
		response, err = http.ReadResponse(c.reader, nil) //nolint:bodyclose // a 1xx response has no body
	}
	if err != nil {
		return a, err
	}
	a, err = c.read(response)
	keep = err == nil && !response.Close
	return a, err
}

// read reads an answer to its end.
func (c *Client) read(response *http.Response) (a Response, err error) {
	c.body.Reset()
	n, err := c.body.ReadFrom(io.LimitReader(response.Body, maxResponse+1))
	switch {
	case err != nil:
		return a, err
	case n > maxResponse:
		return a, fmt.Errorf("response is longer than %d bytes", maxResponse)
	}
	return Response{response.StatusCode, response.Header, c.body.Bytes()}, nil
}

// write makes the text of a request.
func (c *Client) write(q Request) {
	b := append(append(append(append(c.out[:0], q.Method...), ' '), c.path...), q.Path...)
	b = append(append(b, " HTTP/1.1\r\nHost: "...), c.host...)
	for _, f := range q.Header {
		b = append(append(append(append(b, "\r\n"...), f.Name...), ": "...), f.Value...)
	}
	if q.Body != "" || q.Method != http.MethodGet {
		b = strconv.AppendInt(append(b, "\r\nContent-Length: "...), int64(len(q.Body)), 10)
	}
	c.out = append(append(b, "\r\n\r\n"...), q.Body...)
}
