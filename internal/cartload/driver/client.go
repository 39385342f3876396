package driver

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	// maxResponse limits a response body, in bytes.
	maxResponse = 8 << 20
	// maxIdle is how long a connection may be idle before the client replaces it, because servers close idle
	// connections.
	maxIdle = 20 * time.Second
)

// Client sends requests to one server over one persistent connection. It is not safe for concurrent use.
type Client struct {
	// Dial opens connections. If it is nil, a net.Dialer is used.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Roots holds the trusted CAs. If it is nil, the system's are used.
	Roots *x509.CertPool
	// HTTP2 selects HTTP/2 instead of HTTP/1.1. Without TLS, it uses prior knowledge.
	HTTP2 bool

	timeout       time.Duration
	address, host string
	path          string // prefix of every request path
	tls           *tls.Config

	conn   net.Conn
	socket syscall.RawConn  // the socket underneath conn; may be nil
	h2     *http.ClientConn // used instead of conn for HTTP/2
	used   time.Time        // time of the connection's last response
	reader *bufio.Reader
	out    []byte
	body   bytes.Buffer
}

// NewClient returns a client for an http or https base URL. timeout limits each request, including the time to connect.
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

// Request is an HTTP request. Its strings are sent without escaping or validation.
type Request struct {
	Method, Path string
	Header       []Field // in addition to Content-Length; a Host replaces the URL's
	Body         string
}

// Field is one HTTP header.
type Field struct{ Name, Value string }

func (f Field) isHost() bool { return strings.EqualFold(f.Name, "Host") }

// host returns the value of the first Host header, or "" if there is none.
func (q Request) host() string {
	for _, f := range q.Header {
		if f.isHost() {
			return f.Value
		}
	}
	return ""
}

// Response is a complete HTTP response.
type Response struct {
	Status int
	Header http.Header
	Body   []byte // valid until the client's next request
}

// Do sends a request exactly once, and returns an error if the connection breaks. If the server has closed the
// connection since the last response, Do reconnects before sending.
func (c *Client) Do(q Request) (Response, error) {
	deadline := time.Now().Add(c.timeout)
	if time.Since(c.used) > maxIdle {
		c.Close()
	}
	if c.socket != nil && hungUp(c.socket) {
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

// Close closes the connection. The next request opens a new one.
func (c *Client) Close() {
	if c.conn != nil {
		_ = c.conn.Close() // no request is in flight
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
		c.socket, _ = s.SyscallConn() // cannot fail on an open connection
	}
	if c.tls != nil {
		c.tls.RootCAs = c.Roots
		secure := tls.Client(conn, c.tls)
		if err := secure.HandshakeContext(ctx); err != nil {
			_ = conn.Close() // the handshake error is more useful
			return err
		}
		conn = secure
	}
	c.conn, c.reader = conn, bufio.NewReaderSize(conn, 8<<10)
	return nil
}

// exchange sends a request and reads its response. It closes the connection unless it can be reused.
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
	for err == nil && response.StatusCode < http.StatusOK { // skip 1xx responses
		response, err = http.ReadResponse(c.reader, nil) //nolint:bodyclose // a 1xx response has no body
	}
	if err != nil {
		return a, err
	}
	a, err = c.read(response)
	keep = err == nil && !response.Close
	return a, err
}

// read reads the whole response body.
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

// write serializes q into c.out.
func (c *Client) write(q Request) {
	b := append(append(append(append(c.out[:0], q.Method...), ' '), c.path...), q.Path...)
	b = append(append(b, " HTTP/1.1\r\nHost: "...), cmp.Or(q.host(), c.host)...)
	for _, f := range q.Header {
		if f.isHost() {
			continue
		}
		b = append(append(append(append(b, "\r\n"...), f.Name...), ": "...), f.Value...)
	}
	if q.Body != "" || q.Method != http.MethodGet {
		b = strconv.AppendInt(append(b, "\r\nContent-Length: "...), int64(len(q.Body)), 10)
	}
	c.out = append(append(b, "\r\n\r\n"...), q.Body...)
}

// ErrNoHTTP2 is returned if the server responds with HTTP/1.1 although HTTP/2 was requested.
var ErrNoHTTP2 = errors.New("the server does not support HTTP/2")

// OnlyHTTP2 returns a protocol set that allows only HTTP/2, with or without TLS.
func OnlyHTTP2() *http.Protocols {
	p := new(http.Protocols)
	p.SetHTTP2(true)
	p.SetUnencryptedHTTP2(true)
	return p
}

// exchangeHTTP2 sends a request and reads its response. It uses an [http.ClientConn] directly, because a Transport
// would retry requests on its own.
func (c *Client) exchangeHTTP2(q Request, deadline time.Time) (Response, error) {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	scheme := "http"
	if c.tls != nil {
		scheme = "https"
	}
	request, err := http.NewRequestWithContext(ctx, q.Method, scheme+"://"+c.host+c.path+q.Path, strings.NewReader(q.Body))
	if err != nil {
		return Response{}, err
	}
	request.Host = cmp.Or(q.host(), request.Host)
	for _, f := range q.Header {
		request.Header.Add(f.Name, f.Value)
	}
	if c.h2 == nil || c.h2.Available() == 0 {
		c.Close()
		t := &http.Transport{
			DialContext:        c.Dial,
			TLSClientConfig:    &tls.Config{RootCAs: c.Roots},
			Protocols:          OnlyHTTP2(),
			DisableCompression: true,
		}
		c.h2, err = t.NewClientConn(ctx, scheme, c.address)
		if err != nil {
			return Response{}, err
		}
	}
	response, err := c.h2.RoundTrip(request)
	if err != nil {
		c.Close()
		return Response{}, err
	}
	defer response.Body.Close()
	if response.ProtoMajor != 2 {
		return Response{}, ErrNoHTTP2
	}
	c.used = time.Now()
	return c.read(response)
}
