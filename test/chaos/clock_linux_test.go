package chaos

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"cartd/internal/testutil/wallclock"
)

var errNoSources = errors.New("the clock of a prebuilt program cannot be set: -chaos.cartd must name the directory of its sources")

// buildClocked builds cartd with a clock that can be set.
func buildClocked(ctx context.Context, sources, dir string) (binary string, err error) {
	if sources == "" {
		return "", errNoSources
	}
	binary = filepath.Join(dir, "cartd-clocked")
	return binary, wallclock.Build(ctx, filepath.Join(sources, "cmd", "cartd"), binary)
}

// useClocks makes the cluster run a program whose clock can be set. It skips the test if a prebuilt program is being tested.
func (c *cluster) useClocks(p *fixture) {
	c.t.Helper()
	cartd, err := p.clockedBinary()
	if errors.Is(err, errNoSources) {
		c.t.Skip(err)
	} else if err != nil {
		c.t.Fatal(err)
	}
	c.cartd = cartd
}

// clockFile returns the path of the file that holds the node's clock offset. newCluster creates the file.
func (n *node) clockFile() string { return filepath.Join(n.region.cluster.dir, n.name+".clock") }

// setClock sets the node's wall clock ahead of real time by the given offset, in whole seconds.
func (n *node) setClock(ahead time.Duration) {
	n.t.Helper()
	if err := wallclock.Set(n.clockFile(), ahead); err != nil {
		n.t.Fatal(err)
	}
}

// checkClockOffset checks that the node's clock is ahead by want, which proves that the fault took effect.
func (n *node) checkClockOffset(want time.Duration) {
	n.t.Helper()
	if got := time.Until(n.status().Time); (got - want).Abs() > waitTimeout {
		n.t.Errorf("the clock of %s is %v ahead, want %v: the fault had no effect", n.name, got, want)
	}
}

// pastExpiry is longer than an unused cart is kept, which is a little over five weeks.
const pastExpiry = 40 * 24 * time.Hour

// clockAhead restarts a node with its clock weeks ahead and corrects the clock halfway through the fault. For the
// remaining time, the clock repeatedly jumps an hour ahead and back.
func clockAhead(c *cluster) {
	v := c.victim()
	v.excuse()
	v.terminate()
	before := v.region.storedCarts()
	v.setClock(pastExpiry)
	v.start()
	c.sleep(c.duration / 2)
	v.checkClockOffset(pastExpiry)
	if after := v.region.storedCarts(); after < before || before == 0 {
		c.t.Errorf("the database has %d carts, had %d before the fault; want some carts and none deleted", before, after)
	}
	v.setClock(0)
	v.awaitRecovery()
	for time.Since(c.faultStart) < c.duration {
		v.excuse()
		v.setClock(time.Hour)
		c.sleep(200 * time.Millisecond)
		v.setClock(0)
		v.awaitRecovery()
		c.sleep(time.Second)
	}
}

// clockBack sets the clocks of all nodes back at the same time. They start an hour ahead.
func clockBack(c *cluster) {
	for _, n := range c.nodes {
		n.checkClockOffset(time.Hour)
	}
	for _, n := range c.nodes {
		n.setClock(0)
	}
	c.sleepUntilFaultEnd()
	for _, n := range c.nodes {
		n.checkClockOffset(0)
	}
}
