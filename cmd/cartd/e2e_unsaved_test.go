package main

import (
	"context"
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
	"cartd/cart/spill"
	"cartd/cart/sqlite"
	"cartd/crdt"
	"cartd/internal/keyfile"
	"cartd/internal/node"
	"cartd/internal/testutil/pgtest"
)

// TestAllStopWithoutDatabase: the database is away, and all nodes are told to stop. Some are given no time. What they
// acknowledged is there when others start in their place, with the database or without.
func TestAllStopWithoutDatabase(t *testing.T) {
	t.Parallel()
	build(t)
	for name, patience := range map[string]bool{"in peace": true, "in a hurry": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			server := pgtest.Start(t)
			drain := "100ms"
			if !patience {
				drain = "1m"
			}
			c := newCluster(t, 3, server.URL, "--data-dir", dir, "--drain-time", drain, "--flush-time", "1s")
			units := make(map[string]int64)
			add := func(path string) {
				t.Helper()
				a := c.node(len(units)%3).must("POST", path+"/line-items", `{"sku":"TEE-RED"}`)
				if a.status != http.StatusOK {
					t.Fatalf("%d %s", a.status, a.body)
				}
				units[path]++
			}
			old := c.node(0).create(1)
			units[old] = 1
			await(t, "it is saved, and in memory everywhere", func() bool {
				for _, n := range c.nodes {
					if n.must("GET", old, "").status != http.StatusOK || n.status().Carts.Unsaved > 0 {
						return false
					}
				}
				return true
			})
			server.Kill(t)
			add(old)
			for i := range 20 {
				path := c.node(i % 3).create(1)
				units[path] = 1
				add(path)
			}

			for _, n := range c.nodes {
				if err := n.cmd.Process.Signal(syscall.SIGTERM); err != nil {
					t.Fatal(err)
				}
			}
			await(t, "all have written a file", func() bool {
				for _, n := range c.nodes {
					found, err := filepath.Glob(filepath.Join(dir, node.UnsavedPrefix+"*"+n.startID+"-?"))
					if err != nil || len(found) == 0 {
						return false
					}
				}
				return true
			})
			for _, n := range c.nodes {
				if !patience {
					n.kill()
				} else if code := n.exitCode(); code != 0 {
					t.Errorf("exit code %d\n%s", code, n.output())
				}
			}

			next := newClusterWith(t, c.key, 3, server.URL, c.args...)
			wants := func(n *clusterNode, path string) bool {
				a := n.must("GET", path, "")
				return a.status == http.StatusOK && a.cart.TotalQuantity == units[path]
			}
			for path := range units {
				if path != old { // of which it is not known what the database has
					await(t, "a cart that the database lacks is there", func() bool { return wants(next.node(0), path) })
				}
			}
			server.Restart(t)
			for _, n := range next.nodes {
				for path := range units {
					await(t, "all is there", func() bool { return wants(n, path) })
				}
			}
			await(t, "no file is left", func() bool {
				left, err := unsavedIn(dir)
				return err == nil && len(left) == 0
			})
			for _, n := range next.nodes {
				n.kill()
			}
			fresh := startOn(t, "--database-url", server.URL)
			for path, want := range units {
				if a := fresh.must("GET", path, ""); a.status != http.StatusOK || a.cart.TotalQuantity != want {
					t.Errorf("the database has %d %s, not %d units", a.status, a.body, want)
				}
			}
		})
	}
}

