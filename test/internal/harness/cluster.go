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

	"cartd/cart"
	"cartd/internal/ops/status"
)

// Cluster is the nodes of a region, each a process, on one database.
type Cluster struct {
	T    testing.TB
	URL  string // of the database; none: each node has a file
	Key  string // the file
	Args []string

	mu    sync.Mutex
	Nodes []*ClusterNode // one that died stays until it is replaced
}

// ClusterNode is a process in a [Cluster].
type ClusterNode struct {
	*Process
	Gossip, WAN, StartID string // WAN is empty without --wan-listen
}

// NewCluster starts so many nodes, with further arguments. They are ready then.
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
	return c
}

// AwaitLinked returns when all nodes are ready, and linked with each other and nobody else.
func (c *Cluster) AwaitLinked() {
	c.T.Helper()
	for _, n := range c.Nodes {
		Await(c.T, "all nodes are linked and ready", func() bool { return n.Status().Linked == len(c.Nodes)-1 && n.ReadyStatus() == http.StatusOK })
	}
}

// Launch starts a node that joins those that are there.
func (c *Cluster) Launch() *ClusterNode {
	c.T.Helper()
	cartd, _ := Build(c.T)
	return c.LaunchProgram(cartd, "127.0.0.1:0")
}

// LaunchProgram starts a node from any build of cartd, at the given gossip address.
func (c *Cluster) LaunchProgram(cartd, gossipAt string) *ClusterNode {
	c.T.Helper()
	where := []string{"--database-url", c.URL}
	if c.URL == "" {
		where = []string{"--data-dir", c.T.TempDir()}
	}
	args := append(append(ServeArgs(), where...), "--cluster-key-file", c.Key, "--gossip-listen", gossipAt, "--link-listen", "127.0.0.1:0")
	args = append(args, c.Args...)
	for _, n := range c.Nodes {
		args = append(args, "--join", n.Gossip)
	}
	n := &ClusterNode{Process: LaunchCommand(c.T, exec.Command(cartd, args...))}
	if n.API == "" {
		c.T.Fatalf("cartd did not start:\n%s", n.Output())
	}
	z := n.Status()
	n.Gossip, n.WAN, n.StartID = z.Node.GossipAddress, z.WANAddress, z.Node.StartID
	return n
}

// Replace starts a process in the place of one that has ended, and returns when it is ready.
func (c *Cluster) Replace(i int) {
	c.T.Helper()
	n := c.Launch()
	if old := c.Node(i); n.StartID == old.StartID {
		c.T.Errorf("the new process has the start id of the old one, %s", n.StartID)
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

// Everywhere returns when all nodes show the same of a cart, by ETag and byte for byte, and returns that.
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
				c.T.Errorf("node %d shows %d %s %s", i, a.Status, a.Header.Get("ETag"), a.Body)
			}
			c.T.Fatalf("%s is not the same everywhere in time", path)
		}
		<-time.After(20 * time.Millisecond)
	}
}

// Roles returns the first owner of a cart, and the nodes that do not own it.
func (c *Cluster) Roles(path string) (first *ClusterNode, strangers []*ClusterNode) {
	c.T.Helper()
	answered := make(map[*ClusterNode]int64)
	for _, n := range c.Nodes {
		answered[n] = n.Status().Forwards.ForOthers
	}
	for _, n := range c.Nodes {
		before := n.Status().Forwards.Forwarded
		if a := n.Must("GET", path, ""); a.Status != http.StatusOK {
			c.T.Fatalf("%d %s", a.Status, a.Body)
		}
		if n.Status().Forwards.Forwarded > before {
			strangers = append(strangers, n)
		}
	}
	for _, n := range c.Nodes {
		if n.Status().Forwards.ForOthers > answered[n] {
			return n, strangers
		}
	}
	c.T.Fatalf("of %d nodes %d do not own the cart, and nobody answered for another", len(c.Nodes), len(strangers))
	return nil, nil
}

// Placed returns when every node is active for all others.
func (c *Cluster) Placed() {
	c.T.Helper()
	for _, n := range c.Nodes {
		Await(c.T, "all nodes are active", func() bool {
			z := n.Status()
			return len(z.Members) == len(c.Nodes)-1 && !slices.ContainsFunc(append(z.Members, *z.Node), func(m status.Member) bool { return m.State != "active" })
		})
	}
}

// KillAll kills the nodes of a region, which has none then that is to be counted on.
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

// Row returns the encoded state that the database has of a cart.
func (c *Cluster) Row(path string) (state []byte) {
	c.T.Helper()
	id, err := cart.ParseID(strings.TrimPrefix(path, "/v1/carts/"))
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
