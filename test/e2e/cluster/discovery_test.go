//go:build e2e

package cluster

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"cartd/gossip"
	"cartd/internal/node"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// headless is a DNS server that simulates a Kubernetes headless Service. It resolves one name to the addresses of the
// ready pods, or of all pods.
type headless struct {
	name    string
	conn    net.PacketConn
	mu      sync.Mutex
	all     bool // like publishNotReadyAddresses
	pods    map[netip.Addr]*harness.Member
	stale   []netip.Addr // of pods that are gone; listed first
	lookups int
}

// nameServer is the address of the DNS server that this process uses. If it is nil, the system's servers are used.
var nameServer atomic.Pointer[string]

// installResolver makes the default resolver honor nameServer. It must be called before any node starts, because a
// lookup can briefly outlive its node and would race with a later change.
func installResolver() {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if at := nameServer.Load(); at != nil {
			network, address = "udp", *at
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}}
}

// startHeadless starts a headless DNS server, and directs this process's lookups to it until the test ends.
func startHeadless(t *testing.T, name string) *headless {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	h := &headless{name: name, conn: conn, pods: make(map[netip.Addr]*harness.Member)}
	done := make(chan struct{})
	go func() {
		defer close(done)
		h.serve()
	}()
	at := conn.LocalAddr().String()
	nameServer.Store(&at)
	t.Cleanup(func() {
		nameServer.Store(nil)
		conn.Close()
		<-done
	})
	return h
}

// serve responds to queries until the connection is closed.
func (h *headless) serve() {
	b := make([]byte, 512)
	for {
		n, from, err := h.conn.ReadFrom(b)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		var q dnsmessage.Message
		if err != nil || q.Unpack(b[:n]) != nil || len(q.Questions) != 1 {
			continue
		}
		if response, err := h.respond(q).Pack(); err == nil {
			_, _ = h.conn.WriteTo(response, from) // the client may be gone
		}
	}
}

func (h *headless) respond(q dnsmessage.Message) *dnsmessage.Message {
	question := q.Questions[0]
	a := &dnsmessage.Message{Header: dnsmessage.Header{ID: q.ID, Response: true, RecursionAvailable: true}, Questions: q.Questions}
	var listed []netip.Addr
	if label, _, _ := strings.Cut(question.Name.String(), "."); label == h.name {
		listed = h.listed(question.Type)
	}
	if len(listed) == 0 {
		a.RCode = dnsmessage.RCodeNameError
	}
	for _, addr := range listed {
		if question.Type == dnsmessage.TypeA {
			a.Answers = append(a.Answers, dnsmessage.Resource{
				Header: dnsmessage.ResourceHeader{Name: question.Name, Type: question.Type, Class: question.Class},
				Body:   &dnsmessage.AResource{A: addr.As4()},
			})
		}
	}
	return a
}

// listed returns the addresses of the pods that the Service lists.
func (h *headless) listed(question dnsmessage.Type) (listed []netip.Addr) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if question == dnsmessage.TypeA {
		h.lookups++
	}
	listed = slices.Clone(h.stale)
	for addr, pod := range h.pods {
		if h.all || pod.Ready() {
			listed = append(listed, addr)
		}
	}
	return listed
}

func (h *headless) lookupCount() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.lookups
}

