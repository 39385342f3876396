//go:build e2e

package demo

import (
	"io/fs"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/internal/demo"
	"cartd/internal/demo/history"
	"cartd/internal/node"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// finish stops the demo, which must exit with 0.
func (d *demonstration) finish() {
	d.t.Helper()
	d.stop()
	if code := <-d.done; code != 0 {
		d.t.Errorf("exit code %d: %s", code, d.out)
	}
}

func (d *demonstration) state() (s demo.State) {
	d.t.Helper()
	d.call("GET", "/demo/state", "", &s)
	return s
}

// logFile returns the file in which the nodes log. Their directories are beside it.
func (d *demonstration) logFile() string {
	return regexp.MustCompile(`they log to (\S+)`).FindStringSubmatch(d.out.String())[1]
}

// create creates an empty cart at eu-1.
func (d *demonstration) create() (id string) {
	d.t.Helper()
	var c client.Cart
	if status := d.call("POST", "/demo/nodes/eu-1/v1/carts", `{"currency":"EUR"}`, &c); status != http.StatusCreated {
		d.t.Fatalf("create a cart: %d", status)
	}
	return c.ID
}

// lastWrite returns the steps of a cart's latest write.
func (d *demonstration) lastWrite(cart string) func() history.Write {
	d.t.Helper()
	var h history.History
	d.call("GET", "/demo/carts/"+cart+"/history", "", &h)
	if h.LastWrite == nil {
		d.t.Fatal("the cart has no write to follow")
	}

	return func() (w history.Write) {
		d.call("GET", "/demo/carts/"+cart+"/writes/"+h.LastWrite.ID, "", &w)
		return w
	}
}

// addAndAwaitSave adds a unit at eu-1, and waits until all stores have it.
func (d *demonstration) addAndAwaitSave(cart string) {
	d.t.Helper()
	d.add("eu-1", cart)
	write := d.lastWrite(cart)
	harness.Await(d.t, "the write is saved", func() bool { return len(write().Open) == 0 })
}

func (d *demonstration) setNodes(state demo.Life, nodes ...string) {
	d.t.Helper()
	for _, name := range nodes {
		d.change("PATCH", "nodes/"+name, `{"state":"`+string(state)+`"}`)
	}
}

func (d *demonstration) awaitReady() {
	d.t.Helper()
	harness.Await(d.t, "all nodes are ready", func() bool {
		return !slices.ContainsFunc(d.state().Nodes, func(n demo.NodeState) bool { return !n.Ready })
	})
}

// TestKillOnPostgreSQLIsReal checks that a killed node keeps nothing. A write survives one kill, but not that of all its
// holders.
func TestKillOnPostgreSQLIsReal(t *testing.T) {
	shared := t.TempDir()
	_, url := pgtest.StartOnTCP(t)
	t.Setenv("TMPDIR", shared) // where every node looks for spill files
	d := startDemonstration(t, "--regions", "eu", "--no-load", "--database-url", url)
	cart := d.create()
	d.addAndAwaitSave(cart)

	d.change("PATCH", "stores/eu", `{"stopped":true}`)
	d.add("eu-1", cart)
	survivor := d.lastWrite(cart)
	if got := d.state().Stores[0]; !got.Stopped || got.Unsaved != 1 {
		t.Errorf("got the store %+v, want it stopped with one unsaved cart", got)
	}
	d.setNodes(demo.Killed, "eu-1")
	d.change("POST", "heal", "")
	harness.Await(t, "the peer has saved the write", func() bool { return len(survivor().Open) == 0 && d.state().Stores[0].Unsaved == 0 })
	if steps := survivor().Steps; steps[len(steps)-1].Node != "eu-2" {
		t.Errorf("got the steps %+v, want a save by eu-2 at their end", steps)
	}

	// A node must also start while its database is stopped.
	d.change("PATCH", "stores/eu", `{"stopped":true}`)
	d.setNodes(demo.Running, "eu-1")
	d.change("PATCH", "stores/eu", `{"stopped":false}`)
	d.awaitReady()

	d.change("PATCH", "stores/eu", `{"stopped":true}`)
	if got := d.add("eu-1", cart).TotalQuantity; got != 3 {
		t.Fatalf("the cart has %d units, want 3", got)
	}
	lost := d.lastWrite(cart)
	d.setNodes(demo.Killed, "eu-1", "eu-2")
	d.change("PATCH", "stores/eu", `{"stopped":false}`)
	d.setNodes(demo.Running, "eu-1", "eu-2")
	d.awaitReady()

	for _, name := range []string{"eu-1", "eu-2"} {
		if got := d.quantity(name, cart); got != 2 {
			t.Errorf("%s shows %d units, want the 2 that were saved", name, got)
		}
	}
	if !lost().Lost {
		t.Errorf("the write is not reported as lost: %+v", lost())
	}
	harness.NoError(t, filepath.WalkDir(shared, func(path string, _ fs.DirEntry, _ error) error {
		if strings.Contains(path, node.UnsavedPrefix) {
			t.Errorf("the spill file %s remains", path)
		}
		return nil
	}))
	d.finish()
}

// TestVerifyOnPostgreSQL also checks that the demo's own audit finds its background writes, although a database is stopped
// when the demo ends.
func TestVerifyOnPostgreSQL(t *testing.T) {
	t.Parallel()
	_, cartload := harness.Build(t)
	_, url := pgtest.StartOnTCP(t)
	d := startDemonstration(t, "--regions", "eu,us", "--database-url", url)

	args := []string{"verify", "--follow-ready", "--duration", "15s", "--rest", "200ms", "--clients", "8"}
	for _, name := range []string{"eu-1", "eu-2", "us-1", "us-2"} {
		args = append(args, name[:2]+"="+d.url+"/demo/nodes/"+name)
	}
	out := new(harness.LogBuffer)
	verify := exec.CommandContext(t.Context(), cartload, args...)
	verify.Stdout, verify.Stderr = out, out
	harness.NoError(t, verify.Start())

	harness.Await(t, "cartload reports progress", func() bool { return strings.Contains(out.String(), "writes acknowledged") })
	d.change("PATCH", "stores/eu", `{"stopped":true}`)
	harness.Await(t, "unsaved carts pile up", func() bool { return d.state().Stores[0].Unsaved > 10 })
	d.setNodes(demo.Killed, "eu-1")
	d.change("PATCH", "stores/eu", `{"stopped":false}`)
	d.setNodes(demo.Running, "eu-1")
	if strings.Contains(out.String(), "counted twice") {
		t.Error("cartload ended before the faults did")
	}

	if err := verify.Wait(); err != nil {
		t.Errorf("cartload verify: %v\n%s", err, out)
	}

	d.change("PATCH", "stores/us", `{"stopped":true}`)
	d.finish()
	if !strings.Contains(d.out.String(), "acknowledged = found") {
		t.Errorf("the audit has not found all writes:\n%s", d.out)
	}
}

func TestOnlyTheFlagSelectsPostgreSQL(t *testing.T) {
	t.Setenv("CARTD_DATABASE_URL", "postgres://127.0.0.1:1/shop")
	d := startDemonstration(t, "--regions", "eu", "--no-load")
	if stores := d.state().Stores; len(stores) != 2 || stores[0].Kind != "sqlite" {
		t.Errorf("got the stores %+v, want SQLite for each node", stores)
	}
	if status := d.call("PATCH", "/demo/stores/eu-1", `{"stopped":true}`, nil); status != http.StatusUnprocessableEntity {
		t.Errorf("stopping a SQLite store has the status %d, want 422", status)
	}
	d.finish()
}
