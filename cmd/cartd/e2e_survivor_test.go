package main

import (
	"fmt"
	"net/http"
	"strconv"
	"testing"

	"cartd/internal/testutil/pgtest"
)

// files is a region of nodes that keep a file each.
type files struct {
	t     *testing.T
	key   string
	args  []string
	dirs  []string
	nodes []*process // by directory; nil where none runs
}

// start starts a node on a directory, which joins those that run.
func (f *files) start(i int) {
	f.t.Helper()
	args := append([]string{"--cluster-key-file", f.key, "--gossip-listen", "127.0.0.1:0", "--link-listen", "127.0.0.1:0"}, f.args...)
	for _, n := range f.nodes {
		if n != nil {
			args = append(args, "--join", n.status().Node.GossipAddress)
		}
	}
	f.nodes[i] = start(f.t, f.dirs[i], args...)
}

// wantReadable waits until every node shows so many units in each cart.
func wantReadable(t *testing.T, nodes []*process, carts map[string]int64) {
	t.Helper()
	for path, units := range carts {
		for i, n := range nodes {
			if n == nil {
				continue
			}
			await(t, fmt.Sprintf("node %d shows %s", i, path), func() bool {
				a := n.must("GET", path, "")
				return a.status == http.StatusOK && a.cart.TotalQuantity >= units
			})
		}
	}
}

// A region of nodes on files: one is killed with the last answer, and the others show what it has acknowledged. So it is when
// all were killed and have started again.
func TestSurvivorsOnFiles(t *testing.T) {
	t.Parallel()
	for _, tolerate := range []int{1, 2} {
		t.Run(fmt.Sprint("tolerate ", tolerate), func(t *testing.T) {
			t.Parallel()
			size := tolerate + 1
			f := &files{t: t, key: newKey(t), args: []string{"--tolerate", strconv.Itoa(tolerate)}, nodes: make([]*process, size)}
			for range size {
				f.dirs = append(f.dirs, t.TempDir())
			}
			ready := func() {
				t.Helper()
				for _, n := range f.nodes {
					await(t, "all nodes are linked and ready", func() bool { return n.status().Linked == size-1 && n.readyStatus() == http.StatusOK })
				}
			}
			for i := range size {
				f.start(i)
			}
			ready()
			carts := make(map[string]int64)
			for range 20 {
				carts[f.nodes[0].create(3)] = 3
			}
			f.nodes[0].kill()
			f.nodes[0] = nil
			wantReadable(t, f.nodes, carts)

			f.start(0)
			ready()
			for i, n := range f.nodes {
				n.kill()
				f.nodes[i] = nil
			}
			for i := range size {
				f.start(size - 1 - i)
			}
			ready()
			wantReadable(t, f.nodes, carts)
			f.nodes[1].kill()
			f.nodes[1] = nil
			wantReadable(t, f.nodes, carts)
		})
	}
}

// A region whose database is away: one node is killed with the last answer, and the others show what it has acknowledged.
func TestSurvivorsWithoutDatabase(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	c := newCluster(t, 3, server.URL, "--tolerate", "2")
	server.Stop(t)
	carts := make(map[string]int64)
	for range 20 {
		carts[c.node(0).create(3)] = 3
	}
	c.node(0).kill()
	wantReadable(t, []*process{nil, c.node(1).process, c.node(2).process}, carts)
	server.Restart(t)
}
