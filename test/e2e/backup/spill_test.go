//go:build e2e

package backup

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/spill"
	"cartd/cart/sqlite"
	"cartd/cart/store"
	"cartd/cart/storetest/memstore"
	"cartd/crdt"
	"cartd/internal/keyfile"
	"cartd/internal/node"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestAllStopWithoutDatabase stops all nodes during a database outage, either gracefully or by killing them while they
// drain. Their successors must show every acknowledged write, both before and after the database returns.
func TestAllStopWithoutDatabase(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	for name, graceful := range map[string]bool{"graceful": true, "killed while draining": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			server := pgtest.Start(t)
			drain := "100ms"
			if !graceful {
				drain = "1m"
			}
			c := harness.NewCluster(t, 3, server.URL, "--data-dir", dir, "--drain-time", drain, "--flush-time", "1s")
			units := make(map[string]int64)
			add := func(path string) {
				t.Helper()
				a := c.Node(len(units)%3).Must("POST", path+"/line-items", `{"sku":"TEE-RED"}`)
				if a.Status != http.StatusOK {
					t.Fatalf("got %d %s, want 200", a.Status, a.Body)
				}
				units[path]++
			}
			old := c.Node(0).Create(1)
			units[old] = 1
			harness.Await(t, "the cart is saved and resident on every node", func() bool {
				for _, n := range c.Nodes {
					if n.Must("GET", old, "").Status != http.StatusOK || n.Status().Carts.Unsaved > 0 {
						return false
					}
				}
				return true
			})
			server.Kill(t)
			add(old)
			for i := range 20 {
				path := c.Node(i % 3).Create(1)
				units[path] = 1
				add(path)
			}

			for _, n := range c.Nodes {
				if err := n.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
					t.Fatal(err)
				}
			}
			harness.Await(t, "every node has written a spill file", func() bool {
				for _, n := range c.Nodes {
					found, err := filepath.Glob(filepath.Join(dir, node.UnsavedPrefix+"*"+n.StartID+"-?"))
					if err != nil || len(found) == 0 {
						return false
					}
				}
				return true
			})
			for _, n := range c.Nodes {
				if !graceful {
					n.Kill()
				} else if code := n.ExitCode(); code != 0 {
					t.Errorf("exit code %d\n%s", code, n.Output())
				}
			}

			next := harness.NewClusterWith(t, c.Key, 3, server.URL, c.Args...)
			wants := func(n *harness.ClusterNode, path string) bool {
				a := n.Must("GET", path, "")
				return a.Status == http.StatusOK && a.Cart.TotalQuantity == units[path]
			}
			for path := range units {
				if path != old { // this cart needs its snapshot from the database
					harness.Await(t, "an unsaved cart is readable", func() bool { return wants(next.Node(0), path) })
				}
			}
			server.Restart(t)
			for _, n := range next.Nodes {
				for path := range units {
					harness.Await(t, "every cart is readable", func() bool { return wants(n, path) })
				}
			}
			harness.Await(t, "all spill files are removed", func() bool {
				left, err := unsavedIn(dir)
				return err == nil && len(left) == 0
			})
			for _, n := range next.Nodes {
				n.Kill()
			}
			fresh := harness.StartOn(t, "--database-url", server.URL)
			for path, want := range units {
				if a := fresh.Must("GET", path, ""); a.Status != http.StatusOK || a.Cart.TotalQuantity != want {
					t.Errorf("from the database: got %d %s, want %d units", a.Status, a.Body, want)
				}
			}
		})
	}
}

