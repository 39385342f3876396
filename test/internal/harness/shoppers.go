package harness

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"cartd/internal/cartload/checker"
	"cartd/internal/testutil"
)

// StartWorkload starts checker clients against the cluster. The clients follow a node to its new address when it is
// replaced.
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

// Shoppers is a background workload that runs while a test operates on the nodes.
type Shoppers struct {
	*checker.Run
	T *testing.T
}

// SendShoppers starts a light workload against the ready nodes of the given regions, and waits for its first
// acknowledged writes. The clients retry long enough to outlast an outage.
func SendShoppers(t *testing.T, regions ...*Cluster) Shoppers {
	t.Helper()
	o := checker.Options{
		Carts: 12, Clients: 4, Rest: 80 * time.Millisecond, Seed: testutil.Seed(t), FollowReady: true, Patience: 3 * time.Minute,
	}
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

// Served waits until 20 more writes have been acknowledged.
func (s Shoppers) Served() {
	s.T.Helper()
	before := s.Totals().Acknowledged
	Await(s.T, "shoppers are served", func() bool { return s.Totals().Acknowledged >= before+20 })
}

// StopAndAudit stops the workload, and checks that every node shows each acknowledged write exactly once.
func (s Shoppers) StopAndAudit() {
	s.T.Helper()
	s.Stop()
	ctx, cancel := context.WithTimeout(s.T.Context(), time.Minute)
	defer cancel()
	verdict := s.Audit(ctx)
	s.T.Logf("%v; totals: %v", verdict, s.Totals())
	if !verdict.OK() {
		s.T.Errorf("the audit failed:\n%s", strings.Join(verdict.Findings, "\n"))
	}
}
