package edge

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func overBothProtocols(t *testing.T, o Options, test func(*testing.T, *site)) {
	t.Run("HTTP1", func(t *testing.T) { withSite(t, o, test) })
	o.TLS = selfSigned(t)
	t.Run("HTTP2", func(t *testing.T) { withSite(t, o, test) })
}

func TestUnreadResponsesTimeOut(t *testing.T) {
	overBothProtocols(t, Options{}, func(t *testing.T, s *site) {
		clients := []*client{s.connect(proxy).get("/404/100")}
		for _, path := range []string{"/429/100", "/200/100", "/200/100000", "/stream"} {
			clients = append(clients, s.connect("192.0.2.1").get(path))
		}
		synctest.Sleep(smallTimeout - sweepEvery)
		wantOpen(t, "ooooo", clients...)
		if n := s.Stats().Unread; n < 100_000+5*requestCost {
			t.Errorf("got %d unread bytes, want at least the large response and five requests", n)
		}
		synctest.Sleep(untilStalled)
		wantOpen(t, "oxxoo", clients...)
		synctest.Sleep(writeTimeout)
		if stats := s.Stats(); stats.Unread != 0 || stats.TimedOut != 2 {
			t.Errorf("%+v", stats)
		}
	})
}

func TestSmallResponseBehindDownload(t *testing.T) {
	withSite(t, Options{TLS: selfSigned(t)}, func(t *testing.T, s *site) {
		c := s.connect("192.0.2.1").get("/200/50000").get("/200/100")
		synctest.Sleep(20 * time.Second)
		check(t, c.framer.WriteWindowUpdate(1, 50_000))
		synctest.Sleep(time.Second) // the small response's timeout only starts now
		check(t, c.framer.WriteWindowUpdate(3, 100))
		synctest.Sleep(time.Minute)
		wantOpen(t, "o", c)
	})
}

func TestBudgets(t *testing.T) {
	const large, notFound = " /200/400000", " /404/400000"
	for name, test := range map[string]struct {
		requests []string
		want     string
	}{
		"network budget: slowest first":         {[]string{"198.51.100.1" + notFound, "192.0.2.1" + large, "192.0.2.2" + large, "192.0.2.3" + large}, "oxoo"},
		"network budget: errors first":          {[]string{"192.0.2.1" + large, "192.0.2.1" + notFound, "192.0.2.1" + large}, "oxo"},
		"one response above the network budget": {[]string{"192.0.2.1 /200/1200000"}, "o"},
		"total budget: slowest first":           {slices.Repeat([]string{proxy + large}, 4), "xooo"},
		"total budget: errors first":            {[]string{proxy + large, "192.0.2.1" + large, "198.51.100.1" + notFound, "203.0.113.1" + large}, "ooxo"},
	} {
		t.Run(name, func(t *testing.T) {
			overBothProtocols(t, Options{Unread: 1_500_000, UnreadPerNetwork: 1_000_000}, func(t *testing.T, s *site) {
				var clients []*client
				for _, request := range test.requests {
					from, path, _ := strings.Cut(request, " ")
					clients = append(clients, s.connect(from).get(path))
					synctest.Sleep(untilStalled)
				}
				wantOpen(t, test.want, clients...)
				if stats := s.Stats(); stats.Unread > s.options.Unread || stats.OverBudget != strings.Count(test.want, "x") {
					t.Errorf("%+v", stats)
				}
			})
		})
	}
}

// TestHeadersCount checks that headers count against the budget at their decoded size. HPACK compresses a repeated
// field to one byte on the wire.
func TestHeadersCount(t *testing.T) {
	withSite(t, Options{TLS: selfSigned(t)}, func(t *testing.T, s *site) {
		s.connect("192.0.2.1").get("/404/100", slices.Repeat([]string{"cookie", strings.Repeat("x", 1000)}, 30)...)
		synctest.Sleep(untilStalled)
		if n := s.Stats().Unread; n < requestCost+30_000 {
			t.Errorf("got %d unread bytes, want at least the request and its headers", n)
		}
	})
}

func TestNoAllocations(t *testing.T) {
	body := []byte("cart")
	server := &http.Server{MaxHeaderBytes: headerBytes, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(body) })}
	c := Guard(server, nil, Options{Unread: 1 << 30, UnreadPerNetwork: 1 << 30}).registerLocked(new(serverEnd))
	w, r := new(httptest.ResponseRecorder), httptest.NewRequestWithContext(context.WithValue(t.Context(), connKey{}, c), "GET", "/", nil)
	server.ReadHeaderTimeout = time.Hour
	for _, r.ProtoMajor = range []int{1, 2} {
		n := testing.AllocsPerRun(100, func() {
			if r.ProtoMajor == 2 {
				c.requestBegins()
			}
			server.ConnState(c, http.StateActive)
			server.Handler.ServeHTTP(w, r)
			server.ConnState(c, http.StateIdle)
		})
		if n > 0 {
			t.Errorf("HTTP/%d: got %v allocations per request, want 0", r.ProtoMajor, n)
		}
	}
}
