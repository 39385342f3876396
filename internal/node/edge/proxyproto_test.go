package edge

import (
	"bufio"
	"crypto/tls"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
)

const (
	v2Signature = "\r\n\r\n\x00\r\nQUIT\n"
	v2Addresses = "\xc0\x00\x02\x07" + "\x0a\x00\x00\x02" + "\x00\x07\x01\xbb" // from 192.0.2.7:7 to 10.0.0.2:443
	request     = "POST /200/0 HTTP/1.1\r\nHost: shop\r\n\r\n"                 // starts like PROXY
)

func v1Header(client string) string { return "PROXY TCP4 " + client + " 10.0.0.2 7 443\r\n" }

// through connects the client at from through the proxy.
func (s *site) through(from string) *client {
	c := s.dial(proxy)
	c.send(v1Header(from))
	synctest.Wait()
	return c
}

// response reads an HTTP/1 response, and returns its status and the client's address as the handler saw it.
func (c *client) response() (status int, address string) {
	c.t.Helper()
	r, err := http.ReadResponse(bufio.NewReader(c), nil)
	check(c.t, err)
	defer r.Body.Close()
	return r.StatusCode, r.Header.Get("Client")
}

func TestProxyProtocol(t *testing.T) {
	for name, test := range map[string]struct{ header, want string }{
		"version 1":               {v1Header("192.0.2.7"), "192.0.2.7:7"},
		"version 1, IPv6":         {"PROXY TCP6 2001:db8::7 2001:db8::1 7 443\r\n", "[2001:db8::7]:7"},
		"version 1, unknown":      {"PROXY UNKNOWN\r\n", proxy + ":1"},
		"version 2":               {v2Signature + "\x21\x11\x00\x0c" + v2Addresses, "192.0.2.7:7"},
		"version 2, with a TLV":   {v2Signature + "\x21\x11\x04\x0f" + v2Addresses + "\x04\x04\x00" + strings.Repeat("\x00", 1024), "192.0.2.7:7"},
		"version 2, health check": {v2Signature + "\x20\x11\x00\x0c" + v2Addresses, proxy + ":1"},
		"no header":               {"", proxy + ":1"},
	} {
		for _, config := range []*tls.Config{nil, selfSigned(t)} {
			withSite(t, Options{ProxyProtocol: true, TLS: config}, func(t *testing.T, s *site) {
				c := s.dial(proxy)
				if config == nil {
					c.send(test.header + request)
				} else {
					c.send(test.header)
					c.Conn = tls.Client(c.Conn, &tls.Config{InsecureSkipVerify: true})
					c.send(request)
				}
				for range 2 {
					if status, got := c.response(); status != http.StatusOK || got != test.want {
						t.Errorf("%s, TLS %t: got %d for client %s, want 200 for %s", name, config != nil, status, got, test.want)
					}
					synctest.Sleep(2 * headerTimeout) // the header's deadline must not outlive it
					c.send(request)
				}
				c.response()
			})
		}
	}
}

func TestProxyProtocolNeedsTrust(t *testing.T) {
	for from, enabled := range map[string]bool{"198.51.100.1": true, proxy: false} {
		withSite(t, Options{ProxyProtocol: enabled}, func(t *testing.T, s *site) {
			c := s.dial(from)
			c.send(v1Header("192.0.2.7") + request)
			if status := c.status(); status != http.StatusBadRequest {
				t.Errorf("from %s: got status %d, want 400", from, status)
			}
		})
	}
}

func TestBadProxyHeaders(t *testing.T) {
	withSite(t, Options{ProxyProtocol: true}, func(t *testing.T, s *site) {
		var clients []*client
		for _, header := range []string{
			v1Header("nonsense") + request, "PROXY " + strings.Repeat("x", 200), v2Signature + "\x21\x11\xff\xff", // invalid or too long
			"", "PRO", v2Signature + "\x21\x11\x00\x0c\xc0", // unfinished
		} {
			c := s.dial(proxy)
			go func() { _, _ = io.WriteString(c, header) }() // may fail, because the server hangs up
			clients = append(clients, c)
		}
		s.through("192.0.2.7").get("/200/0").status() // the others do not delay it
		wantOpen(t, "xxxooo", clients...)
		synctest.Sleep(headerTimeout)
		wantOpen(t, "xxxxxx", clients...)
	})
}

// Clients behind a TCP balancer do not inherit its exemption from the limits.
func TestLimitsApplyBehindProxyProtocol(t *testing.T) {
	withSite(t, Options{ProxyProtocol: true, Connections: 4}, func(t *testing.T, s *site) {
		healthCheck := s.dial(proxy).get("/200/0")
		healthCheck.status()
		alone, first, second := s.through("198.51.100.1"), s.through("192.0.2.1"), s.through("192.0.2.2")
		s.through("203.0.113.1").get("/200/0").status()
		wantOpen(t, "ooxo", healthCheck, alone, first, second)

		alone.get("/200/1")
		synctest.Sleep(smallTimeout + untilStalled)
		wantOpen(t, "oxo", healthCheck, alone, second)
	})
	withSite(t, Options{ProxyProtocol: true, Connections: 1}, func(t *testing.T, s *site) {
		silent := s.dial(proxy)
		wantOpen(t, "xo", silent, s.through("192.0.2.1"))
	})
}
