//go:build e2e

package cluster

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/node"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

func awaitOutage(t *testing.T, p *harness.Process) {
	t.Helper()
	harness.Await(t, "the node notices the outage", func() bool { return !p.Status().Store.Reachable })
}

func TestOneNodeWithoutDatabase(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	c := harness.NewCluster(t, 1, server.URL, "--drain-time", "0s", "--database-lag", "0")
	carts := createCarts(c.Node(0), 40)
	stopTogether(c, 0, c.Nodes...) // so that no cart is in memory

	harness.NoError(t, pgtest.Exec(server.URL, "CREATE ROLE late SUPERUSER LOGIN"))
	for range 3 {
		grow(c)
	}
	late := grow(c, "--database-url", strings.Replace(server.URL, "cartd@", "late@", 1))
	c.AwaitLinked()
	c.Placed()
	harness.NoError(t, pgtest.Exec(server.URL, "ALTER ROLE late NOLOGIN"))
	harness.NoError(t, pgtest.Exec(server.URL, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'late'"))
	awaitOutage(t, late.Process)

	awaitCarts(t, late, carts[:20])
	awaitCarts(t, c.Node(0), carts[20:])
}

func TestScaleOutDuringOutage(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	c := harness.NewCluster(t, 2, server.URL, "--replicas", "2")
	first := c.Node(0)
	carts := createCarts(first, 40)
	harness.Await(t, "the carts are saved", func() bool { return first.Status().Carts.Unsaved == 0 })
	server.Kill(t)
	awaitOutage(t, first.Process)

	for range 3 {
		grow(c)
	}
	c.AwaitLinked()
	c.Placed()
	harness.Await(t, "the slots are handed over", func() bool { return first.Status().Slots.Held == 0 })
	awaitCarts(t, c.Node(4), carts)

	server.Restart(t)
	harness.Await(t, "the former owner frees its memory", func() bool { return first.Status().Carts.Resident < int64(len(carts)) })
}

func TestStandaloneNodeStopsDuringFailover(t *testing.T) {
	t.Parallel()
	for name, noticed := range map[string]bool{"at once": false, "later": true} {
		t.Run(name, func(t *testing.T) {
			primary, dir := pgtest.Start(t), t.TempDir()
			start := func(url, dir string) *harness.Process {
				return harness.StartOn(t, "--database-url", url, "--data-dir", dir, "--drain-time", "0s")
			}
			spills := func(dir string) []string {
				files, err := filepath.Glob(filepath.Join(dir, node.UnsavedPrefix+"*"))
				harness.NoError(t, err)
				return files
			}
			p := start(primary.URL, dir)
			p.Create(1)
			standby := primary.Standby(t)
			standby.Promote(t)
			recent := p.Create(1)
			primary.Kill(t)
			if noticed {
				awaitOutage(t, p)
			}
			if code := p.Terminate(); code != 0 || len(spills(dir)) != 1 {
				t.Fatalf("got exit code %d and spill files %v, want 0 and one:\n%s", code, spills(dir), p.Output())
			}

			copied := t.TempDir()
			harness.NoError(t, os.CopyFS(copied, os.DirFS(dir)))
			other := start(standby.Database(t, "other"), copied)
			if a := other.Must("GET", recent, ""); a.Status == http.StatusOK || len(spills(copied)) != 1 {
				t.Errorf("a node on another database took the writes: %d, %v", a.Status, spills(copied))
			}

			p = start(standby.URL, dir)
			p.MustDo("GET", recent, "")
			harness.Await(t, "the spill file is deleted", func() bool { return len(spills(dir)) == 0 })
			p.Terminate()
			start(standby.URL, t.TempDir()).MustDo("GET", recent, "")
		})
	}
}

func TestCutOffZone(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	c := harness.NewCluster(t, 2, server.URL, "--zone", "a")
	n := c.Node(0)
	others := []*harness.ClusterNode{grow(c, "--zone", "b"), grow(c, "--zone", "c")}
	c.AwaitLinked()
	c.Placed()
	path := n.Create(1) + "/line-items"
	add := func(level string) harness.Response {
		return n.Must("POST", path, `{"sku":"A"}`, "Cart-Durability", level)
	}

	server.Kill(t)
	awaitOutage(t, n.Process)
	if got := add("zones=2").Header.Get("Cart-Durability"); got != "peers=2; zones=2" || n.ReadyStatus() != http.StatusOK {
		t.Errorf("with other zones: got durability %q and readiness %d", got, n.ReadyStatus())
	}

	for _, other := range others {
		other.Kill()
	}
	n.AwaitStatus(t, "zone a is cut off from the database and the zones b, c")
	got := [3]int{n.ReadyStatus(), add("default").Status, add("zones=2").Status}
	if want := [3]int{503, 200, 503}; got != want {
		t.Errorf("readiness, a default write and one with zones=2: got %v, want %v", got, want)
	}

	server.Restart(t)
	harness.Await(t, "the database replaces the other zones", func() bool {
		return n.ReadyStatus() == http.StatusOK && add("zones=2").Header.Get("Cart-Durability") == "database; zones=2"
	})
}

func TestErasureOfACustomerNeedsTwoZones(t *testing.T) {
	t.Parallel()
	_, key, _ := harness.Cartd(t, "keygen")
	c := harness.NewCluster(t, 2, "", "--zone", "a", "--customer-key", strings.TrimSpace(key))
	erase := func(id string, headers ...string) int {
		return c.Node(0).Must("DELETE", "/v1/customers/"+id, "", headers...).Status
	}
	harness.Await(t, "customers can be erased", func() bool { return erase("ada") == http.StatusNoContent })
	if got := erase("bob", "Cart-Durability", "zones=2"); got != http.StatusServiceUnavailable {
		t.Errorf("got %d in a region with one zone, want 503", got)
	}
}
