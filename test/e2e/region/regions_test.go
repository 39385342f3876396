//go:build e2e

package region

import (
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/cartload/checker"
	"cartd/internal/node"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// restart replaces all of the cluster's killed nodes with new processes.
func restart(c *harness.Cluster) {
	c.T.Helper()
	for i := range c.Nodes {
		c.Set(i, c.Launch())
	}
}

// freeze suspends all processes of a region until thaw.
func freeze(c *harness.Cluster) {
	for _, n := range c.Nodes {
		n.Freeze()
	}
}

func thaw(c *harness.Cluster) { c.Signal(syscall.SIGCONT) }

// cartContexts returns the context of each cart at node i, keyed by path.
func cartContexts(c *harness.Cluster, i int, paths []string) map[string]string {
	c.T.Helper()
	contexts := make(map[string]string)
	for _, path := range paths {
		a := c.Node(i).Must("GET", path, "")
		if a.Status != http.StatusOK {
			c.T.Fatalf("%s: %d %s", path, a.Status, a.Body)
		}
		contexts[path] = a.Header.Get("Cart-Context")
	}
	return contexts
}

// TestRegionIsLost kills and restarts all nodes of one region while clients switch between the nodes of two. The region
// returns once with its database, and once with an empty database after the clients have moved away.
//
// The other region must keep accepting writes, and a restarted node must catch up before it is ready. No write may be
// lost or counted twice. At the end, all nodes must agree with each other and with a new node that has only the
// refilled database.
func TestRegionIsLost(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	seed := testutil.Seed(t)
	us := pgtest.New(t)
	regions := harness.StartRegions(t, 2, []harness.RegionOn{{Name: "eu", Database: pgtest.New(t)}, {Name: "us", Database: us}})
	harness.AwaitRegions(t, regions)
	kept, lost := regions[0], regions[1]

	var down atomic.Bool // whether the lost region's nodes are down
	var rejectedWrites atomic.Int64
	all := &harness.Cluster{T: t, Nodes: append(append([]*harness.ClusterNode(nil), kept.Nodes...), lost.Nodes...)}
	// redirect sends the lost region's clients to the nodes of the given region.
	redirect := func(to *harness.Cluster) {
		for i := range lost.Nodes {
			all.Set(len(kept.Nodes)+i, to.Node(i))
		}
	}
	r := harness.StartWorkload(all, checker.Options{
		Carts: 36, Clients: 8, Rest: 12 * time.Millisecond, Seed: seed,
		Observe: func(a checker.Attempt) {
			if down.Load() && a.Node < len(kept.Nodes) && a.Problem == "not-durable" {
				rejectedWrites.Add(1)
			}
		},
	})
	progress := func(what string, operations, reads int64) {
		t.Helper()
		began, before := time.Now(), r.Totals()
		harness.Await(t, what, func() bool {
			now := r.Totals()
			return now.Acknowledged >= before.Acknowledged+operations && now.Reads >= before.Reads+reads
		})
		now := r.Totals()
		t.Logf("%s: %d writes in %.1f s; totals: %v", what, now.Acknowledged-before.Acknowledged, time.Since(began).Seconds(), now)
	}

	progress("both regions serve the workload", 500, 100)
	for _, back := range []struct {
		what  string
		empty bool
	}{{"with its database", false}, {"with an empty database", true}} {
		if back.empty { // writes that only the lost database has are not guaranteed to survive
			redirect(kept)
			progress("the other region serves all clients", 200, 40)
		}
		killed := time.Now()
		lost.KillAll()
		r.AtRisk(checker.Risk{From: killed.Add(-flushWindow), To: time.Now()}) // more nodes failed at once than are tolerated
		down.Store(true)
		harness.Await(t, "the other region notices", func() bool { return !kept.Node(0).Status().Regions[0].Reachable })
		progress("the surviving region serves the workload", 400, 80)
		if n := rejectedWrites.Load(); n > 0 {
			t.Errorf("the surviving region rejected %d writes", n)
		}
		down.Store(false)
		if back.empty {
			emptySchema(t, us)
		}

		before := cartContexts(kept, 0, r.Carts())
		began := time.Now()
		restart(lost)
		for i := range lost.Nodes {
			harness.Await(t, "a node is ready after restarting "+back.what, func() bool { return lost.Node(i).ReadyStatus() == http.StatusOK })
		}
		t.Logf("ready after %.1f s %s", time.Since(began).Seconds(), back.what)
		freeze(kept) // prevents further fetches from the other region
		for path, context := range before {
			for i := range lost.Nodes {
				if a := lost.Node(i).Must("GET", path, "", "Cart-Context", context); a.Status != http.StatusOK {
					t.Errorf("node %d is ready %s, but is missing earlier writes to %s: %d %s", i, back.what, path, a.Status, a.Body)
				}
			}
		}
		thaw(kept)
		redirect(lost)
		progress("the region serves again "+back.what, 400, 80)
	}

	r.Stop()
	auditCtx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	verdict, totals := r.Audit(auditCtx), r.Totals()
	t.Logf("%v; totals: %v", verdict, totals)
	for _, finding := range verdict.Findings {
		t.Error(finding)
	}
	if !verdict.OK() {
		t.Error(verdict)
	}
	last := make(map[string]harness.Response)
	for _, path := range r.Carts() {
		last[path] = lost.Node(0).Must("GET", path, "")
	}
	for _, c := range []*harness.Cluster{kept, lost} {
		c.Signal(syscall.SIGTERM)
		for i := range c.Nodes {
			if code := c.Node(i).ExitCode(); code != 0 {
				t.Errorf("a node exited with code %d:\n%s", code, c.Node(i).Output())
			}
		}
	}
	fresh := harness.StartOn(t, "--database-url", us)
	for path, a := range last {
		if got := fresh.Must("GET", path, ""); !harness.SameCart(got, a) {
			t.Errorf("from the refilled database: got %d %s %s, want %s %s", got.Status, got.Header.Get("ETag"), got.Body, a.Header.Get("ETag"), a.Body)
		}
	}
	if t.Failed() {
		for i := range all.Nodes {
			t.Logf("node %d:\n%s", i, all.Node(i).Output())
		}
	}
}

// flushWindow is how long an acknowledged write may remain unsaved while other tests starve the nodes.
const flushWindow = 5 * time.Second

// emptySchema drops and recreates the schema that a database URL selects.
func emptySchema(t testing.TB, database string) {
	t.Helper()
	u, err := url.Parse(database)
	if err != nil {
		t.Fatal(err)
	}
	schema := u.Query().Get("search_path")
	for _, statement := range []string{"DROP SCHEMA " + schema + " CASCADE", "CREATE SCHEMA " + schema} {
		if err := pgtest.Exec(database, statement); err != nil {
			t.Fatal(err)
		}
	}
}

// TestRemoteHolders checks that a region with one surviving node and no database still accepts writes, because another
// region holds them. The writes must be saved when the database returns.
func TestRemoteHolders(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	server := pgtest.Start(t)
	regions := harness.StartRegions(t, 2, []harness.RegionOn{{Name: "eu", Database: server.URL}, {Name: "us", Database: pgtest.New(t)}})
	harness.AwaitRegions(t, regions)
	eu, us := regions[0], regions[1]
	left := eu.Node(0)
	path := left.Create(1)
	units := int64(1)

	server.Kill(t)
	eu.Node(1).Kill()
	harness.Await(t, "the node notices both failures", func() bool { doc := left.Status(); return doc.Linked == 0 && !doc.Store.Reachable })
	if code := left.ReadyStatus(); code != http.StatusOK {
		t.Errorf("/readyz: got %d, want 200 while another region can hold writes", code)
	}
	for range 10 {
		a := left.Must("POST", path+"/line-items", `{"sku":"TEE-RED"}`)
		if a.Status != http.StatusOK || !strings.HasPrefix(a.Header.Get("Cart-Durability"), "peers=") {
			t.Fatalf("%d %v %s\n%s", a.Status, a.Header, a.Body, left.Output())
		}
		units++
		if a.Cart.TotalQuantity != units {
			t.Errorf("write: got %d units, want %d", a.Cart.TotalQuantity, units)
		}
		if a := left.Must("GET", path, ""); a.Cart.TotalQuantity != units {
			t.Errorf("read: got %d units, want %d", a.Cart.TotalQuantity, units)
		}
	}
	if a := left.Must("POST", path+"/line-items", `{"sku":"TEE-RED"}`, "Cart-Durability", "database"); a.Status != http.StatusServiceUnavailable {
		t.Errorf("database durability without the database: got %d %s, want 503", a.Status, a.Body)
	}
	for i := range us.Nodes {
		harness.Await(t, "the other region shows the writes", func() bool { return us.Node(i).Must("GET", path, "").Cart.TotalQuantity == units })
	}

	server.Restart(t)
	harness.Await(t, "the database has everything", func() bool { doc := left.Status(); return doc.Store.Reachable && doc.Carts.Unsaved == 0 })
	shown := left.Must("GET", path, "")
	us.KillAll()
	left.Kill()
	fresh := harness.StartOn(t, "--database-url", server.URL)
	if got := fresh.Must("GET", path, ""); !harness.SameCart(got, shown) {
		t.Errorf("from the database: got %d %s, want %s", got.Status, got.Body, shown.Body)
	}
}

// rejectingCarts makes a node reject every payload from other regions.
type rejectingCarts struct{ replication.Carts }

func (rejectingCarts) Arrive(string, bool, [16]byte, []byte) (held, missing bool) {
	return false, false
}

// TestRegionRejectsPayloads checks that status reports a risk if a remote region is reachable but rejects all payloads.
// That region is on SQLite, so it cannot pull the changes instead.
func TestRegionRejectsPayloads(t *testing.T) {
	t.Parallel()
	eu := startWithRejectingRegion(t, "--data-dir", t.TempDir())
	eu.Create(1)
	harness.Await(t, "status reports that the other region is out of sync", func() bool {
		code, output, _ := harness.Cartd(t, "status", "--admin", eu.AdminAddr().String())
		return code == harness.StatusAtRisk && strings.Contains(output, "\n  sync       us out of sync for ")
	})
}

// TestRegionPullsWhatItRejected checks that a region on PostgreSQL gets a cart even if no payload for it arrives.
func TestRegionPullsWhatItRejected(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	startWithRejectingRegion(t, "--database-url", url).Create(1)
	harness.Await(t, "the other region has saved the cart", func() bool { return harness.Query(t, url, "SELECT count(*)::text FROM carts") == "1" })
}

// startWithRejectingRegion starts a node on PostgreSQL, and a remote region with the given store that rejects all payloads.
func startWithRejectingRegion(t *testing.T, store ...string) *harness.Member {
	key := strings.TrimSpace(harness.Keygen(t))
	eu := harness.StartMember(t, key, nil, "--database-url", pgtest.New(t), "--region", "eu", "--wan-listen", "127.0.0.1:0")
	const free = "127.0.0.1:0"
	c := harness.ServeConfig(t, append(store, "--region", "us", "--wan-listen", free, "--join-wan", eu.Debug().WANAddress, "--cluster-key", key,
		"--listen", free, "--admin-listen", free, "--gossip-listen", free, "--link-listen", free)...)
	c.Hooks.Carts = func(carts replication.Carts) replication.Carts { return rejectingCarts{carts} }
	us, err := node.Start(t.Context(), c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := us.Stop(); err != nil {
			t.Error(err)
		}
	})
	eu.WantReady()
	harness.Await(t, "the other region is reachable", func() bool { doc := eu.Debug(); return len(doc.Regions) == 1 && doc.Regions[0].Reachable })
	return eu
}

