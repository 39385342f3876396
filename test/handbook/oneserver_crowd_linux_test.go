package handbook

import (
	"bufio"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"cartd/internal/testutil/handbook"
	"cartd/test/internal/harness"
)

// crowdWith returns a scenario that checks a proxy's connections under a crowd.
func crowdWith(serveHTTPS func(*machine)) func(*testing.T, *handbook.Operator) {
	return func(t *testing.T, o *handbook.Operator) {
		m := newServer(t, o)
		serveHTTPS(m)
		s := newStorefront(m)
		s.wantOpenStreams(2000)
		m.stop("cartd")
		s.wantReusedConnections()
	}
}

// wantOpenStreams opens each stream on a connection of its own, as browsers do. All must then receive a change.
func (s *storefront) wantOpenStreams(count int) {
	const streamsPerCart = 10
	type followedCart struct {
		owner   *caller
		path    string
		streams []*bufio.Scanner
	}
	carts := make([]followedCart, count/streamsPerCart)
	for i := range carts {
		c := &carts[i]
		c.owner, c.path = s.guest("MUG")
		for k := range streamsPerCart {
			browser := s.authority.client(s.t, net.IPv4(127, 2, byte(i), byte(k+1)))
			browser.Timeout = 0
			stream, err := browser.Do(c.owner.request("GET", c.path+"/events", ""))
			if err != nil {
				s.t.Fatalf("only %d streams opened: %v", i*streamsPerCart+k, err)
			}
			defer stream.Body.Close()
			if stream.StatusCode != http.StatusOK {
				s.t.Fatalf("only %d streams opened: %s", i*streamsPerCart+k, stream.Status)
			}
			c.streams = append(c.streams, bufio.NewScanner(stream.Body))
		}
	}
	for _, c := range carts {
		c.owner.expect(http.StatusOK, "POST", c.path+"/line-items", `{"sku":"MUG"}`)
		for _, lines := range c.streams {
			for !strings.Contains(lines.Text(), `"total_quantity":2,`) {
				if !lines.Scan() {
					s.t.Fatalf("a stream ended before the change: %v", lines.Err())
				}
			}
		}
	}
}

// wantReusedConnections sends waves of simultaneous requests to a server in the node's place, which counts connections.
func (s *storefront) wantReusedConnections() {
	const waves, width = 10, 32
	var opened, arrived atomic.Int64
	var complete [waves]chan struct{}
	for i := range complete {
		complete[i] = make(chan struct{})
	}
	// Responses wait for the whole wave, so that each request needs its own connection.
	holdWave := func(_ http.ResponseWriter, r *http.Request) {
		number := arrived.Add(1)
		wave := complete[(number-1)/width]
		if number%width == 0 {
			close(wave)
		}
		select {
		case <-wave:
		case <-r.Context().Done():
		}
	}
	countNew := func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			opened.Add(1)
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:8080")
	harness.NoError(s.t, err)
	node := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(holdWave), ConnState: countNew}}
	node.Start()
	defer node.Close()

	c := s.newCaller()
	for range waves {
		var requests sync.WaitGroup
		for range width {
			requests.Go(func() { c.expect(http.StatusOK, "GET", "/readyz", "") })
		}
		requests.Wait()
	}
	if got := opened.Load(); got > 3*width {
		s.t.Errorf("%d requests opened %d connections to the node, want at most %d", waves*width, got, 3*width)
	}
}
