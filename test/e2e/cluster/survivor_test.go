//go:build e2e

package cluster

import (
	"fmt"
	"net/http"
	"strconv"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// localStoreRegion is a region whose nodes each have their own SQLite store.
type localStoreRegion struct {
	t     *testing.T
	key   string
	args  []string
	dirs  []string
	nodes []*harness.Process // indexed like dirs; nil if the node is not running
}

// start starts node i on its directory, and joins it to the running nodes.
func (f *localStoreRegion) start(i int) {
	f.t.Helper()
	args := append([]string{"--cluster-key-file", f.key, "--gossip-listen", "127.0.0.1:0", "--link-listen", "127.0.0.1:0"}, f.args...)
	for _, n := range f.nodes {
		if n != nil {
			args = append(args, "--join", n.Status().Node.GossipAddress)
		}
	}
	f.nodes[i] = harness.Start(f.t, f.dirs[i], args...)
}

// wantReadable waits until every non-nil node shows at least the given number of units in each cart.
func wantReadable(t *testing.T, nodes []*harness.Process, carts map[string]int64) {
	t.Helper()
	for path, units := range carts {
		for i, n := range nodes {
			if n == nil {
				continue
			}
			harness.Await(t, fmt.Sprintf("node %d shows %s", i, path), func() bool {
				a := n.Must("GET", path, "")
				return a.Status == http.StatusOK && a.Cart.TotalQuantity >= units
			})
		}
	}
}

// TestSurvivorsWithLocalStores kills a node right after its last response, and checks that the others show all writes
// that it acknowledged. The same must hold after all nodes are killed and restarted.
func TestSurvivorsWithLocalStores(t *testing.T) {
	t.Parallel()
	for _, tolerate := range []int{1, 2} {
		t.Run(fmt.Sprint("tolerate ", tolerate), func(t *testing.T) {
			t.Parallel()
			size := tolerate + 1
			f := &localStoreRegion{t: t, key: harness.NewKey(t), args: []string{"--tolerate", strconv.Itoa(tolerate)}, nodes: make([]*harness.Process, size)}
			for range size {
				f.dirs = append(f.dirs, t.TempDir())
			}
			ready := func() {
				t.Helper()
				for _, n := range f.nodes {
					harness.Await(t, "all nodes are linked and ready", func() bool { return n.Status().Linked == size-1 && n.ReadyStatus() == http.StatusOK })
				}
			}
			for i := range size {
				f.start(i)
			}
			ready()
			carts := make(map[string]int64)
			for range 20 {
				carts[f.nodes[0].Create(3)] = 3
			}
			f.nodes[0].Kill()
			f.nodes[0] = nil
			wantReadable(t, f.nodes, carts)

			f.start(0)
			ready()
			for i, n := range f.nodes {
				n.Kill()
				f.nodes[i] = nil
			}
			for i := range size {
				f.start(size - 1 - i)
			}
			ready()
			wantReadable(t, f.nodes, carts)
			f.nodes[1].Kill()
			f.nodes[1] = nil
			wantReadable(t, f.nodes, carts)
		})
	}
}

// TestSurvivorsWithoutDatabase kills a node right after its last response during a database outage. The other nodes
// must show all writes that it acknowledged.
func TestSurvivorsWithoutDatabase(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	c := harness.NewCluster(t, 3, server.URL, "--tolerate", "2")
	server.Stop(t)
	carts := make(map[string]int64)
	for range 20 {
		carts[c.Node(0).Create(3)] = 3
	}
	c.Node(0).Kill()
	wantReadable(t, []*harness.Process{nil, c.Node(1).Process, c.Node(2).Process}, carts)
	server.Restart(t)
}