// TestNoRegionToReach checks that a node eventually becomes ready if no --join-wan address responds, and reports that
// it knows no other region.
func TestNoRegionToReach(t *testing.T) {
	t.Parallel()
	key := strings.TrimSpace(harness.Keygen(t))
	m := harness.StartMember(t, key, nil, "--database-url", pgtest.New(t), "--region", "eu", "--wan-listen", "127.0.0.1:0", "--join-wan", "127.0.0.1:1")
	if doc := m.Debug(); doc.Ready || doc.Checks["joining"] == "ok" {
		t.Errorf("the node did not wait for other regions: %v", doc.Checks)
	}
	m.WantReady()
	if _, output, _ := harness.Cartd(t, "status", "--admin", m.AdminAddr().String()); !strings.Contains(output, "no remote region is known") {
		t.Errorf("%s", output)
	}
}

// TestReplayRegions replays real or synthetic invoices over three regions, sending each country's invoices to one
// region. Every node must then show every cart as the files specify.
func TestReplayRegions(t *testing.T) {
	_, cartload := harness.Build(t)
	t.Parallel()
	places := []harness.RegionOn{{Name: "eu", Database: pgtest.New(t)}, {Name: "us", Database: pgtest.New(t)}, {Name: "ap", Database: pgtest.New(t)}}
	regions := harness.StartRegions(t, 2, places)
	harness.AwaitRegions(t, regions)
	var targets []string
	for i, r := range regions {
		for _, n := range r.Nodes {
			targets = append(targets, places[i].Name+"="+n.API)
		}
	}
	output, err := exec.CommandContext(t.Context(), cartload,
		append([]string{"replay", "--target", strings.Join(targets, ",")}, harness.Days(t)...)...).CombinedOutput()
	t.Logf("\n%s", output)
	if err != nil {
		t.Errorf("cartload: %v", err)
	}
	for _, p := range places {
		if !strings.Contains(string(output), "entered at "+p.Name) {
			t.Errorf("no requests were sent to region %s", p.Name)
		}
	}
	if t.Failed() {
		for i, r := range regions {
			for _, n := range r.Nodes {
				t.Logf("a node of %s:\n%s", places[i].Name, n.Output())
			}
		}
	}
}
