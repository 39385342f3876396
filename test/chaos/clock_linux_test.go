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

// clock returns the file that says how far the clock of the node is ahead. It is made with the node.
func (n *node) clockFile() string { return filepath.Join(n.region.cluster.dir, n.name+".clock") }

// setClock has the clock of the node be so far ahead, in whole seconds, from now on.
func (n *node) setClock(ahead time.Duration) {
	n.t.Helper()
	if err := wallclock.Set(n.clockFile(), ahead); err != nil {
		n.t.Fatal(err)
	}
}

// isAhead checks that the clock of the node is that far ahead: that there is a fault.
func (n *node) checkClockOffset(want time.Duration) {
	n.t.Helper()
	if got := time.Until(n.status().Time); (got - want).Abs() > waitTimeout {
		n.t.Errorf("the clock of %s is %v ahead, want %v: the fault had no effect", n.name, got, want)
	}
}

// fiveWeeks and some days are how long a cart is kept that nobody writes to.
const pastExpiry = 40 * 24 * time.Hour

// clockAhead: a node is started with a clock that is weeks ahead, which is set right after half of the time. Then it leaps
// an hour ahead, again and again.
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

// clockBack: the clocks of all nodes are an hour ahead, and are set right at the same time.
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
