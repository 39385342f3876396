//go:build e2e

package cluster

import (
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"

	"cartd/internal/ops/status"
	"cartd/test/internal/harness"
)

const (
	unfinishedHandover = "stopped before it had handed over its carts"
	lostWithOthers     = "was lost together with other nodes"
)

// grow adds a node with extra flags, without waiting until it is ready.
func grow(c *harness.Cluster, args ...string) *harness.ClusterNode {
	c.T.Helper()
	common := c.Args
	defer func() { c.Args = common }()
	c.Args = slices.Concat(common, args)
	n := c.Launch()
	c.Nodes = append(c.Nodes, n)
	return n
}

func createCarts(n *harness.ClusterNode, count int) (paths []string) {
	for range count {
		paths = append(paths, n.Create(1))
	}
	return paths
}

func wantCarts(t *testing.T, n *harness.ClusterNode, paths []string) {
	t.Helper()
	for _, path := range paths {
		if a := n.Must("GET", path, ""); a.Status != http.StatusOK || a.Cart.TotalQuantity != 1 {
			t.Fatalf("%s: got %d %s, want one unit", path, a.Status, a.Body)
		}
	}
}

// awaitCarts is like wantCarts, but retries a 503 as clients do.
func awaitCarts(t *testing.T, n *harness.ClusterNode, paths []string) {
	t.Helper()
	for _, path := range paths {
		harness.Await(t, "the cart is available", func() bool { return n.Must("GET", path, "").Status != http.StatusServiceUnavailable })
	}
	wantCarts(t, n, paths)
}

// stopTogether stops some nodes at once, requires an exit code, and removes them from the cluster.
func stopTogether(c *harness.Cluster, wantCode int, nodes ...*harness.ClusterNode) {
	c.T.Helper()
	signalAll(c.T, syscall.SIGTERM, nodes)
	awaitExits(c, wantCode, nodes)
}

func signalAll(tb testing.TB, signal syscall.Signal, nodes []*harness.ClusterNode) {
	tb.Helper()
	for _, n := range nodes {
		harness.NoError(tb, n.Cmd.Process.Signal(signal))
	}
}

func awaitExits(c *harness.Cluster, wantCode int, nodes []*harness.ClusterNode) {
	c.T.Helper()
	for _, n := range nodes {
		if code := n.ExitCode(); code != wantCode {
			c.T.Fatalf("got exit code %d, want %d:\n%s", code, wantCode, n.Output())
		}
	}
	c.Nodes = slices.DeleteFunc(slices.Clone(c.Nodes), func(n *harness.ClusterNode) bool { return slices.Contains(nodes, n) })
}

func TestReplaceAllNodesWithLocalStores(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "", "--drain-time", "0s")
	carts := createCarts(c.Node(0), 300)
	for range 2 { // so that each handover needs all of them, and none can miss its end
		grow(c)
	}
	c.AwaitLinked()
	c.Placed()

	// The new nodes stall as the old ones begin to stop, which stands in for a store that takes long to copy.
	old, replacements := c.Nodes[:3], c.Nodes[3:]
	for _, n := range replacements {
		n.Freeze()
	}
	signalAll(t, syscall.SIGTERM, old)
	for _, n := range old {
		harness.Await(t, "the node waits or exits", func() bool { return n.Ended() || strings.Contains(n.Output(), "delaying shutdown") })
	}
	signalAll(t, syscall.SIGCONT, replacements)
	awaitExits(c, 0, old)
	c.AwaitLinked()
	awaitCarts(t, c.Node(0), carts)
	for _, n := range c.Nodes {
		if len(n.Status().Departures) > 0 || hasFinding(n.Process, "is gone") {
			t.Errorf("a clean stop is reported: %v", status.Judge(new(n.Status())))
		}
	}
	stopTogether(c, 0, c.Nodes...)
}

