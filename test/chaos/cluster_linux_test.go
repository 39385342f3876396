package chaos

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/gossip"
	"cartd/internal/base/retry"
	"cartd/internal/cartload/checker"
)

const (
	regionSize = 3 // running nodes per region, unless the nemesis overrides it
	carts      = 60
	// Each client pauses for thinkTime between operations, on average. The values leave some clients active while
	// others are stuck at a hung node, which lasts until the node is no longer ready or requestTimeout passes.
	clients        = 60
	thinkTime      = 100 * time.Millisecond
	requestTimeout = 3 * time.Second
	warmUp         = 2 * time.Second // load before the fault starts

	waitTimeout = 30 * time.Second // bounds every wait for a host, and the audit
)

// cluster is the system under test, with one or more regions, and the shoppers that use it.
type cluster struct {
	t        *testing.T
	ctx      context.Context // canceled when the run is interrupted
	dir      string          // holds the cluster's files
	cartd    string          // path of the binary
	nemesis  nemesis
	size     int    // running nodes per region
	key      string // path of the cluster key file
	seed     uint64
	random   *rand.Rand    // chooses victims
	duration time.Duration // how long the fault lasts

	// withinMemory is like ctx, but outOfMemory also cancels it when a node is killed for exceeding its memory limit.
	withinMemory context.Context
	outOfMemory  context.CancelFunc

	network *network
	regions []*region
	nodes   []*node // the nodes of all regions

	attempts       attemptLog
	shoppers       *checker.Run
	cancelRequests context.CancelFunc // aborts the shoppers' in-flight requests
	faultStart     time.Time
	killedRegion   *region // the region that may have lost the only copy of some writes, or nil
}

// newCluster starts a cluster and waits until its nodes are ready and in sync. The cluster is removed when the test
// ends. If the test fails, its diagnostics are saved first.
func newCluster(t *testing.T, p *fixture, n nemesis, seed uint64, duration time.Duration) *cluster {
	t.Helper()
	c := &cluster{
		t: t, ctx: p.ctx, dir: filepath.Join(p.dir, n.name), cartd: p.cartd, key: filepath.Join(p.dir, n.name, "key"),
		nemesis: n, size: cmp.Or(n.nodes, regionSize), seed: seed, random: rand.New(rand.NewPCG(seed, 0)), duration: duration,
	}
	c.withinMemory, c.outOfMemory = context.WithCancel(c.ctx)
	t.Cleanup(c.outOfMemory)
	if n.clocks {
		c.useClocks(p)
	}
	if err := os.Mkdir(c.dir, 0o755); err != nil { // the PostgreSQL user must be able to traverse it
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(unmount(c.dir), os.RemoveAll(c.dir)); err != nil {
			t.Error(err)
		}
	})
	if err := os.WriteFile(c.key, []byte(gossip.GenerateKey().Text()), 0o600); err != nil {
		t.Fatal(err)
	}
	c.network = newNetwork(t)
	for i := range max(1, n.regions) {
		r := newRegion(c, c.network, p, n, i)
		c.regions = append(c.regions, r)
		c.nodes = append(c.nodes, r.nodes...)
	}
	t.Cleanup(func() {
		if t.Failed() && c.ctx.Err() == nil {
			c.saveDiagnostics(n.name)
		}
		for _, n := range c.nodes {
			n.kill()
		}
	})
	for _, r := range c.regions {
		for _, n := range r.nodes[:c.size] {
			if c.nemesis.clocks {
				n.setClock(c.nemesis.ahead)
			}
			n.start()
		}
	}
	c.awaitInSync()
	return c
}

// awaitInSync waits until the started nodes are ready and in sync.
func (c *cluster) awaitInSync() {
	c.t.Helper()
	for _, n := range c.startedNodes() {
		n.awaitReady()
		c.await(n.name+" is linked with its peers", func() bool { return n.status().isInSync(c) })
	}
}

// startedNodes returns the nodes that have been started at least once.
func (c *cluster) startedNodes() []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.cmd == nil })
}

// victim returns a random node.
func (c *cluster) victim() *node { return c.nodes[c.random.IntN(len(c.nodes))] }