// TestRestoreSpillFile checks that "cartd restore" joins a spill file into any store.
func TestRestoreSpillFile(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	dir, into := t.TempDir(), t.TempDir()
	p := harness.Start(t, dir)
	paths := []string{p.Create(1), p.Create(2)}
	harness.MustRestore(t, harness.RestoreCounts{Changed: 2}, "--data-dir", into, mustBackUp(t, dir)) // the carts before the adds below
	for _, path := range paths {
		p.MustDo("POST", path+"/line-items", addTee)
	}
	now := p.Shown(paths)
	p.Terminate()
	db, err := sqlite.Open(t.Context(), dir, sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	var changes []spill.Change
	for _, path := range paths {
		id, err := rules.ParseID(filepath.Base(path))
		if err != nil {
			t.Fatal(err)
		}
		state, err := db.Load(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		changes = append(changes, spill.Change{ID: id, Payload: crdt.AppendDelta(nil, &crdt.Delta{State: *state})})
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), node.UnsavedPrefix+"local")
	if _, err := spill.Write(file, slices.Values(changes)); err != nil {
		t.Fatal(err)
	}
	code, stdout, stderr := harness.Cartd(t, "restore", "--data-dir", into, file)
	if code != 0 || !strings.Contains(stdout, "2 unsaved changes") {
		t.Fatalf("exit code %d: %s%s", code, stdout, stderr)
	}
	p = harness.Start(t, into)
	p.WantShown(now)
	p.Terminate()

	info, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(file, info.Size()-1); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := harness.Cartd(t, "restore", "--data-dir", into, file); code != 1 || !strings.Contains(stderr, "damaged") {
		t.Errorf("restore of a truncated file: exit code %d: %s", code, stderr)
	}
}

// TestSpillFilesAreLoaded checks that a starting node loads its own region's spill files, including incomplete ones,
// and ignores those of other regions.
func TestSpillFilesAreLoaded(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	dir := t.TempDir()
	server := pgtest.Start(t)
	key := harness.NewKey(t)
	keys, err := keyfile.ReadKeyring(key)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "whole")
	s := cart.New(cart.Options{Store: memstore.New()})
	var changes []spill.Change
	var tokens []rules.Token
	for range 5 {
		id, token, _, err := s.Create(t.Context(), cart.Access{}, "EUR", nil, store.Default)
		if err != nil {
			t.Fatal(err)
		}
		state, err := s.Read(t.Context(), id, cart.Access{Token: &token}, nil)
		if err != nil {
			t.Fatal(err)
		}
		tokens = append(tokens, token)
		changes = append(changes, spill.Change{ID: id, Payload: crdt.AppendDelta(nil, &crdt.Delta{State: *state})})
	}
	if err := s.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	put := func(name string, cut int64, old bool, changes ...spill.Change) {
		t.Helper()
		if _, err := spill.Write(path, slices.Values(changes)); err != nil {
			t.Fatal(err)
		}
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		name = filepath.Join(dir, name)
		if err := errors.Join(os.Truncate(path, info.Size()-cut), os.Rename(path, name)); err != nil {
			t.Fatal(err)
		}
		if old {
			if err := os.Chtimes(name, time.Time{}, time.Now().Add(-time.Hour)); err != nil {
				t.Fatal(err)
			}
		}
	}
	of := func(region string) string {
		return fmt.Sprint(node.UnsavedPrefix, region, "-", keys.Fingerprints()[0], "-")
	}
	put(of("local")+"0-1", 4, false, changes[0]) // truncated, so it is not removed
	put(of("local")+"1-1", 0, false, changes[1])
	put(spill.Part(of("local")+"2-1.7"), 4, true, changes[2])
	put(of("elsewhere")+"3-1", 0, false, changes[3])
	put(spill.Part(of("local")+"4-1.7"), 4, false, changes[4]) // recent, so another process may still be writing it
	c := harness.NewClusterWith(t, key, 1, server.URL, "--data-dir", dir)
	shown := func(i int) int {
		return c.Node(0).Must("GET", "/v1/carts/"+changes[i].ID.String(), "", "Cart-Token", tokens[i].String()).Status
	}
	for i, want := range []int{http.StatusOK, http.StatusOK, http.StatusOK, http.StatusNotFound, http.StatusNotFound} {
		if got := shown(i); got != want {
			t.Errorf("cart %d: got status %d, want %d", i, got, want)
		}
	}
	harness.Await(t, "the abandoned partial file is loaded", func() bool { return shown(4) == http.StatusOK })
	harness.Await(t, "only the truncated file and the other region's file remain", func() bool {
		left, err := unsavedIn(dir)
		return err == nil && len(left) == 2
	})
	damaged, err := filepath.Glob(filepath.Join(dir, of("local")+"*"))
	if err != nil || len(damaged) != 1 || shown(3) != http.StatusNotFound {
		t.Errorf("want one truncated file left and the other region's cart unknown; got files %v, %v", damaged, err)
	}
}

// TestStopLeavesNoSpillFile checks that a node with a working database leaves no spill file if it stops just after a
// write.
func TestStopLeavesNoSpillFile(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	dir := t.TempDir()
	c := harness.NewCluster(t, 1, pgtest.Start(t).URL, "--data-dir", dir, "--drain-time", "100ms")
	c.Node(0).Create(1)
	if code := c.Node(0).Terminate(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	if left, err := unsavedIn(dir); err != nil || len(left) > 0 {
		t.Errorf("got leftover files %v, error %v", left, err)
	}
}

// unsavedIn lists the entries of a data directory, except for the database fingerprint file.
func unsavedIn(dir string) ([]os.DirEntry, error) {
	all, err := os.ReadDir(dir)
	return slices.DeleteFunc(all, func(e os.DirEntry) bool { return strings.Contains(e.Name(), "cartd-database.json") }), err
}