func TestUnfinishedHandover(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 0, "", "--drain-time", "0s")
	witnessDir, leaverDir := t.TempDir(), t.TempDir()
	slow, witness := grow(c), grow(c, "--data-dir", witnessDir)
	leaveTooEarly := func() (address string) {
		t.Helper()
		leaver := grow(c, "--data-dir", leaverDir, "--flush-time", "1s")
		c.AwaitLinked()
		c.Placed()
		harness.Await(t, "no handover is reported", func() bool { return !hasFinding(witness.Process, unfinishedHandover) })
		// The leaver must give up before gossip declares the frozen node dead. An unfinished announcement would delay it.
		harness.Await(t, "the leaver has announced its state", func() bool { return strings.Contains(leaver.Output(), `"msg":"active"`) })
		slow.Freeze()
		leaver.Create(1)
		stopTogether(c, 1, leaver)
		harness.NoError(t, slow.Cmd.Process.Signal(syscall.SIGCONT))
		if !strings.Contains(leaver.Output(), "keep its --data-dir, start it again") {
			t.Errorf("the log has no remedy:\n%s", leaver.Output())
		}
		c.AwaitLinked()
		witness.AwaitStatus(t, leaver.Gossip+" "+unfinishedHandover)
		return leaver.Gossip
	}

	leaveTooEarly()
	stopTogether(c, 0, witness)
	slow.AwaitStatus(t, witness.Gossip+" "+unfinishedHandover) // it may have been the last node that knew
	witness = grow(c, "--data-dir", witnessDir)
	c.AwaitLinked()
	if !hasFinding(witness.Process, unfinishedHandover) {
		t.Error("a restart has cleared the finding")
	}

	address := leaveTooEarly() // it first returns, at another address
	admin := strings.TrimPrefix(slow.Admin, "http://")
	for _, wantCode := range []int{0, 1} {
		if code, stdout, stderr := harness.Cartd(t, "members", "forget", address, "--admin", admin); code != wantCode {
			t.Fatalf("got exit code %d, want %d: %s%s", code, wantCode, stdout, stderr)
		}
	}
	if hasFinding(witness.Process, unfinishedHandover) {
		t.Error("the accepted loss is still reported")
	}
}

func TestHandoverFinishesWhileWitnessIsStopped(t *testing.T) {
	t.Parallel()
	// With more nodes than replicas, the leaver still waits for the frozen node once gossip has declared it dead.
	c := harness.NewCluster(t, 0, "", "--drain-time", "0s", "--replicas", "2")
	witnessDir, leaverDir := t.TempDir(), t.TempDir()
	slow, witness := grow(c), grow(c, "--data-dir", witnessDir)
	leaver := grow(c, "--data-dir", leaverDir, "--flush-time", "1s")
	c.AwaitLinked()
	c.Placed()
	slow.Freeze()
	leaver.Create(1)
	stopTogether(c, 1, leaver)
	harness.NoError(t, slow.Cmd.Process.Signal(syscall.SIGCONT))
	c.AwaitLinked()
	witness.AwaitStatus(t, unfinishedHandover)
	stopTogether(c, 0, witness)

	leaver = grow(c, "--data-dir", leaverDir)
	c.AwaitLinked()
	stopTogether(c, 0, leaver)
	grow(c, "--data-dir", leaverDir)
	witness = grow(c, "--data-dir", witnessDir)
	c.AwaitLinked()
	harness.Await(t, "no handover is reported", func() bool { return !hasFinding(witness.Process, unfinishedHandover) })
}

// A node may return to a region in which others own its carts.
func TestReturningStoreIsHandedOver(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 0, "", "--drain-time", "0s", "--replicas", "2")
	dir := t.TempDir()
	grow(c)
	grow(c, "--data-dir", dir)
	c.AwaitLinked()
	carts := createCarts(c.Node(1), 50)
	stopTogether(c, 0, c.Nodes...)

	for range 3 {
		grow(c)
	}
	c.AwaitLinked()
	returned := grow(c, "--data-dir", dir)
	c.AwaitLinked()
	stopTogether(c, 0, returned)
	awaitCarts(t, c.Node(0), carts)
}

func TestLostStoresAreReported(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 2, "", "--drain-time", "0s")
	witness, dir := c.Node(0), t.TempDir()
	returning, gone := grow(c, "--data-dir", dir), grow(c)
	c.AwaitLinked()
	c.Placed()
	c.Nodes = c.Nodes[:2]

	returning.Kill()
	gone.Kill()
	witness.AwaitStatus(t, returning.Gossip+" "+lostWithOthers)
	witness.AwaitStatus(t, gone.Gossip+" "+lostWithOthers)

	admin := strings.TrimPrefix(witness.Admin, "http://")
	c.AwaitLinked()
	if code, stdout, stderr := harness.Cartd(t, "members", "forget", gone.Gossip, "--admin", admin); code != 0 {
		t.Fatalf("got exit code %d, want 0: %s%s", code, stdout, stderr)
	}
	if got := c.Node(1).Status().Departures; len(got) != 1 || got[0].Node != returning.Gossip {
		t.Errorf("got the departures %v, want only %s", got, returning.Gossip)
	}
	returning = grow(c, "--data-dir", dir)
	for _, n := range c.Nodes[:2] {
		harness.Await(t, "no loss is reported", func() bool { return len(n.Status().Departures) == 0 })
	}

	returning.Kill()
	c.Nodes = c.Nodes[:2]
	c.AwaitLinked()
	if got := witness.Status().Departures; len(got) > 0 {
		t.Errorf("a single crash is reported: %v", got)
	}
}

func TestStopAfterTwoFailures(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 5, "", "--drain-time", "0s", "--flush-time", "25s") // less than a lost site keeps its slots
	c.Placed()
	carts := createCarts(c.Node(0), 50)
	c.Node(3).Kill()
	c.Node(4).Kill()
	stopTogether(c, 0, c.Node(0))
	awaitCarts(t, c.Node(0), carts)
}
