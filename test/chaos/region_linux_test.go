package chaos

import (
	"bytes"
	"cmp"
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

// regionNames are the names used in clusters with more than one region.
var regionNames = []string{"eu", "us", "asia", "africa", "oceania", "india", "brazil", "canada"}

// region is a group of nodes and their database, each on its own host.
type region struct {
	t       *testing.T
	cluster *cluster
	name    string // empty in a single-region cluster

	nodes   []*node        // spare nodes come last
	host    *host          // the database's host
	server  *pgtest.Server // nil if the nodes have local stores
	pooler  *exec.Cmd      // nil without a connection pooler
	standby *standby       // nil without a standby
}

// newRegion creates the hosts of the i-th region and starts its database. It does not start the nodes.
func newRegion(c *cluster, net *network, p *fixture, n nemesis, i int) *region {
	c.t.Helper()
	r := &region{t: c.t, cluster: c}
	prefix := ""
	if n.regions > 1 {
		r.name = regionNames[i]
		prefix = r.name + "-"
	}
	nodes := c.size
	if i == 0 {
		nodes += n.spares
	}
	r.host = net.addHost(prefix + "database")
	for i := range nodes {
		h := net.addHost(fmt.Sprint(prefix, "node-", i+1))
		r.nodes = append(r.nodes, &node{host: h, region: r, log: filepath.Join(c.dir, h.name+".log"), quota: newQuota(c.t)})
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
		Namespace: string(r.host.namespace), Address: r.host.address.String(), Settings: r.serverSettings(),
	})
	if n.standby || n.roomyStandby || n.zones {
		r.addStandby(net)
	}
	if n.zones {
		r.makeStandbySynchronous()
	}
	if n.pooled {
		r.setUpPooler()
	}
	return r
}

// serverSettings allows the connections that docs/postgresql.md requires for the region's nodes, if the default is too low.
func (r *region) serverSettings() []string {
	const byDefault, perNode, reserve = 100, 7 + 8, 10
	return []string{fmt.Sprint("max_connections=", max(byDefault, perNode*len(r.nodes)+reserve))}
}

func (r *region) String() string { return cmp.Or(r.name, "the region") }

// apis returns the base URLs of the nodes' APIs.
func (r *region) apis() (urls []string) {
	for _, n := range r.nodes {
		urls = append(urls, n.url(apiPort, ""))
	}
	return urls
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

// kill kills all nodes of the region at once, and reports to the checker that the writes described by risk may be lost.
// It fills in risk.To and risk.Nodes.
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

// start restarts all nodes after kill, waits until they are ready, and ends their excused periods.
func (r *region) start() {
	r.t.Helper()
	for _, n := range r.nodes {
		n.start()
	}
	for _, n := range r.nodes {
		n.awaitRecovery()
	}
}

// storedCarts returns the number of carts in the database, or 0 if the query fails.
func (r *region) storedCarts() int {
	n, err := pgtest.Count(r.server.URL, "carts")
	if err != nil {
		return 0
	}
	return n
}

// checkLogged checks that the log at path contains text, which proves that the fault took effect.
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

// restartIfExited restarts PostgreSQL if it is no longer running.
func (r *region) restartIfExited() {
	r.t.Helper()
	if r.server.Ended() {
		r.t.Log("PostgreSQL has exited; restarting it")
		r.server.Restart(r.t)
	}
}