// victimRegion returns a random region.
func (c *cluster) victimRegion() *region { return c.regions[c.random.IntN(len(c.regions))] }

// startShoppers starts the load. If durability is not nil, it returns the Cart-Durability header for each cart.
func (c *cluster) startShoppers(durability func(cart int) string) {
	c.t.Helper()
	o := checker.Options{
		TLS: testCertificate().clientConfig(), Carts: carts, Clients: clients, Rest: thinkTime, Seed: c.seed, FollowReady: true, Timeout: requestTimeout,
		Durability: durability, Observe: c.attempts.observe,
		// Replace carts as late as possible, because a partitioned region does not know the replacement.
		CartWrites: 1000,
	}
	if c.nemesis.standby {
		o.Carts = manyCarts
	}
	if *chaosLight && !c.nemesis.fullRate {
		o.Rest *= 2
	}
	for _, n := range c.nodes {
		o.Nodes = append(o.Nodes, checker.Node{Name: n.name, Region: n.region.name, API: func() string { return n.url(apiPort, "") }})
	}
	ctx, cancel := context.WithCancel(c.ctx)
	c.t.Cleanup(cancel)
	c.cancelRequests = cancel
	var err error
	c.shoppers, err = checker.Start(ctx, o)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		c.cancelRequests() // after a failure, no node may be left to respond
		c.shoppers.Stop()
	})
}

// sleepUntilFaultEnd sleeps for the remaining duration of the fault.
func (c *cluster) sleepUntilFaultEnd() {
	c.t.Helper()
	c.sleep(time.Until(c.faultStart.Add(c.duration)))
}

// sleep waits for d. It fails the test if the run is interrupted.
func (c *cluster) sleep(d time.Duration) {
	c.t.Helper()
	if !retry.Sleep(c.ctx, d) {
		c.t.Fatal("interrupted")
	}
}

// await polls condition until it is true, and fails the test after waitTimeout.
func (c *cluster) await(what string, condition func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(waitTimeout); !condition(); c.sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			c.t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// excusedPeriods returns, for each node, the periods in which it did not have to respond.
func (c *cluster) excusedPeriods() (all [][]period) {
	for _, n := range c.nodes {
		n.mu.Lock()
		all = append(all, append([]period(nil), n.excused...))
		n.mu.Unlock()
	}
	return all
}

// isExpectedFailure reports whether a is a context-unavailable error from the killed region. That is the correct
// response to a shopper whose context includes a lost write.
func (c *cluster) isExpectedFailure(a checker.Attempt) bool {
	return c.killedRegion != nil && a.Region == c.killedRegion.name && a.Problem == "context-unavailable"
}

// saveDiagnostics copies each node's /debug/cluster, the logs, any heap profiles and the shoppers' history to a new
// temporary directory, and logs its path.
func (c *cluster) saveDiagnostics(name string) {
	dir, err := os.MkdirTemp("", namespacePrefix+"failed-"+name+"-")
	if err != nil {
		c.t.Error(err)
		return
	}
	for _, n := range c.nodes {
		_, body, err := get(n.url(adminPort, "/debug/cluster"))
		if err != nil {
			body = []byte(err.Error())
		}
		c.writeFile(filepath.Join(dir, n.name+".debug.json"), body)
	}
	logs, _ := filepath.Glob(filepath.Join(c.dir, "*.log")) // the pattern is well-formed
	profiles, _ := filepath.Glob(filepath.Join(c.dir, "*.pprof"))
	for _, path := range slices.Concat(logs, profiles) {
		content, err := os.ReadFile(path)
		if err != nil {
			c.t.Error(err)
		}
		c.writeFile(filepath.Join(dir, filepath.Base(path)), content)
	}
	if c.shoppers != nil {
		c.shoppers.Stop()
		var history strings.Builder
		if err := c.shoppers.WriteLedger(&history); err != nil {
			c.t.Error(err)
		}
		c.writeFile(filepath.Join(dir, "ledger.ndjson"), []byte(history.String()))
	}
	c.t.Logf("logs, request history and node status saved in %s", dir)
}

func (c *cluster) writeFile(path string, content []byte) {
	if err := os.WriteFile(path, content, 0o600); err != nil {
		c.t.Error(err)
	}
}
