package harness

import (
	"errors"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/rules"
	"cartd/internal/ops/status"
)

// Cluster is a region whose nodes run as separate processes and share one database.
type Cluster struct {
	T    testing.TB
	URL  string // database URL; if empty, each node has a local store
	Key  string // path of the cluster key file
	Args []string

	launcher func(cartd string, args []string) *Process // if set, starts the nodes instead of LaunchCommand

	mu    sync.Mutex
	Nodes []*ClusterNode // a dead node stays listed until it is replaced
}

// ClusterNode is a process in a [Cluster].
type ClusterNode struct {
	*Process
	Gossip, WAN, StartID string // WAN is empty without --wan-listen
}

// NewCluster starts size nodes with the extra flags in args, and waits until they are linked and ready.
func NewCluster(t testing.TB, size int, url string, args ...string) *Cluster {
	t.Helper()
	return NewClusterWith(t, NewKey(t), size, url, args...)
}

// NewClusterWith is like [NewCluster], for one of several regions that share a key.
func NewClusterWith(t testing.TB, key string, size int, url string, args ...string) *Cluster {
	t.Helper()
	c := &Cluster{T: t, URL: url, Key: key, Args: args}
	for range size {
		n := c.Launch()
		c.Nodes = append(c.Nodes, n)
	}
	c.AwaitLinked()
	c.awaitLedgers()
	return c
}

// AwaitLinked waits until every node is ready and is linked to exactly the cluster's other nodes.
func (c *Cluster) AwaitLinked() {
	c.T.Helper()
	for _, n := range c.Nodes {
		Await(c.T, "all nodes are linked and ready", func() bool { return n.Status().Linked == len(c.Nodes)-1 && n.ReadyStatus() == http.StatusOK })
	}
}

// Launch starts a node that joins the existing nodes. It does not add the node to c.Nodes.
func (c *Cluster) Launch() *ClusterNode {
	c.T.Helper()
	cartd, _ := Build(c.T)
	return c.LaunchProgram(cartd, "127.0.0.1:0")
}

// LaunchProgram starts a node from any build of cartd, at the given gossip address.
func (c *Cluster) LaunchProgram(cartd, gossipAt string) *ClusterNode {
	c.T.Helper()
	storeArgs := []string{"--database-url", c.URL}
	if c.URL == "" {
		storeArgs = []string{"--data-dir", c.T.TempDir()}
	}
	args := append(append(ServeArgs(), storeArgs...), "--cluster-key-file", c.Key, "--gossip-listen", gossipAt, "--link-listen", "127.0.0.1:0")
	args = append(args, c.Args...)
	for _, n := range c.Nodes {
		args = append(args, "--join", n.Gossip)
	}
	n := &ClusterNode{Process: c.launch(cartd, args)}
	if n.API == "" {
		c.T.Fatalf("cartd did not start:\n%s", n.Output())
	}
	doc := n.Status()
	n.Gossip, n.WAN, n.StartID = doc.Node.GossipAddress, doc.WANAddress, doc.Node.StartID
	return n
}

func (c *Cluster) launch(cartd string, args []string) *Process {
	c.T.Helper()
	if c.launcher != nil {
		return c.launcher(cartd, args)
	}
	return LaunchCommand(c.T, exec.Command(cartd, args...))
}

// Replace starts a new process in place of node i, which must have exited, and waits until it is ready.
func (c *Cluster) Replace(i int) {
	c.T.Helper()
	n := c.Launch()
	if old := c.Node(i); n.StartID == old.StartID {
		c.T.Errorf("the new process reuses start id %s", n.StartID)
	}
	Await(c.T, "the new node is ready", func() bool { return n.ReadyStatus() == http.StatusOK })
	c.Set(i, n)
}

// Set replaces node i. It is safe to call while shoppers use the cluster.
func (c *Cluster) Set(i int, n *ClusterNode) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Nodes[i] = n
}

// Node returns the current node i.
func (c *Cluster) Node(i int) *ClusterNode {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.Nodes[i]
}

// Everywhere waits until all nodes return the same ETag and body for the cart at path, and returns that response. It
// ends the test if they still differ at deadline.
func (c *Cluster) Everywhere(path string, deadline time.Time) Response {
	c.T.Helper()
	for {
		all := make([]Response, len(c.Nodes))
		equal := true
		for i := range c.Nodes {
			a, err := c.Node(i).Call("GET", path, "")
			if err != nil {
				c.T.Fatal(err)
			}
			all[i] = a
			equal = equal && SameCart(a, all[0])
		}
		if equal {
			return all[0]
		}
		if time.Now().After(deadline) {
			for i, a := range all {
				c.T.Errorf("node %d returns %d %s %s", i, a.Status, a.Header.Get("ETag"), a.Body)
			}
			c.T.Fatalf("timed out waiting for %s to converge", path)
		}
		<-time.After(20 * time.Millisecond)
	}
}

// Roles returns the first owner of the cart at path, and the nodes that do not own it. It identifies them by reading
// the cart at every node and comparing the forwarding counters.
func (c *Cluster) Roles(path string) (first *ClusterNode, nonOwners []*ClusterNode) {
	c.T.Helper()
	servedForPeers := make(map[*ClusterNode]int64)
	for _, n := range c.Nodes {
		servedForPeers[n] = n.Status().Forwards.ForOthers
	}
	for _, n := range c.Nodes {
		before := n.Status().Forwards.Forwarded
		if a := n.Must("GET", path, ""); a.Status != http.StatusOK {
			c.T.Fatalf("got %d %s, want 200", a.Status, a.Body)
		}
		if n.Status().Forwards.Forwarded > before {
			nonOwners = append(nonOwners, n)
		}
	}
	for _, n := range c.Nodes {
		if n.Status().Forwards.ForOthers > servedForPeers[n] {
			return n, nonOwners
		}
	}
	c.T.Fatalf("no node served a forwarded request (%d nodes, %d non-owners)", len(c.Nodes), len(nonOwners))
	return nil, nil
}

// Placed waits until every node sees all members as active.
func (c *Cluster) Placed() {
	c.T.Helper()
	for _, n := range c.Nodes {
		Await(c.T, "all nodes are active", func() bool {
			doc := n.Status()
			return len(doc.Members) == len(c.Nodes)-1 && !slices.ContainsFunc(append(doc.Members, *doc.Node), func(m status.Member) bool { return m.State != "active" })
		})
	}
}

// KillAll kills all nodes of the region.
func (c *Cluster) KillAll() {
	for i := range c.Nodes {
		c.Node(i).Kill()
	}
}

// Signal sends a signal to all nodes.
func (c *Cluster) Signal(s syscall.Signal) {
	c.T.Helper()
	for i := range c.Nodes {
		if err := c.Node(i).Cmd.Process.Signal(s); err != nil {
			c.T.Fatal(err)
		}
	}
}

// Row returns the encoded state in the cart's database row.
func (c *Cluster) Row(path string) (state []byte) {
	c.T.Helper()
	id, err := rules.ParseID(strings.TrimPrefix(path, "/v1/carts/"))
	if err != nil {
		c.T.Fatal(err)
	}
	ctx := c.T.Context()
	conn, err := pgx.Connect(ctx, c.URL)
	if err != nil {
		c.T.Fatal(err)
	}
	err = conn.QueryRow(ctx, "SELECT state FROM carts WHERE id = $1", id[:]).Scan(&state)
	if err := errors.Join(err, conn.Close(ctx)); err != nil {
		c.T.Fatal(err)
	}
	return state
}
