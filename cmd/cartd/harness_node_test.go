package main

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/pflag"

	"cartd/internal/node"
	"cartd/internal/ops/status"
)

// parsed returns the settings that arguments of serve make.
func parsed(t testing.TB, args ...string) config {
	t.Helper()
	var c config
	f := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	c.flags(f)
	if err := f.Parse(args); err != nil {
		t.Fatal(err)
	}
	if err := c.check(f.Changed); err != nil {
		t.Fatal(err)
	}
	return c
}

// configured returns what serve would start a node with.
func configured(t testing.TB, args ...string) node.Config {
	t.Helper()
	c := parsed(t, args...)
	return c.node()
}

// logs is what a node logs.
type logs struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logs) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *logs) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// member is a node in this process, and a client of it.
type member struct {
	*node.Node
	process
	logs *logs
	key  string
}

// startMember starts a node of a region whose other nodes are given; args say where its carts are.
func startMember(t testing.TB, key string, others []*member, args ...string) *member {
	t.Helper()
	const free = "127.0.0.1:0"
	args = append(args, "--dev", "--listen", free, "--admin-listen", free, "--gossip-listen", free, "--link-listen", free, "--cluster-key", key)
	for _, o := range others {
		args = append(args, "--join", o.Region().Status().Self.GossipAddr)
	}
	m := &member{logs: new(logs), key: key}
	n, err := node.Start(t.Context(), configured(t, args...), slog.New(slog.NewJSONHandler(m.logs, nil)))
	if err != nil {
		t.Fatal(err)
	}
	m.Node = n
	m.process = process{t: t, api: "http://" + n.Addr().String(), admin: "http://" + n.AdminAddr().String()}
	t.Cleanup(func() { m.halt() })
	return m
}

// halt stops the node, if it runs.
func (m *member) halt() {
	m.process.t.Helper()
	if err := m.Stop(); err != nil {
		m.process.t.Errorf("stop: %v\n%s", err, m.logs)
	}
	if strings.Contains(m.logs.String(), m.key) {
		m.process.t.Errorf("the key is in the log")
	}
}

// debug reads /debug/cluster, in which nothing is but what status has.
func (m *member) debug() (z status.Document) {
	m.process.t.Helper()
	d := json.NewDecoder(strings.NewReader(m.get("/debug/cluster")))
	d.DisallowUnknownFields()
	if err := d.Decode(&z); err != nil {
		m.process.t.Fatal(err)
	}
	return z
}

// get reads from the operators' listener.
func (m *member) get(path string) string {
	m.process.t.Helper()
	response, err := http.Get(m.process.admin + path)
	if err != nil {
		m.process.t.Fatal(err)
	}
	defer response.Body.Close()
	b, err := io.ReadAll(response.Body)
	if err != nil {
		m.process.t.Fatal(err)
	}
	return string(b)
}

// add adds a unit to the cart at path and returns the durability that was reached. What was not durable it
// repeats under one key, as clients do: then it counts once.
func (m *member) add(path string, headers ...string) (reached string) {
	m.process.t.Helper()
	headers = append(headers, "Idempotency-Key", rand.Text())
	await(m.process.t, "the write is acknowledged", func() bool {
		a := m.must("POST", path+"/line-items", `{"sku":"TEE-RED"}`, headers...)
		reached = a.header.Get("Cart-Durability")
		switch {
		case a.status == http.StatusServiceUnavailable && a.header.Get("Retry-After") != "" && reached == "":
			return false
		case a.status != http.StatusOK:
			m.process.t.Fatalf("add: %d %s\n%s", a.status, a.body, m.logs)
		}
		return true
	})
	return reached
}

func (m *member) wantReady() {
	m.process.t.Helper()
	await(m.process.t, "the node is ready", func() bool { return m.readyStatus() == http.StatusOK })
}

// startPublic starts a node that is alone, in this process, as the internet would meet it.
func startPublic(t *testing.T, args ...string) *node.Node {
	t.Helper()
	args = append(args, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--data-dir", t.TempDir())
	n, err := node.Start(t.Context(), configured(t, args...), slog.New(slog.DiscardHandler))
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
