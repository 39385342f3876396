//go:build e2e

package cluster

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartd/internal/cartload/checker"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestCluster runs clients that switch between nodes, while nodes are killed, stopped and replaced, and the database is
// killed and restarted. No acknowledged write may be lost or counted twice. At the end, all nodes must agree with each
// other and with a new node that has only the database.
func TestCluster(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	seed := testutil.Seed(t)
	server := pgtest.Start(t)
	c := harness.NewCluster(t, 3, server.URL)
	r := harness.StartWorkload(c, checker.Options{Carts: 36, Clients: 12, Rest: 12 * time.Millisecond, Seed: seed})
	// progress waits until the given numbers of further writes and reads have succeeded, and minDuration has passed.
	progress := func(what string, operations, reads int64, minDuration time.Duration) {
		t.Helper()
		began, before := time.Now(), r.Totals()
		harness.Await(t, what, func() bool {
			now := r.Totals()
			return now.Acknowledged >= before.Acknowledged+operations && now.Reads >= before.Reads+reads && time.Since(began) >= minDuration
		})
		now := r.Totals()
		t.Logf("%s: %d writes in %.1f s; totals: %v", what, now.Acknowledged-before.Acknowledged, time.Since(began).Seconds(), now)
	}

	progress("three nodes serve the workload", 500, 100, 0)
	c.Node(1).Kill()
	progress("two nodes serve after a kill", 500, 100, 0)
	c.Replace(1)
	progress("the replacement node serves", 500, 100, 0)

	server.Kill(t)
	before := r.Totals().ByPeers
	progress("the nodes serve without the database", 500, 100, 3*time.Second)
	c.Node(0).Kill()
	progress("two nodes serve without the database", 500, 100, 0)
	c.Replace(0)
	progress("a replacement node serves without the database", 300, 60, 0)
	if n := r.Totals().ByPeers - before; n < 500 {
		t.Errorf("peers acknowledged %d writes during the outage, want at least 500", n)
	}
	if doc := c.Node(1).Status(); doc.Store.Reachable {
		t.Errorf("status reports the killed database as reachable: %+v", doc.Store)
	}
	server.Restart(t)
	progress("the nodes serve with the restarted database", 500, 100, 0)

	stopped := c.Node(2)
	if code := stopped.Terminate(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, stopped.Output())
	}
	progress("two nodes serve after a graceful stop", 300, 60, 0)
	c.Replace(2)
	progress("the stopped node's replacement serves", 300, 60, 0)

	r.Stop()
	auditCtx, cancel := context.WithTimeout(t.Context(), time.Minute) // generous; the actual duration is logged
	defer cancel()
	verdict, totals := r.Audit(auditCtx), r.Totals()
	t.Logf("%v; totals: %v", verdict, totals)
	for _, finding := range verdict.Findings {
		t.Error(finding)
	}
	if !verdict.OK() {
		t.Error(verdict)
	}
	if n := totals.Retries["timeout"]; n > 0 {
		t.Errorf("%d requests timed out after %v", n, checker.DefaultTimeout)
	}
	last := make(map[string]harness.Response)
	for _, path := range r.Carts() {
		last[path] = c.Node(0).Must("GET", path, "")
	}

	// Stop all nodes at once, so that none can rely on a peer to flush its unsaved changes.
	for _, n := range c.Nodes {
		if err := n.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
	}
	for i, n := range c.Nodes {
		if code := n.ExitCode(); code != 0 {
			t.Errorf("node %d exited with code %d:\n%s", i, code, n.Output())
		}
	}
	fresh := harness.StartOn(t, "--database-url", server.URL)
	for path, a := range last {
		if got := fresh.Must("GET", path, ""); !harness.SameCart(got, a) {
			t.Errorf("from the database: got %d %s %s, want %s %s", got.Status, got.Header.Get("ETag"), got.Body, a.Header.Get("ETag"), a.Body)
		}
	}
	if t.Failed() {
		for i := range c.Nodes {
			t.Logf("node %d:\n%s", i, c.Node(i).Output())
		}
	}
}

