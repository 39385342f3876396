//go:build e2e

package region

import (
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	promtest "github.com/prometheus/client_golang/prometheus/testutil"

	"cartd/internal/node"
	"cartd/internal/node/metrics"
	"cartd/internal/ops/status"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestRegion checks that two nodes replicate each other's carts, and report each other in their status, logs and
// metrics.
func TestRegion(t *testing.T) {
	t.Parallel()
	t.Run("database", func(t *testing.T) { testRegion(t, true, "--database-url", pgtest.New(t)) })
	t.Run("files", func(t *testing.T) { testRegion(t, false) })
}

func testRegion(t *testing.T, shared bool, args ...string) {
	storeArgs := func() []string {
		if shared {
			return args
		}
		return []string{"--data-dir", t.TempDir()}
	}
	key := strings.TrimSpace(harness.Keygen(t))
	a := harness.StartMember(t, key, nil, append(storeArgs(), "--zone", "one")...)
	b := harness.StartMember(t, key, []*harness.Member{a}, append(storeArgs(), "--zone", "two")...)
	if !shared && !strings.Contains(a.Logs.String(), "can be lost with it") {
		t.Error("the log does not warn about the risk of a local store")
	}
	harness.Await(t, "the nodes are linked", func() bool { return a.Debug().Linked == 1 && b.Debug().Linked == 1 })
	a.WantReady()
	b.WantReady()

	path := a.Create(1)
	units := int64(1)
	// Expect a write that both nodes acknowledge. Retry, because on a busy machine the database may acknowledge first.
	harness.Await(t, "both nodes hold a write", func() bool { units++; return a.Add(path) == "peers=2" })
	want := "peers=2"
	if shared {
		want = "database"
	}
	if got := b.Add(path, "Cart-Durability", "database"); got != want {
		t.Errorf("got durability %q, want %q", got, want)
	}
	units++
	seen := a.Must("GET", path, "").Header.Get("Cart-Context")
	if got := b.Must("GET", path, "", "Cart-Context", seen); got.Status != http.StatusOK {
		t.Errorf("read with the peer's context: got %d %s, want 200", got.Status, got.Body)
	}
	harness.Await(t, "both nodes show all units", func() bool {
		return a.Must("GET", path, "").Cart.TotalQuantity == units && b.Must("GET", path, "").Cart.TotalQuantity == units
	})

	for _, m := range []*harness.Member{a, b} {
		other := a
		if m == a {
			other = b
		}
		doc := m.Debug()
		if doc.Node == nil || len(doc.Members) != 1 || len(doc.Links) != 1 || doc.Carts == nil || doc.Store == nil {
			t.Fatalf("incomplete status: %s", m.Get("/debug/cluster"))
		}
		self := status.StartID(other.Region().Status().Self.Start)
		if doc.Members[0].StartID != self || doc.Members[0].Region != "local" || doc.Members[0].LinkAddress == "" ||
			doc.Links[0].StartID != self || !doc.Links[0].Up || doc.Links[0].Peer != doc.Members[0].Name ||
			doc.Needed != 1 || !doc.Ready || doc.Carts.Resident != 1 || !doc.Carts.Indexed || !doc.Store.Reachable {
			t.Errorf("status does not describe the peer correctly: %s", m.Get("/debug/cluster"))
		}
		if output := m.Logs.String(); !strings.Contains(output, `"peer":"`+doc.Links[0].Peer) {
			t.Errorf("the log does not name the peer:\n%s", output)
		}
		page := m.Get("/metrics")
		for _, line := range []string{
			"cartd_members 2", `cartd_link_up{peer="` + doc.Links[0].Peer + `"} 1`, "cartd_peers_linked 1", "cartd_carts_resident 1",
			`cartd_gossip_refused_total{reason="link-plaintext"} 0`, `cartd_payloads_refused_total{reason="malformed"} 0`,
			"cartd_store_reachable 1", "cartd_ready 1", "go_goroutines ", "process_cpu_seconds_total ",
		} {
			if !strings.Contains(page, "\n"+line) {
				t.Errorf("metrics do not contain %q:\n%s", line, page)
			}
		}
		problems, err := promtest.GatherAndLint(metrics.NewRegistry(m.Node.Status, new(metrics.Losses)))
		if err != nil || len(problems) > 0 {
			t.Errorf("metrics: %v %v", problems, err)
		}
	}

	// A node without peers accepts writes only if it has a shared database.
	b.Halt()
	harness.Await(t, "the other node has left", func() bool { return a.Debug().Linked == 0 })
	if !shared {
		harness.Await(t, "the node is not ready", func() bool { return a.ReadyStatus() == http.StatusServiceUnavailable })
		if got := a.Must("POST", path+"/line-items", `{"sku":"TEE-RED"}`); got.Status != http.StatusServiceUnavailable {
			t.Errorf("write without a peer: got %d %s, want 503", got.Status, got.Body)
		}
		return
	}
	a.WantReady()
	if got := a.Add(path); got != "database" {
		t.Errorf("without a peer: got durability %q, want database", got)
	}
}

// TestRegionWithoutDatabase checks that nodes that start during a database outage accept writes, and save them when the
// database returns.
func TestRegionWithoutDatabase(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	server.Stop(t)
	key := strings.TrimSpace(harness.Keygen(t))
	a := harness.StartMember(t, key, nil, "--database-url", server.URL)
	if code := a.ReadyStatus(); code != http.StatusServiceUnavailable {
		t.Errorf("/readyz without peers or a database: got %d, want 503", code)
	}
	b := harness.StartMember(t, key, []*harness.Member{a}, "--database-url", server.URL, "--flush-time", "3s")
	a.WantReady()
	b.WantReady()
	path := a.Create(1)
	if got := a.Add(path); got != "peers=2" {
		t.Errorf("got durability %q, want peers=2", got)
	}
	units := int64(2)
	if doc := a.Debug(); doc.Store.Reachable || doc.Carts.Unsaved == 0 || doc.Checks["store"] == "ok" {
		t.Errorf("status does not report the database outage: %+v %+v %v", doc.Store, doc.Carts, doc.Checks)
	}
	server.Restart(t)
	harness.Await(t, "the database has everything", func() bool { doc := a.Debug(); return doc.Store.Reachable && doc.Carts.Unsaved == 0 })
	if got := b.Add(path, "Cart-Durability", "database"); got != "database" {
		t.Errorf("got durability %q, want database", got)
	}
	units++
	harness.Await(t, "both nodes show all units", func() bool {
		return a.Must("GET", path, "").Cart.TotalQuantity == units && b.Must("GET", path, "").Cart.TotalQuantity == units
	})

	// A node that stops during an outage writes its unsaved changes to a spill file if too few peers remain to hold
	// them.
	server.Stop(t)
	if got := b.Add(path); got != "peers=2" {
		t.Errorf("got durability %q, want peers=2", got)
	}
	units++
	if err := b.Stop(); err != nil || !strings.Contains(b.Logs.String(), "nor enough peers; wrote them to a spill file") {
		t.Errorf("stop: %v", err)
	}
	left, _ := filepath.Glob(filepath.Join(os.TempDir(), node.UnsavedPrefix+"*-"+b.Node.Status().Node.StartID+"-*")) //nolint:usetesting // where the node has put it
	if len(left) != 1 || os.Remove(left[0]) != nil {
		t.Errorf("got spill files %q, want one", left)
	}
	server.Restart(t)
	harness.Await(t, "the database has everything", func() bool { doc := a.Debug(); return doc.Store.Reachable && doc.Carts.Unsaved == 0 })
	if got := a.Must("GET", path, ""); got.Cart.TotalQuantity != units {
		t.Errorf("got %d units, want %d", got.Cart.TotalQuantity, units)
	}
}

// TestRegions checks that the bridges of two regions link up, and that status and metrics show which regions are
// reachable.
func TestRegions(t *testing.T) {
	t.Parallel()
	key := strings.TrimSpace(harness.Keygen(t))
	startIn := func(region string, others []*harness.Member, joinWAN ...*harness.Member) *harness.Member {
		args := []string{"--data-dir", t.TempDir(), "--region", region, "--wan-listen", "127.0.0.1:0"}
		for _, m := range joinWAN {
			args = append(args, "--join-wan", m.Region().Status().WANAddr)
		}
		return harness.StartMember(t, key, others, args...)
	}
	a := startIn("eu", nil)
	b := startIn("eu", []*harness.Member{a}, a)
	c := startIn("us", nil, b)
	reached := func(m *harness.Member, region string, bridges int) bool {
		doc := m.Debug()
		return doc.Node.Bridge && len(doc.Regions) == 1 && doc.Regions[0].Region == region && doc.Regions[0].Reachable &&
			len(doc.Regions[0].Bridges) == bridges && !slices.ContainsFunc(doc.Regions[0].Bridges, func(l status.Link) bool { return !l.Up })
	}
	harness.Await(t, "the regions reach each other", func() bool {
		return reached(a, "us", 1) && reached(b, "us", 1) && reached(c, "eu", 2)
	})

	if doc := a.Debug(); len(doc.WANMembers) != 2 || len(doc.Members) != 1 || len(doc.Links) != 1 || doc.Linked != 1 || doc.WANAddress != a.Region().Status().WANAddr {
		t.Errorf("%s", a.Get("/debug/cluster"))
	}
	if doc := c.Debug(); len(doc.Members) != 0 || len(doc.Links) != 0 || doc.Linked != 0 || !doc.Regions[0].Bridges[0].Up || doc.Regions[0].Bridges[0].Key == "" {
		t.Errorf("%s", c.Get("/debug/cluster"))
	}
	page := c.Get("/metrics")
	for _, line := range []string{"cartd_wan_members 3", "cartd_bridge 1", `cartd_region_reachable{region="eu"} 1`, "cartd_members 1", `cartd_region_links{region="eu"} 2`} {
		if !strings.Contains(page, "\n"+line) {
			t.Errorf("metrics do not contain %q:\n%s", line, page)
		}
	}
	problems, err := promtest.GatherAndLint(metrics.NewRegistry(c.Node.Status, new(metrics.Losses)))
	if err != nil || len(problems) > 0 {
		t.Errorf("metrics: %v %v", problems, err)
	}
	harness.Await(t, "status shows that the regions reach each other", func() bool {
		_, output, _ := harness.Cartd(t, "status", "--admin", a.AdminAddr().String()+","+b.AdminAddr().String()+","+c.AdminAddr().String())
		return strings.Contains(output, "\neu      us     reached ") && strings.Contains(output, "\nus      eu     reached ")
	})

	b.Halt()
	harness.Await(t, "one bridge is left", func() bool { return reached(c, "eu", 1) })
	a.Halt()
	harness.Await(t, "the region is unreachable", func() bool { return strings.Contains(c.Get("/metrics"), `cartd_region_reachable{region="eu"} 0`) })
	if _, output, _ := harness.Cartd(t, "status", "--admin", c.AdminAddr().String()); !strings.Contains(output, "eu unreachable for ") {
		t.Errorf("%s", output)
	}
}

// TestPortInUse checks that the error for a port in use names the corresponding flag.
func TestPortInUse(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	key := strings.TrimSpace(harness.Keygen(t))
	ports := []string{"--listen", "--admin-listen", "--gossip-listen", "--link-listen", "--wan-listen"}
	for _, flag := range ports {
		args := []string{"--data-dir", t.TempDir(), "--cluster-key", key, "--region", "eu"}
		for _, f := range ports {
			if f == flag {
				args = append(args, f, taken.Addr().String())
			} else {
				args = append(args, f, "127.0.0.1:0")
			}
		}
		_, err := node.Start(t.Context(), harness.ServeConfig(t, args...), slog.New(slog.DiscardHandler))
		if err == nil || !strings.HasPrefix(err.Error(), flag+": ") || !strings.Contains(err.Error(), "in use") {
			t.Errorf("%s: %v", flag, err)
		}
	}
}

// TestStatusAlone checks that a standalone node reports its carts and store, but no cluster.
func TestStatusAlone(t *testing.T) {
	t.Parallel()
	n, err := node.Start(t.Context(), harness.ServeConfig(t, "--data-dir", t.TempDir(), "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"),
		slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	m := &harness.Member{Node: n, Process: harness.Process{T: t, Admin: "http://" + n.AdminAddr().String()}, Logs: new(harness.LogBuffer), Key: "none"}
	defer m.Halt()
	if doc := m.Debug(); doc.Node != nil || len(doc.Members)+len(doc.Links) > 0 || doc.Carts == nil || doc.Store.Kind != "sqlite" || !doc.Ready || len(doc.Checks) != 2 {
		t.Errorf("%s", m.Get("/debug/cluster"))
	}
	if page := m.Get("/metrics"); strings.Contains(page, "cartd_members") || !strings.Contains(page, "\ncartd_carts_resident 0\n") {
		t.Errorf("%s", page)
	}
}
