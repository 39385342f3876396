package edge

import (
	"bufio"
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const (
	headerTimeout = 5 * time.Second
	writeTimeout  = 30 * time.Second
	headerBytes   = 32 << 10
	untilStalled  = 3 * sweepEvery // after this long, every wait counts as stalled
	proxy         = "10.0.0.1"
)

// pipes is a listener for unbuffered in-memory connections.
type pipes struct {
	conns chan net.Conn
	once  sync.Once
}

func (p *pipes) Addr() net.Addr { return &net.TCPAddr{} }

func (p *pipes) Close() error {
	p.once.Do(func() { close(p.conns) })
	return nil
}

func (p *pipes) Accept() (net.Conn, error) {
	if c, ok := <-p.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

// serverEnd is the server's end of a pipe. It has a fake client address and records whether it was closed.
type serverEnd struct {
	net.Conn
	from   netip.Addr
	closed atomic.Bool
}

func (e *serverEnd) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(e.from, 1))
}

func (e *serverEnd) Close() error {
	e.closed.Store(true)
	return e.Conn.Close()
}

// site is a test server behind a Listener. For /STATUS/BYTES, it responds with that status and body size. For /stream,
// it sends one event and keeps the response open.
type site struct {
	*Listener
	t *testing.T
}

func respondAsRequested(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Client", r.RemoteAddr)
	var status, size int
	if _, err := fmt.Sscanf(r.URL.Path, "/%d/%d", &status, &size); err == nil {
		w.WriteHeader(status)
		w.Write(make([]byte, size))
		return
	}
	w.Write([]byte("event"))
	if http.NewResponseController(w).Flush() == nil {
		<-r.Context().Done()
	}
}

// withSite runs test in a synctest bubble. It then checks that the listener holds no resources once the clients have
// disconnected.
func withSite(t *testing.T, o Options, test func(*testing.T, *site)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		for _, bound := range []*int{&o.Connections, &o.Unread, &o.UnreadPerNetwork} {
			if *bound == 0 {
				*bound = 1 << 30
			}
		}
		o.Proxies = []netip.Prefix{netip.MustParsePrefix(proxy + "/32")}
		server := &http.Server{
			Handler: http.HandlerFunc(respondAsRequested), MaxHeaderBytes: headerBytes, ReadHeaderTimeout: headerTimeout, WriteTimeout: writeTimeout,
		}
		l := Guard(server, &pipes{conns: make(chan net.Conn)}, o)
		go func() { _ = server.Serve(l) }() // synctest waits for this goroutine
		t.Cleanup(func() {
			synctest.Sleep(time.Minute)
			server.Close()
			if s := l.Stats(); s.Connections != 0 || s.Unread != 0 || len(l.networks) != 0 || len(l.waits) != 0 || l.sweeping {
				t.Errorf("resources remain after the test: %+v, %d networks, %d waits, sweeping: %t", s, len(l.networks), len(l.waits), l.sweeping)
			}
		})
		test(t, &site{l, t})
	})
}

func selfSigned(t *testing.T) *tls.Config {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.Public(), key)
	check(t, err)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// client is a connection that reads a response only when the test says so.
type client struct {
	net.Conn
	t      *testing.T
	server *serverEnd
	framer *http2.Framer // nil for HTTP/1
	opened uint32        // number of streams opened
}

func (s *site) dial(from string) *client {
	near, far := net.Pipe()
	c := &client{Conn: near, t: s.t, server: &serverEnd{Conn: far, from: netip.MustParseAddr(from)}}
	s.t.Cleanup(func() { _ = near.Close() })
	s.Listener.Listener.(*pipes).conns <- c.server
	synctest.Wait()
	return c
}

// connect opens a client connection. If the site uses TLS, the client speaks HTTP/2 with a flow control window of zero,
// so that responses block. Otherwise it speaks HTTP/1.
func (s *site) connect(from string) *client {
	c := s.dial(from)
	if s.options.TLS == nil {
		return c
	}
	secure := tls.Client(c.Conn, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
	c.Conn, c.framer = secure, http2.NewFramer(secure, nil)
	c.send(http2.ClientPreface)
	go func() { _, _ = io.Copy(io.Discard, secure) }() // runs until the connection is closed
	check(s.t, c.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize}))
	return c
}

func (c *client) send(text string) {
	c.t.Helper()
	_, err := io.WriteString(c, text)
	check(c.t, err)
}

// get sends a GET request for path. With HTTP/2, fields adds headers as alternating names and values.
func (c *client) get(path string, fields ...string) *client {
	c.t.Helper()
	defer synctest.Wait()
	if c.framer == nil {
		c.send("GET " + path + " HTTP/1.1\r\nHost: shop\r\n\r\n")
		return c
	}
	var block bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	fields = append([]string{":method", "GET", ":scheme", "https", ":authority", "shop", ":path", path}, fields...)
	for i := 0; i < len(fields); i += 2 {
		check(c.t, encoder.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]}))
	}
	c.opened++
	check(c.t, c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 2*c.opened - 1, BlockFragment: block.Bytes(), EndStream: true, EndHeaders: true}))
	return c
}

// status reads the available part of a small HTTP/1 response and returns its status code.
func (c *client) status() (status int) {
	c.t.Helper()
	_, err := fmt.Fscanf(bufio.NewReader(c), "HTTP/1.1 %d", &status)
	check(c.t, err)
	synctest.Wait()
	return status
}

// wantOpen checks the state of the clients' connections. The pattern want has one character per client: o if it is
// open, and x if the server has closed it.
func wantOpen(t *testing.T, want string, clients ...*client) {
	t.Helper()
	got := bytes.Repeat([]byte{'o'}, len(clients))
	for i, c := range clients {
		if c.server.closed.Load() {
			got[i] = 'x'
		}
	}
	if string(got) != want {
		t.Errorf("got connections %s, want %s", got, want)
	}
}
