package main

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
)

// balancer is an nginx in front of nodes, as Debian has it.
type balancer struct {
	t       testing.TB
	address string
	dir     string
	process *exec.Cmd
}

func needNginx(t testing.TB) {
	t.Helper()
	if _, err := exec.LookPath("nginx"); err != nil {
		t.Skip("there is no nginx: apt-get install nginx-light")
	}
}

// startBalancer starts a balancer, which ends with the test.
func startBalancer(t testing.TB, nodes []string) *balancer {
	t.Helper()
	b := &balancer{t: t, address: freeAddress(t), dir: t.TempDir()}
	b.serve(b.nodes(nodes))
	t.Cleanup(b.stop)
	return b
}

// nodes returns what sends requests to nodes in turn. One that does not answer is left out for a second.
func (b *balancer) nodes(urls []string) string {
	var upstream strings.Builder
	for _, url := range urls {
		fmt.Fprintf(&upstream, "server %s fail_timeout=1s; ", strings.TrimPrefix(url, "http://"))
	}
	return fmt.Sprintf(`upstream nodes { %s}
	server { listen %s; location / { proxy_pass http://nodes; proxy_set_header Host $http_host; } }`, &upstream, b.address)
}

// maintenance returns what answers all requests with a page that says 503, and not when to come back.
func (b *balancer) maintenance() string {
	return fmt.Sprintf("server { listen %s; location / { return 503; } }", b.address)
}

// serve starts the balancer with a configuration, in place of one that runs.
func (b *balancer) serve(what string) {
	b.t.Helper()
	b.stop()
	config := fmt.Sprintf(`daemon off; master_process off; pid %[1]s/pid;
events {}
http {
	log_format line "$status"; access_log %[1]s/requests line;
	client_body_temp_path %[1]s/body; proxy_temp_path %[1]s/proxy;
	fastcgi_temp_path %[1]s/fastcgi; uwsgi_temp_path %[1]s/uwsgi; scgi_temp_path %[1]s/scgi;
	%[2]s
}
`, b.dir, what)
	path, log := filepath.Join(b.dir, "nginx.conf"), filepath.Join(b.dir, "log")
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		b.t.Fatal(err)
	}
	b.process = exec.Command("nginx", "-p", b.dir, "-e", log, "-c", path)
	if err := b.process.Start(); err != nil {
		b.t.Fatal(err)
	}
	await(b.t, "the balancer answers", func() bool {
		response, err := http.Get("http://" + b.address)
		if err != nil {
			return false
		}
		response.Body.Close()
		return true
	})
}

// requests returns how many requests were answered.
func (b *balancer) requests() int {
	b.t.Helper()
	log, err := os.ReadFile(filepath.Join(b.dir, "requests"))
	if err != nil {
		b.t.Fatal(err)
	}
	return bytes.Count(log, []byte("\n"))
}

// stop ends the balancer, with all its connections.
func (b *balancer) stop() {
	if b.process == nil {
		return
	}
	_ = b.process.Process.Kill() // an error means that it has ended
	_ = b.process.Wait()
	b.process = nil
}

// TestBehindBalancer: clients behind a balancer go on when their nodes, or it, went away and came back.
func TestBehindBalancer(t *testing.T) {
	needNginx(t)
	build(t)
	t.Parallel()
	r := newRolling(t)
	b := startBalancer(t, r.apis)
	t.Run("cartload", func(t *testing.T) { loadBehind(t, b, r.apis) })
	t.Run("session", func(t *testing.T) { sessionBehind(t, b, r) })
}

// loadBehind has cartload meet a balancer in maintenance, which is no wrong answer of a node.
func loadBehind(t *testing.T, b *balancer, nodes []string) {
	_, cartload := build(t)
	for _, test := range []struct {
		args []string
		met  string // what the retries are counted as
	}{
		{[]string{"replay", inventedDay(t)}, `"503": `},
		{[]string{"verify", "--duration", "5s", "--clients", "4", "--rest", "10ms"}, `"no node": `},
	} {
		file := filepath.Join(t.TempDir(), "result.json")
		cmd := exec.CommandContext(t.Context(), cartload, append(test.args, "--target", "http://"+b.address, "--json", file)...)
		var out bytes.Buffer
		cmd.Stdout, cmd.Stderr = &out, &out
		sent := b.requests()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		await(t, "it has begun", func() bool { return b.requests() > sent+100 })
		b.serve(b.maintenance())
		sent = b.requests()
		await(t, "it has met the maintenance", func() bool { return b.requests() > sent+20 })
		b.serve(b.nodes(nodes))
		if err := cmd.Wait(); err != nil {
			t.Errorf("%v: %v\n%s", test.args, err, &out)
		}
		result, err := os.ReadFile(file)
		if err != nil || !strings.Contains(string(result), test.met) {
			t.Errorf("%v: %v, no retries for %s in %s", test.args, err, test.met, result)
		}
	}
}

// met sends requests, and counts what they meet on their way.
type met struct {
	http *http.Client
	mu   sync.Mutex
	seen map[string]int // by status
}

const noAnswer = "no answer"

func (m *met) Do(r *http.Request) (*http.Response, error) {
	response, err := m.http.Do(r)
	what := noAnswer
	if err == nil {
		what = response.Status
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.seen[what]++
	return response, err
}

func (m *met) count(what string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.seen[what]
}

// sessionBehind has a session of the Go client add to a cart while something is away. Each addition counts once.
func sessionBehind(t *testing.T, b *balancer, r *rolling) {
	transport := new(http.Transport)
	defer transport.CloseIdleConnections()
	on := &met{http: &http.Client{Transport: transport}, seen: make(map[string]int)}
	carts, err := client.NewClientWithResponses("http://"+b.address, client.WithHTTPClient(&client.Session{HTTP: on}))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	created, err := carts.CreateCartWithResponse(ctx, client.CartCreate{Currency: "EUR"},
		client.Header("Cart-Durability", "database")) // for all nodes are killed at once
	if err != nil {
		t.Fatal(err)
	}
	resume := func() { b.serve(b.nodes(r.apis)) }
	for i, test := range []struct {
		name, meets string
		away, back  func()
	}{
		{"all nodes are gone", "502 Bad Gateway", func() {
			for _, n := range r.nodes {
				n.kill()
			}
		}, func() {
			for i := range r.nodes {
				r.nodes[i] = r.launch(i)
			}
		}},
		{"maintenance", "503 Service Temporarily Unavailable", func() { b.serve(b.maintenance()) }, resume},
		{"the balancer is gone", noAnswer, b.stop, resume},
	} {
		test.away()
		before := on.count(test.meets)
		added := make(chan error, 1)
		go func() {
			answer, err := carts.AddLineItemWithResponse(ctx, created.JSON201.ID, client.LineItemAdd{SKU: "TEE-RED"})
			if err == nil && answer.JSON200.TotalQuantity != int64(i+1) {
				err = fmt.Errorf("%d units, not %d", answer.JSON200.TotalQuantity, i+1)
			}
			added <- err
		}()
		await(t, "the request has met that "+test.name, func() bool { return len(added) > 0 || on.count(test.meets) >= before+3 })
		test.back()
		if err := <-added; err != nil {
			t.Errorf("%s: %v", test.name, err)
		}
	}
}
