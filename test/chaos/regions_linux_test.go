package chaos

import (
	"time"

	"cartd/internal/cartload/checker"
)

// Nemeses for clusters with two regions.

// eachRemotePair calls do for every ordered pair of nodes in different regions.
func (c *cluster) eachRemotePair(do func(to, from *node)) {
	for _, to := range c.nodes {
		for _, from := range c.nodes {
			if to.region != from.region {
				do(to, from)
			}
		}
	}
}

// cutRegions drops all packets between the regions.
func cutRegions(c *cluster) {
	c.eachRemotePair(func(to, from *node) { to.drop(from.host) })
	c.sleepUntilFaultEnd()
	c.heal()
}

// cutRegionsOneWay drops all packets from one region to the other, in one direction only.
func cutRegionsOneWay(c *cluster) {
	victim := c.victimRegion()
	c.eachRemotePair(func(to, from *node) {
		if to.region == victim {
			to.drop(from.host)
		}
	})
	c.sleepUntilFaultEnd()
	c.heal()
}

// regionsLoss drops each packet between the regions with a probability of 20%.
func regionsLoss(c *cluster) {
	c.eachRemotePair(func(to, from *node) {
		to.drop(from.host, "-m", "statistic", "--mode", "random", "--probability", "0.2")
	})
	c.sleepUntilFaultEnd()
	c.heal()
}

// killBridges repeatedly kills and restarts a bridge, alternating between the regions.
func killBridges(c *cluster) {
	for killed := 0; killed < len(c.regions) || time.Since(c.faultStart) < c.duration; killed++ {
		b := c.regions[killed%len(c.regions)].bridge()
		b.excuse()
		b.kill()
		b.start()
		b.awaitRecovery()
	}
}

// bridge returns a random bridge of the region, waiting until there is one.
func (r *region) bridge() *node {
	r.t.Helper()
	var bridges []*node
	r.cluster.await("the region has a bridge", func() bool {
		for _, n := range r.nodes {
			if n.status().Node.Bridge {
				bridges = append(bridges, n)
			}
		}
		return len(bridges) > 0
	})
	return bridges[r.cluster.random.IntN(len(bridges))]
}

// killRegion kills all nodes and the database of a region at once, and restarts them halfway through the fault.
func killRegion(c *cluster) {
	r := c.victimRegion()
	r.kill(checker.Risk{From: c.faultStart.Add(-crossWindow)})
	r.server.Kill(c.t)
	c.sleep(c.duration / 2)
	r.server.Restart(c.t)
	r.start()
	c.sleepUntilFaultEnd()
}

// wipeDatabase stops a region's database and restarts it empty halfway through the fault.
func wipeDatabase(c *cluster) {
	r := c.victimRegion()
	r.server.Stop(c.t)
	c.sleep(c.duration / 2)
	r.server.Wipe(c.t)
	r.server.Restart(c.t)
	c.sleepUntilFaultEnd()
}

// wipeRegion is like killRegion, but the database comes back empty. The region must recover all carts from the remote
// region.
func wipeRegion(c *cluster) {
	r := c.victimRegion()
	r.kill(checker.Risk{From: c.faultStart.Add(-crossWindow), Database: true})
	r.server.Kill(c.t)
	c.sleep(c.duration / 2)
	r.server.Wipe(c.t)
	r.server.Restart(c.t)
	r.start()
	c.sleepUntilFaultEnd()
}

// resize repeatedly starts the first region's stopped node and gracefully stops another one, so that the region
// alternates between three and four nodes. It ends with four.
func resize(c *cluster) {
	nodes := c.regions[0].nodes
	out := regionSize // index of the stopped node
	for {
		nodes[out].start()
		nodes[out].awaitReady()
		out = (out + 1 + c.random.IntN(regionSize)) % len(nodes)
		nodes[out].terminate()
		if time.Since(c.faultStart) >= c.duration {
			break
		}
	}
	nodes[out].start()
	nodes[out].awaitReady()
}
