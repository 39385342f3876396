package chaos

import (
	"context"
	"fmt"
	"time"

	"cartd/internal/base/retry"
)

// stageTimeout only ends a stage that is stuck. It is not a target.
const stageTimeout = 6 * time.Minute

// stage runs one part of a scenario with a memory limit, and logs each node's peak so far. It ends the test if the part fails
// or a node is killed.
func (c *cluster) stage(name string, do func(context.Context) error) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.withinMemory, stageTimeout)
	defer cancel()

	began := time.Now()
	err := do(ctx)

	var peaks []int64
	for _, n := range c.nodes {
		peak := n.peakMemory.Load()
		if peak == 0 {
			c.t.Errorf("the memory of %s is not measured", n.name)
		}
		peaks = append(peaks, peak/mib)
	}
	c.t.Logf("%s: %s; the nodes' peaks so far are %v MiB", name, seconds(time.Since(began)), peaks)

	if err != nil {
		c.t.Fatalf("%s: %v", name, err)
	}
	if c.withinMemory.Err() != nil {
		c.t.FailNow()
	}
}

// checkFull checks that carts fill the node's --memory, which is given in bytes.
func (n *node) checkFull(budget int64) {
	held := n.status().Carts
	n.t.Logf("%s: %d unsaved carts take %.1f of %d MiB", n.name, held.Unsaved, float64(held.MemoryBytes)/mib, budget/mib)
	if held.MemoryBytes < budget {
		n.t.Errorf("%s is not full", n.name)
	}
}

// awaitAllSaved waits until the nodes have saved all carts, and are ready.
func (c *cluster) awaitAllSaved(ctx context.Context) error {
	for _, n := range c.nodes {
		if !poll(ctx, func() bool { return n.status().isSaved() }) {
			return fmt.Errorf("%s still has unsaved changes", n.name)
		}
		n.awaitReady()
	}
	return nil
}

// poll reports whether condition became true before ctx was done.
func poll(ctx context.Context, condition func() bool) bool {
	for retry.Sleep(ctx, 100*time.Millisecond) {
		if condition() {
			return true
		}
	}
	return false
}
