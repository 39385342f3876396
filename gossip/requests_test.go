package gossip

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"cartd/gossip/replication"
	"cartd/internal/testutil"
)

// serveEcho echoes the data on each of n's incoming request connections until the test ends.
func serveEcho(t testing.TB, n testNode) {
	t.Helper()
	l := n.Requests()
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() {
				defer conn.Close()
				_, _ = io.Copy(conn, conn)
			})
		}
	})
	t.Cleanup(func() {
		_ = n.Stop(context.Background())
		running.Wait()
	})
}

// echo sends a word over a connection and returns an error unless it comes back.
func echo(conn net.Conn) error {
	const word = "word"
	if err := conn.SetDeadline(time.Now().Add(waitTimeout)); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, word); err != nil {
		return err
	}
	b := make([]byte, len(word))
	if _, err := io.ReadFull(conn, b); err != nil {
		return err
	}
	if string(b) != word {
		return errors.New(string(b))
	}
	return nil
}

// dialRequests opens a request connection and checks that it echoes.
func dialRequests(t testing.TB, from, to testNode) net.Conn {
	t.Helper()
	conn, err := from.Dial(t.Context(), to.Status().Self.Start)
	if err == nil {
		err = echo(conn)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// awaitClosed waits until either node closes conn.
func awaitClosed(t testing.TB, conn net.Conn) {
	t.Helper()
	if err := conn.SetReadDeadline(time.Now().Add(waitTimeout)); err != nil {
		return // already closed
	}
	_, err := conn.Read(make([]byte, 1))
	if timeout := net.Error(nil); err == nil || errors.As(err, &timeout) && timeout.Timeout() {
		t.Errorf("the connection is open: %v", err)
	}
}

func (n testNode) openRequests() int {
	n.requests.mu.Lock()
	defer n.requests.mu.Unlock()
	return len(n.requests.open)
}

// Either of two linked nodes can open request connections, which end when either node stops.
func TestRequestConnections(t *testing.T) {
	t.Parallel()
	a := start(t, Options{})
	b := start(t, Options{Join: []string{a.addr()}})
	serveEcho(t, a)
	serveEcho(t, b)
	await(t, "two nodes", func() bool { return linked(a, b) })
	there, back := dialRequests(t, a, b), dialRequests(t, b, a)
	if a.openRequests() != 2 || b.openRequests() != 2 {
		t.Errorf("got %d and %d open connections, want 2 each", a.openRequests(), b.openRequests())
	}
	if err := back.Close(); err != nil {
		t.Error(err)
	}
	await(t, "both nodes drop the closed connection", func() bool { return a.openRequests() == 1 && b.openRequests() == 1 })
	if conn, err := a.Dial(t.Context(), 4711); !errors.Is(err, errUnknownPeer) {
		t.Errorf("%v %v", conn, err)
	}
	if conn, err := a.Dial(t.Context(), a.Status().Self.Start); !errors.Is(err, errUnknownPeer) {
		t.Errorf("to itself: %v %v", conn, err)
	}
	if err := b.Stop(t.Context()); err != nil {
		t.Error(err)
	}
	awaitClosed(t, there)
	if err := a.Stop(t.Context()); err != nil {
		t.Error(err)
	}
	if conn, err := a.Dial(t.Context(), b.Status().Self.Start); err == nil {
		t.Errorf("Dial after Stop returned %v, want an error", conn)
	}
	for why, count := range a.Status().Refused {
		if count != 0 {
			t.Errorf("got %d rejections for %s, want 0", count, why)
		}
	}
}

// A closed listener accepts no new connections, but those already accepted stay open.
func TestRequestListenerCloses(t *testing.T) {
	t.Parallel()
	a := start(t, Options{})
	b := start(t, Options{Join: []string{a.addr()}})
	serveEcho(t, b)
	await(t, "two nodes", func() bool { return linked(a, b) })
	before := dialRequests(t, a, b)
	if err := b.Requests().Close(); err != nil {
		t.Error(err)
	}
	if conn, err := a.Dial(t.Context(), b.Status().Self.Start); err == nil {
		awaitClosed(t, conn)
		_ = conn.Close()
	}
	if err := echo(before); err != nil {
		t.Error(err)
	}
}

// Removing a key closes the connections on which either side authenticated with it. Other connections stay open.
func TestRemovedKeyEndsRequestConnections(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	fresh := GenerateKey()
	nodes := func(t *testing.T) (former, a, b testNode) {
		former = start(t, Options{Keys: ring(testKey, fresh)})
		a = start(t, Options{Keys: ring(fresh, testKey), Join: []string{former.addr()}})
		b = start(t, Options{Keys: ring(fresh, testKey), Join: []string{former.addr()}})
		for _, n := range []testNode{former, a, b} {
			serveEcho(t, n)
		}
		await(t, "three nodes", func() bool { return linked(former, a, b) })
		return former, a, b
	}
	t.Run("key of the peer", func(t *testing.T) {
		former, a, b := nodes(t)
		from, to, kept := dialRequests(t, former, a), dialRequests(t, a, former), dialRequests(t, b, a)
		if err := a.SetKeys(ring(fresh)); err != nil {
			t.Fatal(err)
		}
		awaitClosed(t, from)
		awaitClosed(t, to)
		if err := echo(kept); err != nil {
			t.Error(err)
		}
		if conn, err := former.Dial(t.Context(), a.Status().Self.Start); err == nil {
			awaitClosed(t, conn)
			_ = conn.Close()
		}
	})
	t.Run("key of this node", func(t *testing.T) {
		former, a, b := nodes(t)
		from, to, kept := dialRequests(t, former, a), dialRequests(t, a, former), dialRequests(t, b, a)
		if err := former.SetKeys(ring(fresh)); err != nil {
			t.Fatal(err)
		}
		awaitClosed(t, from)
		awaitClosed(t, to)
		if err := echo(kept); err != nil {
			t.Error(err)
		}
		if err := echo(dialRequests(t, former, a)); err != nil {
			t.Errorf("with the remaining key: %v", err)
		}
	})
}

// The connection limit applies to each peer separately.
func TestRequestConnectionsAreBounded(t *testing.T) {
	testutil.SkipUnlessLong(t)
	a := start(t, Options{})
	b := start(t, Options{Join: []string{a.addr()}})
	c := start(t, Options{Join: []string{a.addr()}})
	serveEcho(t, a)
	await(t, "three nodes", func() bool { return linked(a, b, c) })
	for range maxRequestConns {
		dialRequests(t, b, a)
	}
	conn, err := b.Dial(t.Context(), a.Status().Self.Start)
	if err == nil {
		awaitClosed(t, conn)
		_ = conn.Close()
	}
	await(t, "the excess connection is counted", func() bool { return a.Status().Refused[string(linkCrowd)] == 1 })
	dialRequests(t, c, a)
}

// Outgoing connections are closed when their peer is declared dead.
func TestRequestConnectionsCloseWhenPeerDies(t *testing.T) {
	t.Parallel()
	fast := func(c *memberlist.Config) {
		c.ProbeInterval, c.ProbeTimeout, c.SuspicionMult = 100*time.Millisecond, 50*time.Millisecond, 2
	}
	a := start(t, Options{tune: fast})
	b := start(t, Options{tune: fast, Join: []string{a.addr()}})
	serveEcho(t, b)
	await(t, "two nodes", func() bool { return linked(a, b) })
	conn := dialRequests(t, a, b)
	if err := b.members.stop(); err != nil { // b looks dead, but its connections stay open
		t.Fatal(err)
	}
	awaitClosed(t, conn)
	await(t, "the connection is dropped", func() bool { return a.openRequests() == 0 })
}

// A peer that accepts connections and never responds delays only the dials to itself.
func TestDialIsBounded(t *testing.T) {
	a := start(t, Options{})
	b := start(t, Options{Join: []string{a.addr()}})
	serveEcho(t, b)
	await(t, "two nodes", func() bool { return linked(a, b) })
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	a.members.mu.Lock()
	a.members.others["silent"] = replication.Member{Name: "silent", Start: 4711, LinkAddr: silent.Addr().String()}
	a.members.mu.Unlock()
	ctx, cancel := context.WithCancel(t.Context())
	var dialing sync.WaitGroup
	for range 2 * maxConcurrentDials {
		dialing.Go(func() {
			if conn, err := a.Dial(ctx, 4711); !errors.Is(err, context.Canceled) {
				t.Errorf("%v %v", conn, err)
			}
		})
	}
	for range maxConcurrentDials {
		conn, err := silent.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	dialRequests(t, a, b)
	cancel()
	dialing.Wait()
}

// HTTP works over request connections, with keep-alive.
func TestRequestsCarryHTTP(t *testing.T) {
	t.Parallel()
	a := start(t, Options{})
	b := start(t, Options{Join: []string{a.addr()}})
	await(t, "two nodes", func() bool { return linked(a, b) })
	server := &http.Server{
		ReadHeaderTimeout: waitTimeout,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, r.Method+" "+r.URL.Path)
		}),
	}
	served := make(chan error)
	go func() { served <- server.Serve(b.Requests()) }()
	transport := &http.Transport{
		DialTLSContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return a.Dial(ctx, b.Status().Self.Start)
		},
	}
	for range 10 {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPut, "https://owner/path", strings.NewReader("body"))
		if err != nil {
			t.Fatal(err)
		}
		response, err := transport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || string(got) != "PUT /path" {
			t.Errorf("%s %v", got, err)
		}
	}
	if a.openRequests() != 1 || b.openRequests() != 1 {
		t.Errorf("got %d and %d connections, want 1 each", a.openRequests(), b.openRequests())
	}
	transport.CloseIdleConnections()
	if err := server.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	if err := <-served; !errors.Is(err, http.ErrServerClosed) {
		t.Error(err)
	}
	await(t, "all are closed", func() bool { return a.openRequests() == 0 && b.openRequests() == 0 })
}
