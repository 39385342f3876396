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

// LogBuffer is what a node logs.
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

// Member is a node in this process, and a client of it.
type Member struct {
	*node.Node
	Process
	Logs *LogBuffer
	Key  string
}

// StartMember starts a node of a region whose other nodes are given; args say where its carts are.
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

// Halt stops the node, if it runs.
func (m *Member) Halt() {
	m.Process.T.Helper()
	if err := m.Stop(); err != nil {
		m.Process.T.Errorf("stop: %v\n%s", err, m.Logs)
	}
	if strings.Contains(m.Logs.String(), m.Key) {
		m.Process.T.Errorf("the key is in the log")
	}
}

// Debug reads /debug/cluster, in which nothing is but what status has.
func (m *Member) Debug() (z status.Document) {
	m.Process.T.Helper()
	d := json.NewDecoder(strings.NewReader(m.Get("/debug/cluster")))
	d.DisallowUnknownFields()
	if err := d.Decode(&z); err != nil {
		m.Process.T.Fatal(err)
	}
	return z
}

// Get reads from the operators' listener.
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

// Add adds a unit to the cart at path and returns the durability that was reached. What was not durable it
// repeats under one key, as clients do: then it counts once.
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

// StartPublic starts a node that is alone, in this process, as the internet would meet it.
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

// StopAll stops nodes at the same time.
func StopAll(nodes []*Member) {
	var all sync.WaitGroup
	for _, m := range nodes {
		all.Go(func() { _ = m.Stop() }) // the last one has nobody to hand over to
	}
	all.Wait()
}

// AllActive returns whether the node knows so many nodes and all are active.
func (m *Member) AllActive(size int) func() bool {
	return func() bool {
		z := m.Debug()
		return len(z.Members) == size-1 && !slices.ContainsFunc(append(z.Members, *z.Node), func(o status.Member) bool { return o.State != "active" })
	}
}

// StartWithoutDev starts a node in this process.
func StartWithoutDev(t *testing.T, args ...string) *Member {
	t.Helper()
	m := &Member{Logs: new(LogBuffer), Key: rand.Text()}
	c := ServeConfig(t, append(args, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--rate-limit", "0")...)
	var err error
	if m.Node, err = node.Start(t.Context(), c, slog.New(slog.NewJSONHandler(m.Logs, nil))); err != nil {
		t.Fatal(err)
	}
	m.Process = Process{T: t, API: "http://" + m.Addr().String(), Admin: "http://" + m.AdminAddr().String()}
	t.Cleanup(m.Halt)
	return m
}
