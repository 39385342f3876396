package harness

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"cartd/internal/cartload/checker"
)

// ClusterSeed replays the requests of a failed run.
var ClusterSeed = flag.Uint64("cluster.seed", 0, "seed of the clients of TestCluster; 0 draws one")

// StartWorkload sends clients to the nodes, wherever these are.
func StartWorkload(c *Cluster, o checker.Options) *checker.Run {
	c.T.Helper()
	for i := range c.Nodes {
		o.Nodes = append(o.Nodes, checker.Node{Name: fmt.Sprint("node ", i), API: func() string { return c.Node(i).API }})
	}
	r, err := checker.Start(c.T.Context(), o)
	if err != nil {
		c.T.Fatal(err)
	}
	c.T.Cleanup(r.Stop)
	return r
}

// Shoppers are at work while an operator is.
type Shoppers struct {
	*checker.Run
	T *testing.T
}

// SendShoppers sends a few shoppers to those nodes of some regions that are ready, and returns when they are at work.
// They outwait an outage.
func SendShoppers(t *testing.T, regions ...*Cluster) Shoppers {
	t.Helper()
	o := checker.Options{
		Carts: 12, Clients: 4, Rest: 80 * time.Millisecond, Seed: *ClusterSeed, FollowReady: true, Patience: 3 * time.Minute,
	}
	if o.Seed == 0 {
		o.Seed = rand.Uint64()
	}
	t.Logf("-cluster.seed=%d", o.Seed)
	for r, c := range regions {
		for i := range c.Nodes {
			o.Nodes = append(o.Nodes, checker.Node{
				Name: fmt.Sprintf("node %d of region %d", i, r), Region: fmt.Sprint(r), API: func() string { return c.Node(i).API },
			})
		}
	}
	run, err := checker.Start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(run.Stop)
	s := Shoppers{run, t}
	s.Served()
	return s
}

// Served returns when some more writes were acknowledged.
func (s Shoppers) Served() {
	s.T.Helper()
	before := s.Totals().Acknowledged
	Await(s.T, "shoppers are served", func() bool { return s.Totals().Acknowledged >= before+20 })
}

// StopAndAudit sends the shoppers home, and fails the test unless every node shows all that was acknowledged, once.
func (s Shoppers) StopAndAudit() {
	s.T.Helper()
	s.Stop()
	within, cancel := context.WithTimeout(s.T.Context(), time.Minute)
	defer cancel()
	verdict := s.Audit(within)
	s.T.Logf("%v; in all: %v", verdict, s.Totals())
	if !verdict.OK() {
		s.T.Errorf("the audit failed:\n%s", strings.Join(verdict.Findings, "\n"))
	}
}