// TestRestoreUnsaved: what a node left in a file can be joined into any store.
func TestRestoreUnsaved(t *testing.T) {
	build(t)
	t.Parallel()
	dir, into := t.TempDir(), t.TempDir()
	p := start(t, dir)
	paths := []string{p.create(1), p.create(2)}
	mustRestore(t, joined{changed: 2}, "--data-dir", into, mustBackUp(t, dir)) // as they were
	for _, path := range paths {
		p.mustDo("POST", path+"/line-items", addTee)
	}
	now := p.shown(paths)
	p.terminate()
	store, err := sqlite.Open(t.Context(), dir, sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	var changes []spill.Change
	for _, path := range paths {
		id, err := cart.ParseID(filepath.Base(path))
		if err != nil {
			t.Fatal(err)
		}
		state, err := store.Load(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		changes = append(changes, spill.Change{ID: id, Payload: crdt.AppendDelta(nil, &crdt.Delta{State: *state})})
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), node.UnsavedPrefix+"local")
	if _, err := spill.Write(file, slices.Values(changes)); err != nil {
		t.Fatal(err)
	}
	code, stdout, stderr := cartd(t, "restore", "--data-dir", into, file)
	if code != 0 || !strings.Contains(stdout, "2 changes") {
		t.Fatalf("exit code %d: %s%s", code, stdout, stderr)
	}
	p = start(t, into)
	p.wantShown(now)
	p.terminate()

	info, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(file, info.Size()-1); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := cartd(t, "restore", "--data-dir", into, file); code != 1 || !strings.Contains(stderr, "damaged") {
		t.Errorf("a file that is cut off: exit code %d: %s", code, stderr)
	}
}

// TestTakeUp: a node takes up the files of its region, also one that was not finished, and leaves others alone.
func TestTakeUp(t *testing.T) {
	build(t)
	t.Parallel()
	dir := t.TempDir()
	server := pgtest.Start(t)
	key := newKey(t)
	keys, err := keyfile.ReadKeyring(key)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "whole")
	s := cart.New(cart.Options{Store: nowhere{}})
	var changes []spill.Change
	var tokens []cart.Token
	for range 5 {
		id, token, _, err := s.Create(t.Context(), cart.Access{}, "EUR", nil, cart.Default)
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
	put(of("local")+"0-1", 4, false, changes[0]) // its end is missing: it stays
	put(of("local")+"1-1", 0, false, changes[1])
	put(spill.Part(of("local")+"2-1.7"), 4, true, changes[2])
	put(of("elsewhere")+"3-1", 0, false, changes[3])
	put(spill.Part(of("local")+"4-1.7"), 4, false, changes[4]) // somebody may be at it still
	c := newClusterWith(t, key, 1, server.URL, "--data-dir", dir)
	shown := func(i int) int {
		return c.node(0).must("GET", "/v1/carts/"+changes[i].ID.String(), "", "Cart-Token", tokens[i].String()).status
	}
	for i, want := range []int{http.StatusOK, http.StatusOK, http.StatusOK, http.StatusNotFound, http.StatusNotFound} {
		if got := shown(i); got != want {
			t.Errorf("cart %d: %d, not %d", i, got, want)
		}
	}
	await(t, "nobody was", func() bool { return shown(4) == http.StatusOK })
	await(t, "what was taken up is saved, and the others are left", func() bool {
		left, err := unsavedIn(dir)
		return err == nil && len(left) == 2
	})
	damaged, err := filepath.Glob(filepath.Join(dir, of("local")+"*"))
	if err != nil || len(damaged) != 1 || shown(3) != http.StatusNotFound {
		t.Errorf("%v, %v", damaged, err)
	}
}

// TestStopLeavesNothing: a node that is told to stop just after a write, with a database that works, leaves no file. One whose
// folder takes no second file keeps the first.
func TestStopLeavesNothing(t *testing.T) {
	build(t)
	t.Parallel()
	dir := t.TempDir()
	c := newCluster(t, 1, pgtest.Start(t).URL, "--data-dir", dir, "--drain-time", "100ms")
	c.node(0).create(1)
	if code := c.node(0).terminate(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	if left, err := unsavedIn(dir); err != nil || len(left) > 0 {
		t.Errorf("%v is left, %v", left, err)
	}
}

// nowhere is a store that keeps nothing.
type nowhere struct{ cart.Store }

func (nowhere) Commit(context.Context, []cart.Change) error { return nil }

func (nowhere) Purge(context.Context, crdt.Timestamp) (int, error) { return 0, nil }

func (nowhere) Load(context.Context, cart.ID) (*crdt.State, error) { return nil, cart.ErrNotFound }

func (nowhere) Close() error { return nil }

func (nowhere) Expired(context.Context, crdt.Timestamp) (expired, all int, err error) {
	return 0, 0, nil
}

// unsavedIn returns all that is in a data directory, but what the database is known by.
func unsavedIn(dir string) ([]os.DirEntry, error) {
	all, err := os.ReadDir(dir)
	return slices.DeleteFunc(all, func(e os.DirEntry) bool { return strings.Contains(e.Name(), "cartd-database.json") }), err
}