// TestDiscovery starts nodes that join the name of a headless Service. They find each other only if the Service lists
// pods that are not ready. Otherwise they wait for each other, because a single node cannot make a write durable.
func TestDiscovery(t *testing.T) {
	const name = "cartd-nodes." // the trailing dot disables search domains, so each lookup is one query
	_, port, err := net.SplitHostPort(harness.FreeAddress(t))
	if err != nil {
		t.Fatal(err)
	}
	service := startHeadless(t, strings.TrimSuffix(name, "."))
	var pods []*harness.Member
	for _, host := range []string{"127.0.1.1", "127.0.1.2", "127.0.1.3"} { // Linux routes all of 127.0.0.0/8 to loopback
		l, err := net.Listen("tcp", net.JoinHostPort(host, port))
		if err != nil {
			t.Skipf("cannot listen on a separate loopback address per node: %v", err)
		}
		l.Close()
		key := strings.TrimSpace(harness.Keygen(t))
		if len(pods) > 0 {
			key = pods[0].Key
		}
		m := &harness.Member{Logs: new(harness.LogBuffer), Key: key}
		c := harness.ServeConfig(t, "--dev", "--data-dir", t.TempDir(), "--cluster-key", key, "--join", net.JoinHostPort(name, port),
			"--listen", host+":0", "--admin-listen", host+":0", "--gossip-listen", net.JoinHostPort(host, port), "--link-listen", host+":0")
		m.Node, err = node.Start(t.Context(), c, slog.New(slog.NewJSONHandler(m.Logs, nil)))
		if err != nil {
			t.Fatal(err)
		}
		m.Process = harness.Process{T: t, API: "http://" + m.Addr().String(), Admin: "http://" + m.AdminAddr().String()}
		t.Cleanup(m.Halt)
		pods = append(pods, m)
		service.mu.Lock()
		service.pods[netip.MustParseAddr(host)] = m
		service.mu.Unlock()
	}
	harness.Await(t, "each node has looked up the name twice", func() bool { return service.lookupCount() >= 2*len(pods) })
	for _, m := range pods {
		if m.ReadyStatus() == http.StatusOK || m.Region().Core().Peers() > 0 {
			t.Errorf("a node is ready or has peers before DNS lists any: %s", m.Get("/readyz"))
		}
	}
	service.mu.Lock()
	service.all = true
	service.mu.Unlock()
	for _, m := range pods {
		harness.Await(t, "all nodes are linked and ready", func() bool { return m.Region().Core().Peers() == len(pods)-1 && m.ReadyStatus() == http.StatusOK })
	}
}

// silentNetwork lets the dials that isSilent selects time out.
type silentNetwork struct {
	gossip.Internet
	isSilent func(addr string) bool
}

func (n silentNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if n.isSilent(addr) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return n.Internet.Dial(ctx, addr)
}

// TestNewNodeWaitsForSilentAddresses checks that a new pod is not ready before it has found the running one, whose newest
// carts it would deny.
func TestNewNodeWaitsForSilentAddresses(t *testing.T) {
	const name = "cartd-nodes."
	key := strings.TrimSpace(harness.Keygen(t))
	database := pgtest.New(t)
	startPod := func(t *testing.T, network gossip.Network, args ...string) *node.Node {
		c := harness.ServeConfig(t, append(args, "--dev", "--database-url", database, "--database-lag", "0", "--cluster-key", key,
			"--drain-time", "0s", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0",
			"--gossip-listen", "127.0.0.1:0", "--link-listen", "127.0.0.1:0")...)
		c.Hooks.Network = network
		n, err := node.Start(t.Context(), c, slog.New(slog.DiscardHandler))
		harness.NoError(t, err)
		t.Cleanup(func() { harness.NoError(t, n.Stop()) })
		harness.Await(t, "the pod is ready", n.Ready)
		return n
	}

	service := startHeadless(t, strings.TrimSuffix(name, "."))
	service.mu.Lock()
	service.all = true
	service.pods[netip.MustParseAddr("127.0.0.1")] = nil
	for i := range byte(6) { // trying these in turn would take longer than a new node waits
		service.stale = append(service.stale, netip.AddrFrom4([4]byte{127, 0, 9, 1 + i}))
	}
	service.mu.Unlock()
	isStale := func(addr string) bool { return strings.HasPrefix(addr, "127.0.9.") }

	var rounds atomic.Int64
	for scenario, test := range map[string]struct {
		isSilent func(addr string) bool
		peers    int
	}{
		"DNS lists dead pods":    {isStale, 1},
		"the network comes late": {func(addr string) bool { return isStale(addr) || rounds.Add(1) <= 2 }, 1},
		"all pods are gone":      {func(string) bool { return true }, 0},
	} {
		t.Run(scenario, func(t *testing.T) {
			running := startPod(t, gossip.Internet{})
			_, port, _ := net.SplitHostPort(running.Region().Status().Self.GossipAddr)
			pod := startPod(t, silentNetwork{isSilent: test.isSilent}, "--join", net.JoinHostPort(name, port))
			if got := pod.Region().Core().Peers(); got != test.peers {
				t.Errorf("the pod is ready with %d peers, want %d", got, test.peers)
			}
		})
	}
}