// TestClusterNotDurable checks that a write that cannot be made durable is rejected promptly, and that its retry counts
// once. A write that neither a quorum nor the database holds must stay invisible.
func TestClusterNotDurable(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	server := pgtest.Start(t)
	c := harness.NewCluster(t, 3, server.URL)
	path := c.Node(0).Create(1)
	units := int64(1)
	add := func(i int, key string, headers ...string) (harness.Response, time.Duration) {
		t.Helper()
		began := time.Now()
		a := c.Node(i).Must("POST", path+"/line-items", `{"sku":"TEE-RED"}`, append(headers, "Idempotency-Key", key)...)
		return a, time.Since(began)
	}
	wantRejected := func(what string, a harness.Response, took, limit time.Duration) {
		t.Helper()
		if a.Status != http.StatusServiceUnavailable || a.Problem.Type != "/problems/not-durable" || a.Header.Get("Retry-After") == "" {
			t.Errorf("%s: got %d %v %s, want 503 not-durable with Retry-After", what, a.Status, a.Header, a.Body)
		}
		if took > limit {
			t.Errorf("%s: rejected too late, after %v", what, took)
		}
		t.Logf("%s: rejected after %v: %s", what, took.Round(time.Millisecond), a.Problem.Detail)
	}
	// retryAll retries each rejected write at every node, and checks that it counts once. The database must be back.
	retryAll := func(keys []string) {
		t.Helper()
		for _, key := range keys {
			for i := range c.Nodes {
				harness.Await(t, "the retry is acknowledged", func() bool {
					a, _ := add(i, key, "Cart-Durability", "database")
					return a.Status == http.StatusOK && a.Header.Get("Cart-Durability") == "database"
				})
			}
		}
		units += int64(len(keys))
		if a := c.Everywhere(path, time.Now().Add(5*time.Second)); a.Cart.TotalQuantity != units {
			t.Errorf("got %d units, want %d: %s", a.Cart.TotalQuantity, units, a.Body)
		}
	}

	for i := range c.Nodes { // make the cart resident on every node
		harness.Await(t, "the node has the cart", func() bool { return c.Node(i).Must("GET", path, "").Cart.TotalQuantity == 1 })
	}
	const (
		inTime = 4 * time.Second // the request timeout is 2 s
		atOnce = 2 * time.Second // takes 500 ms on an idle machine
	)
	gone, back := func() { server.Kill(t) }, func() { server.Restart(t) }
	hang, resume := func() { server.Pause(t) }, func() { server.Resume(t) }

	for _, test := range []struct {
		what        string
		fails, back func()
	}{{"gone", gone, back}, {"hanging", hang, resume}} {
		var keys []string
		for i := range c.Nodes {
			harness.Await(t, "the node reaches the database", func() bool { return c.Node(i).Status().Store.Reachable })
		}
		test.fails()
		for i := range c.Nodes {
			keys = append(keys, fmt.Sprint("database-", test.what, i))
			a, took := add(i, keys[i], "Cart-Durability", "database")
			wantRejected("database durability with the database "+test.what, a, took, inTime)
		}
		for i := range c.Nodes {
			if a, took := add(i, fmt.Sprint("peers-", test.what, i)); a.Status != http.StatusOK || !strings.HasPrefix(a.Header.Get("Cart-Durability"), "peers=") {
				t.Errorf("default durability: got %d %s after %v, want 200 acknowledged by peers", a.Status, a.Body, took)
			}
			units++
		}
		test.back()
		retryAll(keys)
	}

	c.Node(1).Kill()
	c.Node(2).Kill()
	c.Nodes = c.Nodes[:1]
	for _, test := range []struct {
		what        string
		fails, back func()
	}{{"hanging", hang, resume}, {"gone", gone, back}} {
		var keys []string
		harness.Await(t, "the node reaches the database", func() bool { return c.Node(0).ReadyStatus() == http.StatusOK })
		test.fails()
		for i := range 3 {
			keys = append(keys, fmt.Sprint("nobody-", test.what, i))
			a, took := add(0, keys[i])
			wantRejected("last surviving node with the database "+test.what, a, took, atOnce)
			if a := c.Node(0).Must("GET", path, ""); a.Status != http.StatusOK || a.Cart.TotalQuantity != units {
				t.Errorf("got %d %s, want only the durable units", a.Status, a.Body)
			}
		}
		test.back()
		retryAll(keys)
	}
}
