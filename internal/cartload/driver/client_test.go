package driver

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

func testClient(t testing.TB, base string) *Client {
	t.Helper()
	u, err := url.Parse(base)
	if err != nil {
		t.Fatal(err)
	}
	c := NewClient(u, 10*time.Second)
	t.Cleanup(c.Close)
	return c
}

// echo starts a server that echoes each request and counts connections. The last path element selects how it responds.
func echo(t testing.TB, tls bool) (server *httptest.Server, connections *atomic.Int64) {
	connections = new(atomic.Int64)
	server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		w.Header().Set("Echo", q.Method+" "+q.URL.Path+" "+q.Header.Get("Cart-Token"))
		switch {
		case strings.HasSuffix(q.URL.Path, "/chunked"):
			for range 100 {
				w.Write(body)
				w.(http.Flusher).Flush()
			}
		case strings.HasSuffix(q.URL.Path, "/hints"):
			w.WriteHeader(http.StatusEarlyHints)
			w.Write(body)
		case strings.HasSuffix(q.URL.Path, "/close"):
			w.Header().Set("Connection", "close")
			w.Write(body)
		case strings.HasSuffix(q.URL.Path, "/nothing"):
			w.WriteHeader(http.StatusNoContent)
		case strings.HasSuffix(q.URL.Path, "/endless"):
			for q.Context().Err() == nil {
				w.Write(make([]byte, 1<<20))
			}
		case strings.HasSuffix(q.URL.Path, "/half"):
			w.Header().Set("Content-Length", "100")
			w.Write(body)
		default:
			w.Write(body)
		}
	}))
	server.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		if s == http.StateNew {
			connections.Add(1)
		}
	}
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // hide the handshake errors from clients that reject the certificate
	if tls {
		server.StartTLS()
	} else {
		server.Start()
	}
	t.Cleanup(server.Close)
	return server, connections
}

func TestClient(t *testing.T) {
	for _, secure := range []bool{false, true} {
		server, connections := echo(t, secure)
		c := testClient(t, server.URL+"/base")
		if secure {
			c.Roots = x509.NewCertPool()
			c.Roots.AddCert(server.Certificate())
		}
		for _, test := range []struct {
			path, want  string
			status      int
			connections int64
		}{
			{"/", "body", 200, 1},
			{"/chunked", strings.Repeat("body", 100), 200, 1},
			{"/hints", "body", 200, 1},
			{"/nothing", "", 204, 1},
			{"/close", "body", 200, 1},
			{"/after", "body", 200, 2},
		} {
			a, err := c.Do(Request{Method: "POST", Path: test.path, Header: []Field{{"Cart-Token", "secret"}}, Body: "body"})
			if err != nil || a.Status != test.status || string(a.Body) != test.want || a.Header.Get("Echo") != "POST /base"+test.path+" secret" {
				t.Errorf("%s: %d %v %q, %v", test.path, a.Status, a.Header, a.Body, err)
			}
			if n := connections.Load(); n != test.connections {
				t.Errorf("%s: %d connections", test.path, n)
			}
		}
		for path, want := range map[string]string{"/endless": "longer than", "/half": "unexpected EOF"} {
			if _, err := c.Do(Request{Method: "POST", Path: path, Body: "body"}); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v", path, err)
			}
		}
		// A connection that the server closed between requests must not cause an error.
		for range 3 {
			server.CloseClientConnections()
			for deadline := time.Now().Add(time.Minute); c.socket != nil && !hungUp(c.socket) && time.Now().Before(deadline); {
				runtime.Gosched() // wait for the close to reach the client's socket
			}
			if a, err := c.Do(Request{Method: "GET", Path: "/"}); err != nil || a.Status != 200 {
				t.Errorf("after the server closed the connection: %v", err)
			}
		}
	}
}

func TestClientErrors(t *testing.T) {
	server, _ := echo(t, true)
	var unknown *tls.CertificateVerificationError
	if _, err := testClient(t, server.URL).Do(Request{Method: "GET", Path: "/"}); !errors.As(err, &unknown) {
		t.Errorf("untrusted certificate: got %v, want a verification error", err)
	}
	server.Close()
	if _, err := testClient(t, server.URL).Do(Request{Method: "GET", Path: "/"}); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("closed port: got %v, want ECONNREFUSED", err)
	}
	garbage, _ := net.Listen("tcp", "127.0.0.1:0")
	var accepting sync.WaitGroup
	defer accepting.Wait()
	defer garbage.Close()
	accepting.Go(func() {
		for {
			conn, err := garbage.Accept()
			if err != nil {
				return
			}
			_, _ = io.WriteString(conn, "SSH-2.0-OpenSSH\r\n")
			conn.Close()
		}
	})
	if _, err := testClient(t, "http://"+garbage.Addr().String()).Do(Request{Method: "GET", Path: "/"}); err == nil {
		t.Error("got no error for a response that is not HTTP")
	}
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) { <-q.Context().Done() }))
	defer silent.Close()
	c := testClient(t, silent.URL)
	c.timeout = 20 * time.Millisecond
	if _, err := c.Do(Request{Method: "GET", Path: "/"}); !isTimeout(err) {
		t.Errorf("silent server: got %v, want a timeout", err)
	}
}

// BenchmarkClient compares Client with net/http's client. The times include the server, which is the same for both.
func BenchmarkClient(b *testing.B) {
	answer := []byte(strings.Repeat("x", 1400))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		_, _ = io.Copy(io.Discard, q.Body)
		w.Write(answer)
	}))
	defer server.Close()
	const body = `{"sku":"SKU-0001","quantity":1}`
	b.Run("driver", func(b *testing.B) {
		b.ReportAllocs()
		b.RunParallel(func(pb *testing.PB) {
			c := testClient(b, server.URL)
			for pb.Next() {
				if _, err := c.Do(Request{Method: "POST", Path: "/", Header: []Field{{"Content-Type", "application/json"}}, Body: body}); err != nil {
					b.Error(err)
				}
			}
		})
	})
	b.Run("net/http", func(b *testing.B) {
		b.ReportAllocs()
		transport := &http.Transport{MaxIdleConnsPerHost: 100}
		defer transport.CloseIdleConnections()
		b.RunParallel(func(pb *testing.PB) {
			for pb.Next() {
				q, _ := http.NewRequestWithContext(context.Background(), http.MethodPost, server.URL, strings.NewReader(body))
				q.Header.Set("Content-Type", "application/json")
				a, err := transport.RoundTrip(q)
				if err != nil {
					b.Error(err)
					continue
				}
				_, _ = io.Copy(io.Discard, a.Body)
				a.Body.Close()
			}
		})
	})
}

func isTimeout(err error) bool {
	var network net.Error
	return errors.As(err, &network) && network.Timeout()
}
