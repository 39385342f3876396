package chaos

import (
	"os"
	"path/filepath"
	"time"

	"cartd/internal/testutil/pgtest"
)

// With so many carts and the least memory that a node takes, most carts are not in it.
const (
	manyCarts = 2500
	minMemory = "1MiB"
)

// standby is a second server of a region's database, on a host of its own.
type standby struct {
	host   *host
	server *pgtest.Server
}

func (r *region) addStandby(net *network) {
	h := net.addHost(r.host.name + "-standby")
	dir := filepath.Join(r.cluster.dir, h.name)
	o := pgtest.Options{Dir: dir, Log: dir + ".log", Namespace: h.namespace, Address: h.address.String()}
	r.standby = &standby{h, r.server.StandbyWith(r.t, o)}
}

// failOver: the standby gets nothing for two thirds of the time, and then takes the place of the database, which has died.
// Each node is replaced after that, so that nothing is left but what they saved.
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

// failOverAfterRestarts: no node that saved what the standby lacks is there any more when it is promoted.
func failOverAfterRestarts(c *cluster) {
	r := c.regions[0]
	r.standby.host.drop(r.host)
	c.sleep(c.duration / 3)
	r.replaceNodes()
	r.promote()
	c.sleep(c.duration / 3)
}

// promote kills the database, and has the standby take its place.
func (r *region) promote() {
	r.t.Helper()
	r.server.Kill(r.t)
	r.t.Logf("the standby is %v behind", time.Since(r.cluster.faultStart).Round(time.Second))
	r.standby.server.Promote(r.t)
	r.server = r.standby.server
	if r.standby.host.heal() == 0 {
		r.t.Error("no packet to the standby was dropped: the fault had no effect")
	}
}

// replaceNodes stops one node after the other, and starts a new one that finds no file of it.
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
