package chaos

import (
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"time"

	"cartd/internal/cartload/checker"
	"cartd/internal/testutil/pgtest"
)

const zones = 3

// zone returns the node's --zone.
func (n *node) zone() string {
	if !n.region.cluster.nemesis.zones {
		return n.name
	}
	return fmt.Sprint("zone-", slices.Index(n.region.nodes, n)%zones)
}

// makeStandbySynchronous makes every commit wait for the standby. Once promoted, the standby waits for no other.
func (r *region) makeStandbySynchronous() {
	r.t.Helper()
	for _, statement := range []string{"ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()"} {
		if err := pgtest.Exec(r.server.URL, statement); err != nil {
			r.t.Fatal(err)
		}
	}
}

// loseZone loses a zone that has no database server.
func loseZone(c *cluster) {
	lost := c.cutOffZone()
	c.killZone(lost)
	c.heal()
	c.scaleInAndOut()
}

// loseZoneWithPrimary loses the primary's zone, and promotes the synchronous standby in another.
func loseZoneWithPrimary(c *cluster) {
	r := c.regions[0]
	lost := c.cutOffZone(r.host)
	c.killZone(lost)
	r.promote()
	c.heal()
	c.scaleInAndOut()
}

// cutOffZone separates the nodes of a random zone and the given hosts from all others, until the fault ends and those nodes
// are unready. Clients can still reach them.
func (c *cluster) cutOffZone(inside ...*host) (lost []*node) {
	zone := c.victim().zone()
	for _, n := range c.nodes {
		if n.zone() == zone {
			n.excuse()
			lost = append(lost, n)
			inside = append(inside, n.host)
		}
	}
	for _, outside := range append(c.hosts(), c.regions[0].standby.host) {
		if slices.Contains(inside, outside) {
			continue
		}
		for _, h := range inside {
			h.drop(outside)
			outside.drop(h)
		}
	}
	c.sleepUntilFaultEnd()
	for _, n := range lost {
		c.await(n.name+" is unready", func() bool {
			status, _, _ := get(n.url(adminPort, "/readyz"))
			return status == http.StatusServiceUnavailable
		})
	}
	return lost
}

// killZone kills the nodes of a zone. Every acknowledged write must survive. A write that got a 503 need not, even if a
// client has read it meanwhile, as with regions=2.
func (c *cluster) killZone(nodes []*node) {
	for _, n := range nodes {
		n.kill()
	}
	noNodes := []int{} // so that the risk covers only reads
	c.shoppers.AtRisk(checker.Risk{From: c.faultStart, To: time.Now(), Nodes: noNodes})
}

// scaleInAndOut stops all but three of the running nodes at once, and then starts every node that is not running.
func (c *cluster) scaleInAndOut() {
	running := slices.DeleteFunc(slices.Clone(c.nodes), (*node).hasExited)
	for _, n := range running[regionSize:] {
		n.signal(syscall.SIGTERM)
	}
	for _, n := range running[regionSize:] {
		n.awaitCleanExit()
	}
	acknowledged := c.shoppers.Totals().Acknowledged
	c.await("three nodes serve the shoppers", func() bool { return c.shoppers.Totals().Acknowledged > acknowledged+clients })
	for _, n := range c.nodes {
		if n.hasExited() {
			n.start()
		}
	}
	for _, n := range c.nodes {
		n.awaitReady()
	}
}
