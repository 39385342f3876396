package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartd/internal/cartload/checker"
	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/pgtest"
)

var followHandbook = flag.Bool("handbook", false, "do what the pages for operators say, on processes: make handbook")

// readPage reads a page of docs.
func readPage(t *testing.T, name string) *handbook.Page {
	t.Helper()
	return handbook.Read(t, filepath.Join("..", "..", "docs", name))
}

// followPage checks that the scenarios leave out no commands of a page and, with -handbook, runs them side by side.
func followPage(t *testing.T, name string, scenarios ...handbook.Scenario) {
	t.Helper()
	t.Parallel()
	page := readPage(t, name)
	page.Covered(t, scenarios...)
	for _, s := range scenarios {
		t.Run(s.Name, func(t *testing.T) {
			if !*followHandbook {
				t.Skip("make handbook runs it")
			}
			t.Parallel()
			build(t)
			if err := os.Chmod(binaries.dir, 0o755); err != nil { // other users run cartd, too
				t.Fatal(err)
			}
			page.Follow(t, s, binaries.dir, pgtest.Programs(t))
		})
	}
}

// adminsOf returns the value of CARTD_ADMIN that names the present nodes of some regions.
func adminsOf(regions ...*cluster) string {
	var all []string
	for _, c := range regions {
		for i := range c.nodes {
			all = append(all, strings.TrimPrefix(c.node(i).admin, "http://"))
		}
	}
	return strings.Join(all, ",")
}

// shoppers are at work while an operator is.
type shoppers struct {
	*checker.Run
	t *testing.T
}

// sendShoppers sends a few shoppers to those nodes of some regions that are ready, and returns when they are at work.
// They outwait an outage.
func sendShoppers(t *testing.T, regions ...*cluster) shoppers {
	t.Helper()
	o := checker.Options{
		Carts: 12, Clients: 4, Rest: 80 * time.Millisecond, Seed: *clusterSeed, FollowReady: true, Patience: 3 * time.Minute,
	}
	if o.Seed == 0 {
		o.Seed = rand.Uint64()
	}
	t.Logf("-cluster.seed=%d", o.Seed)
	for r, c := range regions {
		for i := range c.nodes {
			o.Nodes = append(o.Nodes, checker.Node{
				Name: fmt.Sprintf("node %d of region %d", i, r), Region: fmt.Sprint(r), API: func() string { return c.node(i).api },
			})
		}
	}
	run, err := checker.Start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(run.Stop)
	s := shoppers{run, t}
	s.served()
	return s
}

// served returns when some more writes were acknowledged.
func (s shoppers) served() {
	s.t.Helper()
	before := s.Totals().Acknowledged
	await(s.t, "shoppers are served", func() bool { return s.Totals().Acknowledged >= before+20 })
}

// audit sends the shoppers home, and fails the test unless every node shows all that was acknowledged, once.
func (s shoppers) audit() {
	s.t.Helper()
	s.Stop()
	within, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	verdict := s.Audit(within)
	s.t.Logf("%v; in all: %v", verdict, s.Totals())
	if !verdict.OK() {
		s.t.Errorf("the audit failed:\n%s", strings.Join(verdict.Findings, "\n"))
	}
}
