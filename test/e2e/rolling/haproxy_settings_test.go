//go:build e2e

package rolling

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

// behindHAProxy puts the shipped configuration in front of a stand-in for a node, and returns the balancer's URL.
func behindHAProxy(t *testing.T, node http.HandlerFunc) string {
	testutil.Tool(t, "haproxy")
	server := httptest.NewServer(node)
	t.Cleanup(server.Close)
	return harness.StartHAProxy(t, []string{server.Listener.Addr().String()})
}

func get(t *testing.T, url string, header http.Header) *http.Response {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), "GET", url, nil)
	harness.NoError(t, err)
	request.Header = header
	response, err := http.DefaultClient.Do(request)
	harness.NoError(t, err)
	if response.StatusCode != http.StatusOK {
		t.Fatalf("got status %d, want 200", response.StatusCode)
	}
	return response
}

func TestHAProxyKeepsSlowNodes(t *testing.T) {
	t.Parallel()
	var overloaded atomic.Bool
	var slowChecks atomic.Int64
	url := behindHAProxy(t, func(http.ResponseWriter, *http.Request) {
		if overloaded.Load() {
			slowChecks.Add(1)
			<-time.After(600 * time.Millisecond) // the fault: longer than the interval of the checks
		}
	})
	overloaded.Store(true)
	harness.Await(t, "enough checks have ended to take the node out", func() bool { return slowChecks.Load() > 3 })
	get(t, url+"/v1/me/cart", nil).Body.Close()
}

func TestHAProxyPassesLargeHeaders(t *testing.T) {
	t.Parallel()
	url := behindHAProxy(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cart-Context", r.Header.Get("Cart-Context"))
	})
	context := strings.Repeat("c", 24<<10)
	response := get(t, url+"/v1/me/cart", http.Header{"Cart-Context": {context}, "Cookie": {"a=" + strings.Repeat("x", 7<<10)}})
	defer response.Body.Close()
	if got := response.Header.Get("Cart-Context"); got != context {
		t.Errorf("got a context of %d bytes, want %d", len(got), len(context))
	}
}

func TestHAProxyEndsTheStreamOfAClosedTab(t *testing.T) {
	t.Parallel()
	ended := make(chan struct{})
	url := behindHAProxy(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/readyz" {
			return
		}
		w.Header().Set("Content-Type", "text/event-stream")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
		close(ended)
	})
	get(t, url+"/v1/me/cart/events", nil).Body.Close()
	select {
	case <-ended:
	case <-time.After(15 * time.Second): // well before HAProxy's timeouts would end it
		t.Error("the node's stream is still open")
	}
}
