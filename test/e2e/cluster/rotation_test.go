//go:build e2e

package cluster

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"cartd/gossip"
	"cartd/internal/ops/status"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestKeyRotation rotates the cluster key of three processes by editing their key files, as an operator would. Every
// write must be acknowledged meanwhile, and the old key must be rejected afterwards.
func TestKeyRotation(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	t.Run("files", func(t *testing.T) { testKeyRotation(t, "") }) // with local stores, every write needs a working link
	t.Run("two owners", func(t *testing.T) { testKeyRotation(t, pgtest.New(t), "--replicas", "2") })
}

func testKeyRotation(t *testing.T, url string, args ...string) {
	oldKey := gossip.GenerateKey()
	c := &harness.Cluster{T: t, URL: url, Args: args}
	var files, admins []string
	for range 3 {
		c.Key = filetest.New(t, oldKey.Text()+"\n")
		n := c.Launch()
		c.Nodes, files, admins = append(c.Nodes, n), append(files, c.Key), append(admins, "--admin", strings.TrimPrefix(n.Admin, "http://"))
	}
	for _, n := range c.Nodes {
		harness.Await(t, "all nodes are linked and ready", func() bool { return n.Status().Linked == 2 && n.ReadyStatus() == http.StatusOK })
	}
	path := c.Node(0).Create(1)
	units := atomic.Int64{}
	units.Store(1)
	ctx, stop := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	defer writing.Wait()
	defer stop()
	for _, n := range c.Nodes {
		writing.Go(func() {
			ticker := time.NewTicker(10 * time.Millisecond)
			defer ticker.Stop()
			for ctx.Err() == nil {
				a, err := n.Call("POST", path+"/line-items", `{"sku":"TEE-RED"}`)
				if err != nil || a.Status != http.StatusOK {
					t.Errorf("write failed: %d %s %v", a.Status, a.Body, err)
					return
				}
				units.Add(1)
				<-ticker.C
			}
		})
	}
	more := func() {
		t.Helper()
		before := units.Load()
		harness.Await(t, "writes are acknowledged", func() bool { return units.Load() > before+100 })
	}
	// keys runs "cartd keys" until it succeeds. The command fails while the nodes are not ready for that step.
	keys := func(args ...string) {
		t.Helper()
		output := ""
		harness.Await(t, strings.Join(args, " "), func() bool {
			code, stdout, stderr := harness.CartdWithInput(t, "", append(append([]string{"keys"}, args...), admins...)...)
			if code == 0 {
				return true
			}
			if stdout+stderr != output {
				output = stdout + stderr
				t.Logf("%s: %s", strings.Join(args, " "), output)
			}
			return false
		})
	}

	more()
	_, fresh, _ := harness.CartdWithInput(t, "", "keys", "add", files[0], "--show")
	key, err := gossip.ParseKey(fresh)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files[1:] {
		if code, _, stderr := harness.CartdWithInput(t, fresh, "keys", "add", file, "--key-file", "-"); code != 0 {
			t.Fatal(stderr)
		}
	}
	fingerprint := key.Fingerprint().String()
	for _, file := range files {
		keys("use", file, fingerprint)
	}
	if err := c.Node(0).Cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	more()
	for _, file := range files {
		keys("remove", file, oldKey.Fingerprint().String())
	}
	for i, n := range c.Nodes {
		harness.Await(t, "all nodes use only the new key", func() bool {
			doc := n.Status()
			for _, m := range append(doc.Members, *doc.Node) {
				if fmt.Sprint(m.Keys) != "["+fingerprint+"]" {
					return false
				}
			}
			for _, l := range doc.Links {
				if !l.Up || l.Key != fingerprint {
					return false
				}
			}
			return doc.Linked == 2
		})
		if f := n.Status().Files[status.ClusterKeysFile]; f.Failures != 0 || f.Changes == 0 {
			t.Errorf("node %d did not reload its key file cleanly: %+v", i, f)
		}
	}
	keys("status")
	more()
	stop()
	writing.Wait()
	if a := c.Everywhere(path, time.Now().Add(5*time.Second)); a.Cart.TotalQuantity != units.Load() {
		t.Errorf("got %d units, want %d", a.Cart.TotalQuantity, units.Load())
	}
	for i, n := range c.Nodes {
		for reason, count := range n.Status().Refused.Network {
			if count != 0 {
				t.Errorf("node %d rejected network traffic %d times: %s", i, count, reason)
			}
		}
	}

	c.Key = filetest.New(t, oldKey.Text())
	outsider := c.Launch()
	harness.Await(t, "the old key is rejected", func() bool { return c.Node(0).Status().Refused.Network["gossip-key"] > 0 })
	if doc := outsider.Status(); len(doc.Members) != 0 || doc.Linked != 0 {
		t.Errorf("a node with the old key sees members %v", doc.Members)
	}
	for i, n := range append(c.Nodes, outsider) {
		if doc := n.Status(); n != outsider && doc.Linked != 2 {
			t.Errorf("node %d has %d links, want 2", i, doc.Linked)
		}
		for _, k := range []gossip.Key{oldKey, key} {
			if strings.Contains(n.Output(), k.Text()[:40]) {
				t.Errorf("the log of node %d contains a cluster key", i)
			}
		}
	}
	t.Logf("%d writes", units.Load())
}
