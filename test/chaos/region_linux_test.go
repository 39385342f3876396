package chaos

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"cartd/internal/cartload/checker"
	"cartd/internal/testutil/pgtest"
)

// regionNames are those of regions, where there are several.
var regionNames = []string{"eu", "us"}

// region is nodes and a database, each on a host of its own.
type region struct {
	t       *testing.T
	cluster *cluster
	name    string // none where it is the only one

	nodes   []*node        // one that is not at work from the begin comes last
	host    *host          // of the database
	server  *pgtest.Server // nil: nodes have files of their own
	pooler  *exec.Cmd      // in front of it; nil: there is none
	standby *standby       // likewise
}

// newRegion starts the database of a region.
func newRegion(c *cluster, net *network, p *fixture, n nemesis, i int) *region {
	c.t.Helper()
	r := &region{t: c.t, cluster: c}
	prefix := ""
	if n.regions > 1 {
		r.name = regionNames[i]
		prefix = r.name + "-"
	}
	nodes := c.size
	if n.spare && i == 0 {
		nodes++
	}
	r.host = net.addHost(prefix + "database")
	for i := range nodes {
		h := net.addHost(fmt.Sprint(prefix, "node-", i+1))
		r.nodes = append(r.nodes, &node{host: h, region: r, log: filepath.Join(c.dir, h.name+".log")})
	}
	if n.localStores {
		return r
	}
	home := c.dir
	if n.diskSize > 0 {
		home = r.disk()
		mount(c.t, home, n.diskSize)
	}
	r.server = pgtest.StartWith(c.t, pgtest.Options{
		Dir: filepath.Join(home, r.host.name), Data: p.emptyDatabase, Log: r.serverLog(),
		Namespace: r.host.namespace, Address: r.host.address.String(),
	})
	if n.standby {
		r.addStandby(net)
	}
	if n.pooled {
		r.setUpPooler()
	}
	return r
}

func (r *region) databaseURL() string {
	if r.standby != nil {
		return fmt.Sprintf("postgres://cartd@%s:%d,%s:%[2]d/postgres?sslmode=disable", r.host.address, pgtest.Port, r.standby.host.address)
	}
	if r.pooler != nil {
		return fmt.Sprintf("postgres://%s@%s:%d/postgres?sslmode=disable", pooledRole, r.host.address, poolerPort)
	}
	return fmt.Sprintf("postgres://cartd@%s:%d/postgres?sslmode=disable", r.host.address, pgtest.Port)
}

func (r *region) serverLog() string { return filepath.Join(r.cluster.dir, r.host.name+".log") }

// kill has all nodes die at once. What they acknowledged is at risk, as far as at says; its end and its nodes are
// filled in.
func (r *region) kill(risk checker.Risk) {
	r.t.Helper()
	for _, n := range r.nodes {
		n.excuse()
		n.signal(syscall.SIGKILL)
	}
	for _, n := range r.nodes {
		<-n.done
	}
	risk.To = time.Now()
	for i, n := range r.cluster.nodes {
		if n.region == r {
			risk.Nodes = append(risk.Nodes, i)
		}
	}
	r.cluster.shoppers.AtRisk(risk)
	r.cluster.killedRegion = r
}

// start starts all nodes, and returns when they are ready and have to answer again.
func (r *region) start() {
	r.t.Helper()
	for _, n := range r.nodes {
		n.start()
	}
	for _, n := range r.nodes {
		n.awaitRecovery()
	}
}

// stored returns how many carts the database has: none while it cannot tell.
func (r *region) storedCarts() int {
	n, err := pgtest.Count(r.server.URL, "carts")
	if err != nil {
		return 0
	}
	return n
}

// said checks that a log has what shows that there was a fault.
func (r *region) checkLogged(path, text string) {
	r.t.Helper()
	log, err := os.ReadFile(path)
	if err != nil {
		r.t.Fatal(err)
	}
	n := bytes.Count(log, []byte(text))
	r.t.Logf("%s: %d times", text, n)
	if n == 0 {
		r.t.Errorf("%s does not contain %q: the fault had no effect", filepath.Base(path), text)
	}
}

// revive has the database run again if it has ended.
func (r *region) restartIfExited() {
	r.t.Helper()
	if r.server.Ended() {
		r.t.Log("PostgreSQL has exited; restarting it")
		r.server.Restart(r.t)
	}
}
