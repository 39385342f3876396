package edge

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestNewConnectionDisplacesSpareOne(t *testing.T) {
	for name, test := range map[string]struct{ from, want string }{
		"the oldest of the largest /24":         {"198.51.100.1 192.0.2.1 ::ffff:192.0.2.2", "oxo"},
		"the oldest of the largest /56":         {"2001:db8:0:100::1 2001:db8:0:1::1 2001:db8:0:ff::1", "oxo"},
		"the oldest among equals":               {"192.0.2.1 198.51.100.1 2001:db8::1", "xoo"},
		"a proxy's neighbor, but not the proxy": {proxy + " " + proxy + " 10.0.0.2", "oox"},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, Options{Connections: 3}, func(t *testing.T, s *site) {
				var clients []*client
				for from := range strings.FieldsSeq(test.from) {
					c := s.dial(from)
					c.get("/200/1").status()
					clients = append(clients, c)
				}
				if status := s.dial("203.0.113.1").get("/200/1").status(); status != http.StatusOK || s.Stats() != (Stats{Connections: 3, Displaced: 1}) {
					t.Errorf("got status %d and %+v, want 200 and one displaced connection", status, s.Stats())
				}
				wantOpen(t, test.want, clients...)
			})
		})
	}
}

func TestArrivalsAreReported(t *testing.T) {
	for name, test := range map[string]struct {
		from                string
		used, wantOverLimit bool
	}{
		"displaces an idle connection":   {from: "192.0.2.1", used: true},
		"displaces a new connection":     {from: "192.0.2.1", wantOverLimit: true},
		"waits for a proxy's connection": {from: proxy, used: true, wantOverLimit: true},
	} {
		t.Run(name, func(t *testing.T) {
			arrivals := make(chan bool, 2)
			options := Options{Connections: 1, OnArrival: func(overLimit bool) { arrivals <- overLimit }}

			withSite(t, options, func(t *testing.T, s *site) {
				first := s.dial(test.from)
				if test.used {
					first.get("/200/1").status()
				}
				synctest.Sleep(0)

				s.dial(test.from)
				synctest.Sleep(0)
				first.Close()

				if got, want := [2]bool{<-arrivals, <-arrivals}, [2]bool{false, test.wantOverLimit}; got != want {
					t.Errorf("the connections were over the limit: %v, want %v", got, want)
				}
			})
		})
	}
}

func TestConnectionsInUseStay(t *testing.T) {
	withSite(t, Options{Connections: 2}, func(t *testing.T, s *site) {
		stream, nonReader := s.dial("192.0.2.1").get("/stream"), s.dial("192.0.2.1").get("/200/100000")
		stream.status()
		second := s.dial("198.51.100.1").get("/stream")
		second.status()
		wantOpen(t, "oxo", stream, nonReader, second)

		third := s.dial("203.0.113.1")
		synctest.Sleep(10 * time.Second)
		wantOpen(t, "ooo", stream, second, third)
		if n := s.Stats().Connections; n != 2 {
			t.Errorf("got %d connections, want 2", n)
		}
		stream.Close()
		third.get("/stream").status()

		fourth := s.dial("203.0.113.1")
		s.Close()
		synctest.Sleep(0)
		wantOpen(t, "oox", second, third, fourth)
	})
}

func TestIdleHTTP2IsDisplaced(t *testing.T) {
	withSite(t, Options{Connections: 2, TLS: selfSigned(t)}, func(t *testing.T, s *site) {
		stream, idle := s.connect("192.0.2.1").get("/stream"), s.connect("192.0.2.1").get("/204/0")
		check(t, stream.framer.WriteWindowUpdate(1, 100))
		synctest.Sleep(untilStalled)
		wantOpen(t, "oxo", stream, idle, s.connect("198.51.100.1"))
	})
}

// TestHTTPS checks that the memory budgets do not affect a client that reads its responses, and that its idle
// connection stays open.
func TestHTTPS(t *testing.T) {
	for _, version := range []int{1, 2} {
		withSite(t, Options{Unread: 1, UnreadPerNetwork: 1, TLS: selfSigned(t)}, func(t *testing.T, s *site) {
			c := s.dial("192.0.2.1")
			browser := http.Client{Transport: &http.Transport{
				DialContext:     func(context.Context, string, string) (net.Conn, error) { return c, nil },
				TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: version == 2,
			}}
			for path, size := range map[string]int64{"/200/1000000": 1_000_000, "/404/10": 10, "/304/0": 0} {
				response, err := browser.Get("https://shop" + path)
				check(t, err)
				n, err := io.Copy(io.Discard, response.Body)
				response.Body.Close()
				if err != nil || n != size || response.ProtoMajor != version {
					t.Errorf("%s: %s, %d bytes, %v", path, response.Proto, n, err)
				}
				synctest.Sleep(time.Minute)
			}
			wantOpen(t, "o", c)
		})
	}
}

func TestWithoutHandshake(t *testing.T) {
	withSite(t, Options{TLS: selfSigned(t)}, func(t *testing.T, s *site) {
		silent, plain := s.dial("192.0.2.1"), s.dial("192.0.2.1").get("/")
		if got, _ := io.ReadAll(plain); !strings.HasPrefix(string(got), "HTTP/1.0 400") {
			t.Errorf("plain HTTP request: got %q, want status 400", got)
		}
		synctest.Sleep(headerTimeout)
		wantOpen(t, "xx", silent, plain)
	})
}

func TestHeaderSize(t *testing.T) {
	withSite(t, Options{}, func(t *testing.T, s *site) {
		const start, end = "GET /200/1 HTTP/1.1\r\nHost: shop\r\nX: ", "\r\n\r\n"
		for size, want := range map[int]int{headerBytes: 200, headerBytes + 1: 431} {
			c := s.dial("192.0.2.1")
			c.send(start + strings.Repeat("x", size-len(start+end)) + end)
			if got := c.status(); got != want {
				t.Errorf("%d bytes: got %d, want %d", size, got, want)
			}
		}
	})
}
