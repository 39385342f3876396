package httppool

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const (
	responseTime = 3 * time.Second
	idleTimeout  = 90 * time.Second
)

// server is a slow HTTP server on an in-memory network, and its own listener.
type server struct {
	conns                    chan net.Conn
	requests, accepted, open atomic.Int64
}

func startServer(t *testing.T, protocols *http.Protocols) *server {
	s := &server{conns: make(chan net.Conn)}
	h := &http.Server{Handler: s, Protocols: protocols, ConnState: s.count}
	go h.Serve(s) //nolint:errcheck // it ends with ErrServerClosed
	t.Cleanup(func() { _ = h.Close() })
	return s
}

func (*server) Addr() net.Addr { return new(net.TCPAddr) }

func (s *server) Close() error {
	close(s.conns)
	return nil
}

func (s *server) Accept() (net.Conn, error) {
	if c, ok := <-s.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (s *server) count(_ net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		s.accepted.Add(1)
		s.open.Add(1)
	case http.StateClosed:
		s.open.Add(-1)
	}
}

func (s *server) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	s.requests.Add(1)
	time.Sleep(responseTime)
	_, _ = io.WriteString(w, "done")
}

// hostName points to the server that gets new connections.
type hostName struct{ atomic.Pointer[server] }

func (n *hostName) dial(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	n.Load().conns <- far
	return near, nil
}

// keepBusy starts a request every second for d. The requests overlap, so an HTTP/2 connection is never idle.
func keepBusy(t *testing.T, client *http.Client, d time.Duration, inFlight *sync.WaitGroup) {
	for range d / time.Second {
		inFlight.Go(func() {
			response, err := client.Post("http://shop.example", "", nil) // net/http does not retry a POST
			if err != nil {
				t.Error(err)
				return
			}
			defer response.Body.Close()
			if body, err := io.ReadAll(response.Body); string(body) != "done" {
				t.Errorf("got the body %q: %v", body, err)
			}
		})
		synctest.Sleep(time.Second)
	}
}

func TestRequestsFollowAName(t *testing.T) {
	var http1, http2 http.Protocols
	http1.SetHTTP1(true)
	http2.SetUnencryptedHTTP2(true)
	for name, protocols := range map[string]*http.Protocols{"HTTP1": &http1, "HTTP2": &http2} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testRequestsFollowAName(t, protocols) })
		})
	}
}

func testRequestsFollowAName(t *testing.T, protocols *http.Protocols) {
	oldServer, newServer := startServer(t, protocols), startServer(t, protocols)
	var named hostName
	client := &http.Client{Transport: New(func() *http.Transport {
		return &http.Transport{DialContext: named.dial, Protocols: protocols, MaxIdleConnsPerHost: 10, IdleConnTimeout: idleTimeout}
	})}
	var inFlight sync.WaitGroup

	named.Store(oldServer)
	keepBusy(t, client, 10*time.Second, &inFlight)
	if n := oldServer.accepted.Load(); n > 4 {
		t.Errorf("got %d connections for at most 4 concurrent requests", n)
	}

	named.Store(newServer)
	keepBusy(t, client, MaxAge, &inFlight)
	before := oldServer.requests.Load()
	keepBusy(t, client, idleTimeout, &inFlight)
	if n := oldServer.requests.Load() - before; n > 0 {
		t.Errorf("the old server got %d more requests", n)
	}
	if n := oldServer.open.Load(); n > 0 {
		t.Errorf("%d connections to the old server are still open", n)
	}

	inFlight.Wait()
	synctest.Wait()
	client.CloseIdleConnections()
	synctest.Wait()
	if n := newServer.open.Load(); n > 0 {
		t.Errorf("%d connections are open after CloseIdleConnections", n)
	}
}
