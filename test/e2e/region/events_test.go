//go:build e2e

package region

import (
	"bufio"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/internal/base/retry"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// eventSource follows a cart's events like a browser's EventSource, which reconnects when a stream ends.
type eventSource struct {
	connects atomic.Int64 // number of streams opened

	mu            sync.Mutex
	cart          client.Cart // from the last event
	last          string      // id of the last event
	expired       bool
	errorStatuses []int // statuses other than 200, after which a browser would give up
	units         []int64
}

// follow streams a cart's events until the test ends. It calls node before each connection, so it finds a replaced
// node.
func follow(t testing.TB, node func() *harness.ClusterNode, path string) *eventSource {
	t.Helper()
	e := new(eventSource)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			retry.Sleep(ctx, e.connect(ctx, node().API+path+"/events"))
		}
	})
	t.Cleanup(func() {
		cancel()
		running.Wait()
	})
	return e
}

// connect reads one stream to its end, and returns the delay before reconnecting.
func (e *eventSource) connect(ctx context.Context, url string) (delay time.Duration) {
	delay = time.Second
	r, err := http.NewRequestWithContext(ctx, "GET", url, nil)
	if err != nil {
		return delay
	}
	e.mu.Lock()
	if e.last != "" {
		r.Header.Set("Last-Event-ID", e.last)
	}
	e.mu.Unlock()
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return delay
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.errorStatuses = append(e.errorStatuses, response.StatusCode)
		return delay
	}
	e.connects.Add(1)
	event := make(map[string]string)
	lines := bufio.NewScanner(response.Body)
	lines.Buffer(nil, 4<<20)
	for lines.Scan() {
		if name, value, ok := strings.Cut(lines.Text(), ": "); ok {
			event[name] = value
			continue
		}
		if lines.Text() == "" {
			if ms, err := strconv.Atoi(event["retry"]); err == nil {
				delay = time.Duration(ms) * time.Millisecond
			}
			e.handle(event)
			clear(event)
		}
	}
	return delay
}

func (e *eventSource) handle(event map[string]string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch event["event"] {
	case "cart.snapshot", "cart.updated":
		if json.Unmarshal([]byte(event["data"]), &e.cart) == nil {
			e.last = event["id"]
			e.units = append(e.units, e.cart.TotalQuantity)
		}
	case "cart.expired":
		e.expired = true
	}
}

// shows returns a condition for harness.Await: the last event had the given total quantity.
func (e *eventSource) shows(units int64) func() bool {
	return func() bool {
		e.mu.Lock()
		defer e.mu.Unlock()
		return e.cart.TotalQuantity == units
	}
}

// TestEventsFromAnyNode checks that a stream at any of four nodes receives writes made at any node, although only two
// own the cart. If an owner hangs, dies or stops, its clients must reconnect and catch up.
func TestEventsFromAnyNode(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	c := harness.NewCluster(t, 4, pgtest.Start(t).URL, "--replicas", "2")
	c.Placed()
	path, units := c.Node(0).Create(1), int64(1)
	var sources []*eventSource
	for i := range c.Nodes {
		sources = append(sources, follow(t, func() *harness.ClusterNode { return c.Node(i) }, path))
	}
	began := time.Now()
	awaitDelivery := func(what string) {
		t.Helper()
		for i, e := range sources {
			harness.Await(t, "the stream at node "+strconv.Itoa(i)+" is up to date after "+what, e.shows(units))
		}
		t.Logf("%.1f s: %s", time.Since(began).Seconds(), what)
	}
	add := func(n *harness.ClusterNode) {
		t.Helper()
		if a := n.Must("POST", path+"/line-items", `{"sku":"TEE-RED"}`); a.Status != http.StatusOK {
			t.Fatalf("got %d %s, want 200", a.Status, a.Body)
		}
		units++
	}
	awaitDelivery("the initial snapshot")
	for _, n := range c.Nodes {
		add(n)
		awaitDelivery("a write")
	}
	for i, e := range sources {
		if n := e.connects.Load(); n != 1 {
			t.Errorf("the stream at node %d connected %d times, want 1", i, n)
		}
	}

	first, nonOwners := c.Roles(path)
	first.Freeze()
	add(nonOwners[0])
	for i, e := range sources {
		if c.Node(i) != first {
			harness.Await(t, "the other nodes stream a write while an owner hangs", e.shows(units))
		}
	}
	t.Logf("%.1f s: an owner hung", time.Since(began).Seconds())
	if err := first.Cmd.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	awaitDelivery("the owner resumed")

	for i := range c.Nodes {
		if c.Node(i) == first {
			first.Kill()
			add(nonOwners[0])
			c.Replace(i)
		}
	}
	awaitDelivery("an owner was killed and replaced")

	_, nonOwners = c.Roles(path)
	for i := range c.Nodes {
		if n := c.Node(i); !slices.Contains(nonOwners, n) {
			if code := n.Terminate(); code != 0 {
				t.Errorf("exit code %d:\n%s", code, n.Output())
			}
			add(nonOwners[0])
			c.Replace(i)
			break
		}
	}
	awaitDelivery("an owner was stopped and replaced")
}

// TestEventsFromOtherRegions checks that a stream in one region receives writes made in another, including those made
// during a partition.
func TestEventsFromOtherRegions(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	regions := harness.StartRegions(t, 2, []harness.RegionOn{{Name: "eu", Database: pgtest.New(t)}, {Name: "us", Database: pgtest.New(t)}})
	harness.AwaitRegions(t, regions)
	path, units := regions[0].Node(0).Create(1), int64(1)
	var sources []*eventSource
	for _, r := range regions {
		for i := range r.Nodes {
			harness.Await(t, "the cart is in both regions", func() bool { return r.Node(i).Must("GET", path, "").Status == http.StatusOK })
			sources = append(sources, follow(t, func() *harness.ClusterNode { return r.Node(i) }, path))
		}
	}
	awaitDelivery := func(sources []*eventSource) {
		t.Helper()
		for i, e := range sources {
			harness.Await(t, "follower "+strconv.Itoa(i)+" receives a write", e.shows(units))
		}
	}
	add := func(n *harness.ClusterNode) {
		t.Helper()
		if a := n.Must("POST", path+"/line-items", `{"sku":"TEE-RED"}`); a.Status != http.StatusOK {
			t.Fatalf("got %d %s, want 200", a.Status, a.Body)
		}
		units++
	}
	for _, r := range regions {
		for i := range r.Nodes {
			add(r.Node(i))
			awaitDelivery(sources)
		}
	}
	eu, us := regions[0], regions[1]
	freeze(us)
	harness.Await(t, "the other region is unreachable", func() bool { return !eu.Node(0).Reaches(1) })
	add(eu.Node(0))
	awaitDelivery(sources[:2])
	thaw(us)
	awaitDelivery(sources)
	for i, e := range sources {
		if n := e.connects.Load(); n != 1 {
			t.Errorf("follower %d connected %d times, want 1", i, n)
		}
	}
}
