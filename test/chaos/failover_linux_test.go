package chaos

import (
	"os"
	"path/filepath"
	"time"

	"cartd/internal/testutil/pgtest"
)

// With this many carts and the smallest allowed --memory, most carts are not resident.
const (
	manyCarts = 2500
	minMemory = "1MiB"
)

// standby is a PostgreSQL standby of a region's database, on its own host.
type standby struct {
	host   *host
	server *pgtest.Server
}

func (r *region) addStandby(net *network) {
	h := net.addHost(r.host.name + "-standby")
	dir := filepath.Join(r.cluster.dir, h.name)
	o := pgtest.Options{Dir: dir, Log: dir + ".log", Namespace: string(h.namespace), Address: h.address.String(), Settings: r.serverSettings()}
	r.standby = &standby{h, r.server.StandbyWith(r.t, o)}
}

// failOver cuts the standby off from the primary for two thirds of the fault, then kills the primary and promotes the
// standby. It then replaces every node, so that only saved changes survive.
func failOver(c *cluster) {
	r := c.regions[0]
	r.standby.host.drop(r.host)
	c.sleep(c.duration * 2 / 3)
	for _, n := range c.nodes {
		stats := n.status().Carts
		c.t.Logf("%s has %d of %d carts in memory", n.name, stats.Resident, manyCarts)
		if stats.Resident > manyCarts/2 {
			c.t.Error("most carts are resident, so the failover does not test the others")
		}
	}
	r.promote()
	r.replaceNodes()
}

// failOverAfterRestarts replaces every node before it promotes the lagging standby. None of the processes that first
// saved the standby's missing changes is left at the failover.
func failOverAfterRestarts(c *cluster) {
	r := c.regions[0]
	r.standby.host.drop(r.host)
	c.sleep(c.duration / 3)
	r.replaceNodes()
	r.promote()
	c.sleep(c.duration / 3)
}

// promote kills the primary and promotes the standby.
func (r *region) promote() {
	r.t.Helper()
	r.server.Kill(r.t)
	r.t.Logf("the standby has been cut off for %v", time.Since(r.cluster.faultStart).Round(time.Second))
	r.standby.server.Promote(r.t)
	r.server = r.standby.server
	if r.standby.host.heal() == 0 {
		r.t.Error("no packet to the standby was dropped: the fault had no effect")
	}
}

// replaceNodes restarts the nodes one at a time. It deletes their spill files, so that each starts as a new node.
func (r *region) replaceNodes() {
	r.t.Helper()
	for _, n := range r.nodes {
		n.terminate()
		left, _ := filepath.Glob(filepath.Join(r.cluster.dir, "cartd-unsaved-*")) // the pattern is well-formed
		for _, file := range left {
			if err := os.Remove(file); err != nil {
				r.t.Error(err)
			}
		}
		n.start()
		n.awaitReady()
	}
}
