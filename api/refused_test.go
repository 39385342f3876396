package api

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
)

func TestRefusedNodeServesNoCarts(t *testing.T) {
	const origin = "https://shop.example"
	m := openFullShop(t)
	c := m.guestScene()
	var refused atomic.Bool
	refused.Store(true)
	s := m.with(func(o *Options) {
		o.Refused = refused.Load
		o.Guard.Origins = []string{origin}
	})
	for route := range routes() {
		if !strings.Contains(route, "/v1/") {
			continue
		}
		a := s.send(c.request(route, append(m.credentialsFor(route, c), "Origin", origin)...))
		a.wantProblem(http.StatusServiceUnavailable, "cart-unavailable", "")
		if a.header.Get("Retry-After") == "" || a.header.Get("Access-Control-Allow-Origin") != origin {
			t.Errorf("%s: a browser cannot retry with the headers %v", route, a.header)
		}
	}
	s.do("GET", "/readyz", "").want(http.StatusOK) // only Options.Ready decides this
	s.do("GET", "/openapi.yaml", "").want(http.StatusOK)

	refused.Store(false)
	s.send(c.request("GET "+cartRoute, c.credentials...)).want(http.StatusOK)
}

func TestRefusalCheckDoesNotAllocate(t *testing.T) {
	var refused atomic.Bool
	handler := new(Server).rejectWhileRefused(refused.Load)(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	if allocations := testing.AllocsPerRun(10, func() { handler.ServeHTTP(nil, nil) }); allocations > 0 {
		t.Errorf("got %v allocations", allocations)
	}
}
