package harness

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"cartd/internal/node"
	"cartd/internal/ops/status"
)

// LogBuffer collects a node's log. It is safe for concurrent use.
type LogBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *LogBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *LogBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// Member is a node that runs inside the test's process. The embedded Process serves only as its HTTP client.
type Member struct {
	*node.Node
	Process
	Logs *LogBuffer
	Key  string
}

// StartMember starts an in-process node that joins others. args must select the store.
func StartMember(t testing.TB, key string, others []*Member, args ...string) *Member {
	t.Helper()
	const free = "127.0.0.1:0"
	args = append(args, "--dev", "--listen", free, "--admin-listen", free, "--gossip-listen", free, "--link-listen", free, "--cluster-key", key)
	for _, o := range others {
		args = append(args, "--join", o.Region().Status().Self.GossipAddr)
	}
	m := &Member{Logs: new(LogBuffer), Key: key}
	n, err := node.Start(t.Context(), ServeConfig(t, args...), slog.New(slog.NewJSONHandler(m.Logs, nil)))
	if err != nil {
		t.Fatal(err)
	}
	m.Node = n
	m.Process = Process{T: t, API: "http://" + n.Addr().String(), Admin: "http://" + n.AdminAddr().String()}
	t.Cleanup(func() { m.Halt() })
	return m
}

// Halt stops the node if it is running, and checks that its log does not contain the cluster key.
func (m *Member) Halt() {
	m.Process.T.Helper()
	if err := m.Stop(); err != nil {
		m.Process.T.Errorf("stop: %v\n%s", err, m.Logs)
	}
	if strings.Contains(m.Logs.String(), m.Key) {
		m.Process.T.Errorf("the log contains the cluster key")
	}
}

// Debug returns /debug/cluster. It ends the test if the response has a field that status.Document does not declare.
func (m *Member) Debug() (doc status.Document) {
	m.Process.T.Helper()
	d := json.NewDecoder(strings.NewReader(m.Get("/debug/cluster")))
	d.DisallowUnknownFields()
	if err := d.Decode(&doc); err != nil {
		m.Process.T.Fatal(err)
	}
	return doc
}

// Get returns the response body for path on the admin listener.
func (m *Member) Get(path string) string {
	m.Process.T.Helper()
	response, err := http.Get(m.Process.Admin + path)
	if err != nil {
		m.Process.T.Fatal(err)
	}
	defer response.Body.Close()
	b, err := io.ReadAll(response.Body)
	if err != nil {
		m.Process.T.Fatal(err)
	}
	return string(b)
}

// Add adds one unit to the cart at path and returns the response's Cart-Durability header. Like a real client, it
// retries a write that was not durable with the same idempotency key, so the write counts once.
func (m *Member) Add(path string, headers ...string) (reached string) {
	m.Process.T.Helper()
	headers = append(headers, "Idempotency-Key", rand.Text())
	Await(m.Process.T, "the write is acknowledged", func() bool {
		a := m.Must("POST", path+"/line-items", `{"sku":"TEE-RED"}`, headers...)
		reached = a.Header.Get("Cart-Durability")
		switch {
		case a.Status == http.StatusServiceUnavailable && a.Header.Get("Retry-After") != "" && reached == "":
			return false
		case a.Status != http.StatusOK:
			m.Process.T.Fatalf("add: %d %s\n%s", a.Status, a.Body, m.Logs)
		}
		return true
	})
	return reached
}

// WantReady waits until the node is ready.
func (m *Member) WantReady() {
	m.Process.T.Helper()
	Await(m.Process.T, "the node is ready", func() bool { return m.ReadyStatus() == http.StatusOK })
}

// StartPublic starts an in-process node with production defaults and a local store.
func StartPublic(t *testing.T, args ...string) *node.Node {
	t.Helper()
	args = append(args, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--data-dir", t.TempDir())
	n, err := node.Start(t.Context(), ServeConfig(t, args...), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Stop(); err != nil {
			t.Error(err)
		}
	})
	return n
}

// StopAll stops the nodes concurrently.
func StopAll(nodes []*Member) {
	var all sync.WaitGroup
	for _, m := range nodes {
		all.Go(func() { _ = m.Stop() }) // the last node has no peer to hand over to
	}
	all.Wait()
}

// AllActive returns a condition for [Await]: the node knows size members, including itself, and all are active.
func (m *Member) AllActive(size int) func() bool {
	return func() bool {
		doc := m.Debug()
		return len(doc.Members) == size-1 && !slices.ContainsFunc(append(doc.Members, *doc.Node), func(o status.Member) bool { return o.State != "active" })
	}
}

// StartWithoutDev starts an in-process node without --dev and without rate limits.
func StartWithoutDev(t *testing.T, args ...string) *Member {
	t.Helper()
	m := &Member{Logs: new(LogBuffer), Key: rand.Text()}
	c := ServeConfig(t, append(args, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--rate-limit", "0")...)
	var err error
	m.Node, err = node.Start(t.Context(), c, slog.New(slog.NewJSONHandler(m.Logs, nil)))
	if err != nil {
		t.Fatal(err)
	}
	m.Process = Process{T: t, API: "http://" + m.Addr().String(), Admin: "http://" + m.AdminAddr().String()}
	t.Cleanup(m.Halt)
	return m
}
