//go:build release

package upgrade

import (
	"context"
	"testing"
	"time"

	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeFullMemory fills the memory of a half-upgraded region during a database outage. The releases may refuse writes at
// different points, which must neither lose a write nor block a cart after the outage.
func TestUpgradeFullMemory(t *testing.T) {
	t.Parallel()
	for name, upgraded := range map[string]int{"one node upgraded": 1, "two nodes upgraded": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testFullMemory(t, upgraded)
		})
	}
}

func testFullMemory(t *testing.T, upgraded int) {
	const (
		activeCarts   = 6 // of each length
		longCartLines = 200
		clients       = 60
		refusals      = 400 // enough for the nodes to resend their blocked carts meanwhile
	)
	database := pgtest.Start(t)
	r := newMixedRegion(t, database.URL, released.Latest().Program(t), "--memory", "4MiB", "--replicas", "3", "--log-requests", "none")
	for i := range upgraded {
		r.install(i, currentProgram(t))
	}
	r.Placed()

	var nodes []string
	for _, n := range r.Nodes {
		nodes = append(nodes, n.API)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	filler := harness.NewFiller(t)
	harness.NoError(t, filler.Prepare(ctx, nodes, activeCarts, longCartLines))

	database.Kill(t)
	harness.NoError(t, filler.Fill(ctx, nodes))
	writers := filler.StartWriters(nodes, clients, 1)
	harness.Await(t, "the full nodes have refused writes", func() bool { return writers.Outcomes().Failed() >= refusals })

	outcomes := writers.Outcomes()
	t.Logf("writes to full nodes: %v", outcomes)
	if outcomes[harness.MemoryFull] == 0 {
		t.Errorf("no write was refused with %s", harness.MemoryFull)
	}

	database.Restart(t)
	harness.NoError(t, writers.Finish(ctx))
	harness.NoError(t, filler.WriteEverywhere(ctx, nodes))
	for _, node := range nodes {
		harness.NoError(t, filler.Audit(ctx, []string{node}))
	}

	// The nodes are killed, so that the database has only the writes that they saved by themselves.
	for _, n := range r.Nodes {
		harness.Await(t, "the node has saved its changes", func() bool { return n.Status().Carts.Unsaved == 0 })
	}
	r.KillAll()
	alone := harness.StartOn(t, "--database-url", database.URL)
	harness.NoError(t, filler.Audit(ctx, []string{alone.API}))
}
