package chaos

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"cartd/internal/cartload/checker"
	"cartd/internal/testutil"
)

var chaosDestructions = flag.Int("chaos.destructions", 0, "number of runs of TestRegionDestroyed; the test is skipped if 0")

// TestRegionDestroyed kills all nodes and the database of a region at once, while every second write requires
// regions=2. The surviving region must have all of those writes and serve every cart.
//
// Between namespaces, replication is too fast for the kill to catch a write in flight. Every second run therefore
// partitions the regions shortly before the kill, and expects to lose some writes without the header.
func TestRegionDestroyed(t *testing.T) {
	if *chaosDestructions == 0 {
		t.Skip("-chaos.destructions is not set; use make chaos-region")
	}
	p, seed := newFixture(t), testutil.Seed(t)
	for run := 0; run < *chaosDestructions && p.ctx.Err() == nil; run++ {
		t.Run(fmt.Sprint(run), func(t *testing.T) {
			destroyRegion(newCluster(t, p, nemesis{name: "region-destroyed", regions: 2}, seed+uint64(run), 0), run%2 == 0)
		})
	}
}

func destroyRegion(c *cluster, partitionFirst bool) {
	t, doomed := c.t, c.victimRegion()
	survivors := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.region == doomed })
	var writes, confirmed atomic.Int64
	var auditing atomic.Bool
	o := checker.Options{
		Carts: 12, Clients: clients, Rest: 5 * thinkTime, Seed: c.seed, FollowReady: true, Timeout: requestTimeout,
		Durability: func(int) string { return []string{"", "regions=2"}[writes.Add(1)%2] },
		Observe: func(a checker.Attempt) {
			if c.nodes[a.Node].region == doomed && strings.HasSuffix(a.Durability, "regions=2") {
				confirmed.Add(1)
			}
		},
	}
	for i, n := range c.nodes {
		o.Nodes = append(o.Nodes, checker.Node{Name: n.name, Region: n.region.name, API: func() string {
			if auditing.Load() {
				return survivors[i%regionSize].url(apiPort, "")
			}
			return n.url(apiPort, "")
		}})
	}
	shopping, cancelRequests := context.WithCancel(c.ctx)
	defer cancelRequests()
	var err error
	c.shoppers, err = checker.Start(shopping, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.shoppers.Stop)
	c.await("the region has acknowledged writes with regions=2", func() bool { return confirmed.Load() >= 50 })

	c.faultStart = time.Now()
	if partitionFirst {
		for _, to := range survivors {
			for _, from := range doomed.nodes {
				to.drop(from.host)
			}
		}
		c.sleep(5 * thinkTime)
	}
	doomed.kill(checker.Risk{From: c.faultStart.Add(-crossWindow), Database: true})
	doomed.server.Kill(t)
	cancelRequests() // writes with regions=2 can no longer succeed
	c.shoppers.Stop()

	auditing.Store(true)
	ctx, cancel := context.WithTimeout(c.ctx, waitTimeout)
	defer cancel()
	v := c.shoppers.Audit(ctx)
	t.Logf("%d writes acknowledged, %d by %s with regions=2: %v", c.shoppers.Totals().Acknowledged, confirmed.Load(), doomed.name, v)
	if !v.OK() {
		t.Error(strings.Join(v.Findings, "\n"))
	}
	if partitionFirst && v.AtRiskLost == 0 {
		t.Error("no write without regions=2 was lost: the fault had no effect")
	}
}
