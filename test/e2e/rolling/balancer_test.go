//go:build e2e

package rolling

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/test/internal/harness"
)

// TestBehindBalancer checks that clients behind a load balancer recover from an outage of the nodes or of the balancer.
func TestBehindBalancer(t *testing.T) {
	harness.NeedNginx(t)
	harness.Build(t)
	t.Parallel()
	r := newRolling(t)
	b := harness.StartBalancer(t, r.apis)
	t.Run("cartload", func(t *testing.T) { loadBehind(t, b, r.apis) })
	t.Run("session", func(t *testing.T) { sessionBehind(t, b, r) })
}

// loadBehind runs cartload while the balancer serves a maintenance page. cartload must retry, and not count the page as
// a wrong response from a node.
func loadBehind(t *testing.T, b *harness.Balancer, nodes []string) {
	_, cartload := harness.Build(t)
	for _, test := range []struct {
		args     []string
		retryKey string // the key under which cartload counts the retries
	}{
		{[]string{"replay", harness.InventedDay(t)}, `"503": `},
		{[]string{"verify", "--duration", "5s", "--clients", "4", "--rest", "10ms"}, `"no node": `},
	} {
		file := filepath.Join(t.TempDir(), "result.json")
		cmd := exec.CommandContext(t.Context(), cartload, append(test.args, "--target", "http://"+b.Address, "--json", file)...)
		var out bytes.Buffer
		cmd.Stdout, cmd.Stderr = &out, &out
		sent := b.Requests()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		harness.Await(t, "cartload has started sending", func() bool { return b.Requests() > sent+100 })
		b.Serve(b.Maintenance())
		sent = b.Requests()
		harness.Await(t, "cartload has hit the maintenance page", func() bool { return b.Requests() > sent+20 })
		b.Serve(b.Nodes(nodes))
		if err := cmd.Wait(); err != nil {
			t.Errorf("%v: %v\n%s", test.args, err, &out)
		}
		result, err := os.ReadFile(file)
		if err != nil || !strings.Contains(string(result), test.retryKey) {
			t.Errorf("%v: %v, no retries for %s in %s", test.args, err, test.retryKey, result)
		}
	}
}

// countingClient is an HTTP client that counts the outcomes of its requests.
type countingClient struct {
	http *http.Client
	mu   sync.Mutex
	seen map[string]int // by status
}

const noResponse = "no response"

func (m *countingClient) Do(r *http.Request) (*http.Response, error) {
	response, err := m.http.Do(r)
	what := noResponse
	if err == nil {
		what = response.Status
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.seen[what]++
	return response, err
}

func (m *countingClient) count(what string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.seen[what]
}

// sessionBehind adds to a cart through a Go client session during several kinds of outage. Each add must count once.
func sessionBehind(t *testing.T, b *harness.Balancer, r *rolling) {
	transport := new(http.Transport)
	defer transport.CloseIdleConnections()
	on := &countingClient{http: &http.Client{Transport: transport}, seen: make(map[string]int)}
	carts, err := client.NewClientWithResponses("http://"+b.Address, client.WithHTTPClient(&client.Session{HTTP: on}))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	created, err := carts.CreateCartWithResponse(ctx, client.CartCreate{Currency: "EUR"},
		client.Header("Cart-Durability", "database")) // because all nodes will be killed at once
	if err != nil {
		t.Fatal(err)
	}
	resume := func() { b.Serve(b.Nodes(r.apis)) }
	for i, test := range []struct {
		name, meets string
		away, back  func()
	}{
		{"all nodes are gone", "502 Bad Gateway", func() {
			for _, n := range r.nodes {
				n.Kill()
			}
		}, func() {
			for i := range r.nodes {
				r.nodes[i] = r.launch(i)
			}
		}},
		{"maintenance", "503 Service Temporarily Unavailable", func() { b.Serve(b.Maintenance()) }, resume},
		{"the balancer is gone", noResponse, b.Stop, resume},
	} {
		test.away()
		before := on.count(test.meets)
		added := make(chan error, 1)
		go func() {
			response, err := carts.AddLineItemWithResponse(ctx, created.JSON201.ID, client.LineItemAdd{SKU: "TEE-RED"})
			if err == nil && response.JSON200.TotalQuantity != int64(i+1) {
				err = fmt.Errorf("got %d units, want %d", response.JSON200.TotalQuantity, i+1)
			}
			added <- err
		}()
		harness.Await(t, "the request is retried in the case: "+test.name, func() bool { return len(added) > 0 || on.count(test.meets) >= before+3 })
		test.back()
		if err := <-added; err != nil {
			t.Errorf("%s: %v", test.name, err)
		}
	}
}
