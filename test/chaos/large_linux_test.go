package chaos

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/cartload/result"
	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

var chaosLarge = flag.Bool("chaos.large", false, "run TestLarge")

const (
	largeRegionSize = 24
	// maxSettling is how soon after a change all nodes must be ready, active and linked.
	maxSettling = time.Minute
	// steadyPeriod is how long the load continues at each size.
	steadyPeriod = 10 * time.Second
	// largeFaultTime gives the nodes their default --drain-time.
	largeFaultTime = time.Minute
)

// smallNodeFlags let many nodes share one machine, as does a GOMAXPROCS of 1.
var smallNodeFlags = []string{"--memory", "256MiB"}

// TestLarge runs more nodes and regions than the other tests do.
func TestLarge(t *testing.T) {
	if !*chaosLarge {
		t.Skip("-chaos.large is not set; use make chaos-large")
	}
	p := newFixture(t)
	cartload := filepath.Join(p.dir, "cartload")
	harness.NoError(t, build(p.ctx, testutil.Path(), "cartload", cartload))
	t.Setenv("GOMAXPROCS", "1")

	t.Run("scaling", func(t *testing.T) { doubleAndHalve(t, p, cartload) })
	t.Run("starved", func(t *testing.T) { starveUnderVerification(t, p, cartload) })
	t.Run("idle-nodes", func(t *testing.T) { measureIdleNodes(t, p) })
	t.Run("idle-regions", func(t *testing.T) { measureIdleRegions(t, p) })
}

// doubleAndHalve doubles a region, kills a zone, starts it again, and halves the region.
func doubleAndHalve(t *testing.T, p *fixture, cartload string) {
	const half = largeRegionSize / 2
	n := nemesis{name: "scaling", nodes: half, spares: half, zones: true, flags: smallNodeFlags}
	c := newCluster(t, p, n, testutil.Seed(t), largeFaultTime)

	added := c.nodes[half:]
	lostZone := c.victim().zone()
	lost := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.zone() != lostZone })

	stopWatching := watchLateness(t)
	verify := c.startVerification(cartload)
	var late []string // what has missed its time
	for _, change := range []struct {
		name  string
		nodes []*node
		apply func(*node)
		size  int
	}{
		{"double the region", added, (*node).start, largeRegionSize},
		{"kill a zone", lost, (*node).kill, largeRegionSize - len(lost)},
		{"start the zone", lost, (*node).start, largeRegionSize},
		{"halve the region", added, func(n *node) { n.signal(syscall.SIGTERM) }, half},
	} {
		began := time.Now()
		for _, n := range change.nodes {
			change.apply(n)
		}
		c.awaitSettled(change.size)

		took := time.Since(began)
		t.Logf("%s: %d nodes have settled after %s", change.name, change.size, seconds(took))
		if took > maxSettling {
			late = append(late, change.name)
		}
		c.sleep(steadyPeriod)
	}
	for _, n := range added {
		n.awaitCleanExit()
	}

	v := verify()
	c.checkVerification(v, added)
	if v.Unaccepted > 0 {
		late = append(late, fmt.Sprintf("%d requests", v.Unaccepted))
	}

	lateness := stopWatching()
	t.Logf("the test was at most %s late", seconds(lateness))
	switch {
	case lateness > maxLateness:
		t.Skipf("no verdict on the times: the machine was starved; these took too long: %q", late)
	case len(late) > 0:
		t.Errorf("these took too long: %q", late)
	}
}

// starveUnderVerification checks that starved nodes may fail to respond, but never give a wrong or stale response.
func starveUnderVerification(t *testing.T, p *fixture, cartload string) {
	n := nemesis{name: "starved", nodes: 5, limitsCPU: true, flags: smallNodeFlags} // five, so that requests are forwarded
	c := newCluster(t, p, n, testutil.Seed(t), largeFaultTime)
	database := c.regions[0].server
	verify := c.startVerification(cartload)

	limits := []int64{frozen, 1, 3, 10, 30}
	for round := range 12 {
		for _, n := range c.nodes {
			n.quota.millicores.Store(limits[c.random.IntN(len(limits))])
		}

		pausesDatabase := round%3 == 2
		if pausesDatabase {
			database.Pause(t)
		}
		c.sleep(steadyPeriod)
		if pausesDatabase {
			database.Resume(t)
		}
	}

	// This outlasts cartload's retries.
	c.limitAll(frozen)
	c.sleep(45 * time.Second)

	c.limitAll(unlimited)
	c.awaitSettled(len(c.nodes))
	c.sleep(steadyPeriod)

	v := verify()
	c.checkVerification(v, nil)
	t.Logf("%d requests were not accepted", v.Unaccepted)
	if v.Unaccepted == 0 {
		t.Error("the starvation had no effect")
	}
}

func (c *cluster) startVerification(cartload string) (stop func() *result.Verification) {
	args := []string{"--follow-ready", "--clients", "16", "--carts", "96", "--rest", thinkTime.String(), "--converge", "20s"}
	return harness.StartVerification(c.t, cartload, append(args, c.regions[0].apis()...)...)
}

// checkVerification allows requests that no node accepted, and stopped nodes that are unreachable.
func (c *cluster) checkVerification(v *result.Verification, stopped []*node) {
	rest := *v
	rest.Wrong -= rest.Unaccepted
	rest.Unaccepted = 0
	rest.Unreachable = slices.DeleteFunc(slices.Clone(v.Unreachable), func(u result.Unreachable) bool {
		return slices.ContainsFunc(stopped, func(n *node) bool { return n.url(apiPort, "") == u.Target })
	})

	if violations := rest.Broken(); violations != "" {
		c.t.Errorf("cartload verify: %s", violations)
	}
}

// awaitSettled waits until exactly size nodes run, and all of them are ready, active and linked with each other.
func (c *cluster) awaitSettled(size int) {
	c.t.Helper()
	c.size = size
	deadline := time.Now().Add(stageTimeout)
	for {
		running := slices.DeleteFunc(c.startedNodes(), (*node).hasExited)
		if len(running) == size && !slices.ContainsFunc(running, (*node).isUnsettled) {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("%d nodes run, and have not settled; want %d", len(running), size)
		}
		c.sleep(time.Second) // a status takes some of the node's CPU time
	}
}

func (n *node) isUnsettled() bool {
	ready, _, _ := get(n.url(adminPort, "/readyz"))
	s, err := n.tryStatus()
	isSettled := err == nil && ready == http.StatusOK && s.Node.State == "active" && s.isInSync(n.region.cluster)
	return !isSettled
}

// watchLateness measures how long the test waits for a processor. stop returns the longest wait.
func watchLateness(t *testing.T) (stop func() time.Duration) {
	ctx, cancel := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	t.Cleanup(watching.Wait)

	var longest time.Duration
	watching.Go(func() {
		for began := time.Now(); retry.Sleep(ctx, quotaPeriod); began = time.Now() {
			longest = max(longest, time.Since(began)-quotaPeriod)
		}
	})
	return func() time.Duration {
		cancel()
		watching.Wait()
		return longest
	}
}
