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
	"cartd/internal/cartload/checker"
)

const (
	regionSize = 3 // nodes of a region at work, unless a nemesis wants more
	carts      = 60
	// So many clients rest for so long between two operations, on average, that some are left while others wait for
	// a node that hangs: until it is not ready any more, or for long.
	clients        = 60
	thinkTime      = 100 * time.Millisecond
	requestTimeout = 3 * time.Second
	warmUp         = 2 * time.Second // of work before something goes wrong

	waitTimeout = 30 * time.Second // bounds every wait for a host, and the audit
)

// cluster is one region or several, and the shoppers.
type cluster struct {
	t        *testing.T
	ctx      context.Context // done when the run is interrupted
	dir      string          // for its files
	cartd    string          // the binary
	nemesis  nemesis
	size     int    // nodes of a region at work
	key      string // the file
	seed     uint64
	random   *rand.Rand    // chooses victims
	duration time.Duration // of the fault

	regions []*region
	nodes   []*node // of all regions

	attempts       attemptLog
	shoppers       *checker.Run
	cancelRequests context.CancelFunc // has shoppers give up what they are at
	faultStart     time.Time          // when the fault began
	killedRegion   *region            // which lost what nobody else had; or nil
}

// newCluster starts a cluster, whose nodes are ready then. It is gone after the test; where that fails, what tells of
// it is kept.
func newCluster(t *testing.T, p *fixture, n nemesis, seed uint64, duration time.Duration) *cluster {
	t.Helper()
	c := &cluster{
		t: t, ctx: p.ctx, dir: filepath.Join(p.dir, n.name), cartd: p.cartd, key: filepath.Join(p.dir, n.name, "key"),
		nemesis: n, size: cmp.Or(n.nodes, regionSize), seed: seed, random: rand.New(rand.NewPCG(seed, 0)), duration: duration,
	}
	if n.clocks {
		c.useClocks(p)
	}
	if err := os.Mkdir(c.dir, 0o755); err != nil { // the database's user goes through it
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
	net := newNetwork(t)
	for i := range max(1, n.regions) {
		r := newRegion(c, net, p, n, i)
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
	for _, n := range c.startedNodes() {
		n.awaitReady()
		c.await(n.name+" is linked with its peers", func() bool { return n.status().isInSync(c) })
	}
	return c
}

// atWork returns the nodes that were started.
func (c *cluster) startedNodes() []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.cmd == nil })
}

// victim returns one of the nodes.
func (c *cluster) victim() *node { return c.nodes[c.random.IntN(len(c.nodes))] }

// victims returns one of the regions.
func (c *cluster) victimRegion() *region { return c.regions[c.random.IntN(len(c.regions))] }

// start sends the shoppers to work.
func (c *cluster) startShoppers(durability func(cart int) string) {
	c.t.Helper()
	o := checker.Options{
		TLS: testCertificate().clientConfig(), Carts: carts, Clients: clients, Rest: thinkTime, Seed: c.seed, FollowReady: true, Timeout: requestTimeout,
		Durability: durability, Observe: c.attempts.observe,
		// A cart is replaced as late as can be: a region that is cut off knows nothing of the new one.
		CartWrites: 1000,
	}
	if c.nemesis.standby {
		o.Carts = manyCarts
	}
	for _, n := range c.nodes {
		o.Nodes = append(o.Nodes, checker.Node{Name: n.name, Region: n.region.name, API: func() string { return n.url(apiPort, "") }})
	}
	ctx, cancel := context.WithCancel(c.ctx)
	c.t.Cleanup(cancel)
	c.cancelRequests = cancel
	var err error
	if c.shoppers, err = checker.Start(ctx, o); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		c.cancelRequests() // where the test failed, nobody may be there to answer them
		c.shoppers.Stop()
	})
}

// rest lets the time go by that is left of the fault.
func (c *cluster) sleepUntilFaultEnd() {
	c.t.Helper()
	c.sleep(time.Until(c.faultStart.Add(c.duration)))
}

// pass lets time go by.
func (c *cluster) sleep(d time.Duration) {
	c.t.Helper()
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-c.ctx.Done():
		c.t.Fatal("interrupted")
	}
}

// await waits until something is so.
func (c *cluster) await(what string, condition func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(waitTimeout); !condition(); c.sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			c.t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// away returns when nodes were not such that have to answer.
func (c *cluster) excusedPeriods() (all [][]period) {
	for _, n := range c.nodes {
		n.mu.Lock()
		all = append(all, append([]period(nil), n.excused...))
		n.mu.Unlock()
	}
	return all
}

// forgives reports whether an attempt failed as it had to: who has seen what nobody has any more is told to come back.
func (c *cluster) isExpectedFailure(a checker.Attempt) bool {
	return c.killedRegion != nil && a.Region == c.killedRegion.name && a.Problem == "context-unavailable"
}

// report keeps what tells of a failure, and says where.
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
	for _, path := range logs {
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
