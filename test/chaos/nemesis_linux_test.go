package chaos

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"cartd/internal/cartload/checker"
	"cartd/internal/testutil/proc"
)

// nemesis describes a fault, the cluster that it needs, and the guarantees that must hold.
type nemesis struct {
	name    string
	regions int // 0 means one
	nodes   int // per region; 0 means regionSize
	// spares is the number of extra nodes in the first region, which are not started initially.
	spares int
	// fault injects the fault, and returns after removing it at the end of the cluster's duration.
	fault func(c *cluster)
	// minAvailability is how many of 100,000 attempts must succeed at nodes that are running and not isolated. Zero
	// disables the check.
	minAvailability int
	// fullRate exempts the nemesis from -chaos.light. It is for faults that take effect only if a commit meets them, and
	// for those whose availability would otherwise be decided by one or two failed attempts.
	fullRate bool
	// kills is set if a node dies. It enables the checks of takeover time and of the number of repaired carts.
	kills bool
	// lossWindow is set if more nodes die at once than the cluster tolerates. Writes that were acknowledged within this
	// time before the fault may be lost, unless a survivor has them.
	lossWindow time.Duration
	diskSize   int64 // bytes available to the database; 0 means no limit
	// memoryLimit is the size of each node's container, in bytes; 0 means no container.
	memoryLimit int64
	// limitsCPU gives each node a quota, which is unlimited at first.
	limitsCPU bool
	// pooled puts a connection pooler between the nodes and their database.
	pooled bool
	// standby gives the database a standby, and the cluster more carts than fit in the nodes' memory.
	standby bool
	// roomyStandby is like standby, but leaves the nodes their default memory.
	roomyStandby bool
	// zones puts the nodes in three zones with --durability zones=2, and gives the database a synchronous standby.
	zones bool
	// localStores gives each node its own SQLite file instead of a shared database.
	localStores bool
	replicas    int  // owners per cart; 0 means the default
	tls         bool // clients connect with TLS
	// clocks makes the nodes' clocks settable. Their initial offset is ahead.
	clocks       bool
	ahead        time.Duration
	requiredTool string
	flags        []string // further flags of all nodes
}

var nemeses = []nemesis{
	{name: "kill", fault: kill, minAvailability: threeNines, fullRate: true, kills: true},
	{name: "pause", fault: pauseNode, minAvailability: threeNines, fullRate: true},
	{name: "isolate", fault: isolate, minAvailability: threeNines, fullRate: true},
	{name: "one-way", fault: oneWay, minAvailability: threeNines},
	{name: "loss", fault: loss, minAvailability: 99_000, fullRate: true},
	{name: "database-killed", fault: killDatabase, minAvailability: threeNines},
	{name: "database-paused", fault: pauseDatabase, minAvailability: threeNines},
	{name: "disk-full", fault: fillDisk, minAvailability: threeNines, fullRate: true, diskSize: 64 << 20},
	{name: "slow-fsync", fault: slowFsync, minAvailability: threeNines, fullRate: true, requiredTool: "strace"},
	{name: "failing-fsync", fault: failingFsync, minAvailability: threeNines, fullRate: true, requiredTool: "strace"},
	{name: "database-refuses", fault: rejectQueries, minAvailability: threeNines, fullRate: true, pooled: true, requiredTool: "pgbouncer"},
	{name: "database-failover", fault: failOver, standby: true},
	{name: "database-failover-restarts", fault: failOverAfterRestarts, standby: true},
	{name: "kill-all", fault: killAll, lossWindow: flushWindow},
	{name: "rolling-restart", fault: rollingRestart, minAvailability: 100_000},
	{name: "rolling-restart-tls", fault: rollingRestart, minAvailability: 100_000, tls: true},
	{name: "owner-paused", nodes: 5, localStores: true, replicas: 2, fault: pauseNode, minAvailability: threeNines, fullRate: true},
	{name: "slow-disk", nodes: 2, localStores: true, fault: slowDisk, minAvailability: threeNines, requiredTool: "strace"},
	{name: "zone-lost", nodes: 12, zones: true, fault: loseZone},
	{name: "zone-lost-with-primary", nodes: 12, zones: true, fault: loseZoneWithPrimary},
	{name: "clock-ahead", clocks: true, fault: clockAhead, minAvailability: threeNines},
	{name: "clock-back", clocks: true, ahead: time.Hour, fault: clockBack, minAvailability: threeNines},
	{name: "regions-cut", regions: 2, fault: cutRegions, minAvailability: threeNines},
	{name: "regions-one-way", regions: 2, fault: cutRegionsOneWay, minAvailability: threeNines},
	{name: "regions-loss", regions: 2, fault: regionsLoss, minAvailability: threeNines},
	{name: "bridges-killed", regions: 2, fault: killBridges, minAvailability: threeNines},
	{name: "region-killed", regions: 2, fault: killRegion, minAvailability: threeNines, lossWindow: crossWindow},
	{name: "database-wiped", regions: 2, fault: wipeDatabase, minAvailability: threeNines, fullRate: true},
	{name: "region-wiped", regions: 2, fault: wipeRegion, minAvailability: threeNines, lossWindow: crossWindow},
	{name: "resize", regions: 2, spares: 1, fault: resize, minAvailability: 100_000},
}

// selectNemeses returns the nemeses named in a comma-separated list, or every nemesis if list is "all".
func selectNemeses(list string) (all []nemesis, err error) {
	if list == "all" {
		return nemeses, nil
	}
	for name := range strings.SplitSeq(list, ",") {
		i := slices.IndexFunc(nemeses, func(n nemesis) bool { return n.name == strings.TrimSpace(name) })
		if i < 0 {
			var names []string
			for _, n := range nemeses {
				names = append(names, n.name)
			}
			return nil, fmt.Errorf("unknown nemesis %q; choose from %s", name, strings.Join(names, ", "))
		}
		all = append(all, nemeses[i])
	}
	return all, nil
}

// kill kills a node and restarts it, with empty memory, halfway through the fault.
func kill(c *cluster) {
	v := c.victim()
	v.excuse()
	v.kill()
	c.sleep(c.duration / 2)
	v.start()
	v.awaitRecovery()
	c.sleepUntilFaultEnd()
}

// pauseNode freezes a node with SIGSTOP.
func pauseNode(c *cluster) {
	v := c.victim()
	v.excuse()
	if err := proc.Suspend(v.cmd.Process.Pid); err != nil {
		c.t.Fatal(err)
	}
	c.sleepUntilFaultEnd()
	v.signal(syscall.SIGCONT)
}

// isolate cuts a node off from the other nodes and the database. Clients can still reach it.
func isolate(c *cluster) {
	v := c.victim()
	v.excuse()
	for _, h := range c.hosts() {
		if h != v.host {
			v.drop(h)
			h.drop(v.host)
		}
	}
	c.sleepUntilFaultEnd()
	c.heal()
}

// oneWay drops all packets from one node to another, in one direction only.
func oneWay(c *cluster) {
	i := c.random.IntN(regionSize)
	from, to := c.nodes[i], c.nodes[(i+1+c.random.IntN(regionSize-1))%regionSize]
	to.drop(from.host)
	c.sleepUntilFaultEnd()
	c.heal()
}

// loss drops each packet between hosts with a probability of 20%.
func loss(c *cluster) {
	for _, to := range c.hosts() {
		for _, from := range c.hosts() {
			if from != to {
				to.drop(from, "-m", "statistic", "--mode", "random", "--probability", "0.2")
			}
		}
	}
	c.sleepUntilFaultEnd()
	c.heal()
}

// heal removes the packet filters of all hosts. It fails the test if no packet was dropped, because the fault then had
// no effect.
func (c *cluster) heal() {
	c.t.Helper()
	dropped := 0
	for _, h := range c.hosts() {
		dropped += h.heal()
	}
	c.t.Logf("%d packets were dropped", dropped)
	if dropped == 0 {
		c.t.Error("no packet was dropped: the fault had no effect")
	}
}

// hosts returns the hosts of all nodes and primary databases.
func (c *cluster) hosts() (all []*host) {
	for _, r := range c.regions {
		all = append(all, r.host)
		for _, n := range r.nodes {
			all = append(all, n.host)
		}
	}
	return all
}

// killDatabase kills PostgreSQL and restarts it at the end of the fault.
func killDatabase(c *cluster) {
	server := c.regions[0].server
	server.Kill(c.t)
	c.sleepUntilFaultEnd()
	server.Restart(c.t)
}

// pauseDatabase freezes PostgreSQL for the duration of the fault.
func pauseDatabase(c *cluster) {
	server := c.regions[0].server
	server.Pause(c.t)
	c.sleepUntilFaultEnd()
	server.Resume(c.t)
}

// fillDisk fills the database's disk for the duration of the fault.
func fillDisk(c *cluster) {
	r := c.regions[0]
	free := r.fill()
	c.sleepUntilFaultEnd()
	free()
	r.checkLogged(r.serverLog(), "No space left on device")
	r.restartIfExited()
}

// slowFsync delays every fsync of the database by half a second.
func slowFsync(c *cluster) {
	const delay = 500 * time.Millisecond
	r := c.regions[0]
	stop := r.injectFsyncFault(fmt.Sprintf("delay_enter=%d", delay.Microseconds()))
	c.sleepUntilFaultEnd()
	stop()
	r.checkLogged(c.straceLog(), "(DELAYED)")
}

// failingFsync makes every fsync of the database fail. PostgreSQL then closes all connections and cannot recover.
func failingFsync(c *cluster) {
	r := c.regions[0]
	stop := r.injectFsyncFault("error=EIO")
	c.sleepUntilFaultEnd()
	stop()
	r.checkLogged(c.straceLog(), "(INJECTED)")
	r.restartIfExited()
}

// slowDisk delays one node's disk reads while clients ask the other node for carts that do not exist.
func slowDisk(c *cluster) {
	const delay = time.Second
	v := c.victim()
	v.excuse()
	// With so few carts, SQLite has all pages cached. The delay comes from the file locks of each transaction.
	stop := c.injectSyscallFault([]int{v.cmd.Process.Pid}, "pread64,fcntl", fmt.Sprintf("delay_enter=%d", delay.Microseconds()))
	responses := c.readUnknownCarts(v)
	stop()
	v.awaitRecovery()
	v.region.checkLogged(c.straceLog(), "(DELAYED)")
	total := 0
	for _, n := range responses {
		total += n
	}
	c.t.Logf("responses to reads of unknown carts: %v", responses)
	if responses["404"]*10 < total*9 { // the first lookups wait until the node is known to be slow
		c.t.Error("fewer than 90% of the reads of unknown carts returned 404")
	}
}

// readUnknownCarts requests nonexistent carts from every node but except until the fault ends. It returns the number of
// responses by status code or error.
func (c *cluster) readUnknownCarts(except *node) map[string]int {
	const concurrency = 10
	responses := make(map[string]int)
	var mu sync.Mutex
	var wg sync.WaitGroup
	for i := range concurrency * len(c.nodes) {
		n := c.nodes[i%len(c.nodes)]
		if n == except {
			continue
		}
		wg.Go(func() {
			for time.Since(c.faultStart) < c.duration && c.ctx.Err() == nil {
				status, _, err := get(n.url(apiPort, "/v1/carts/"+rand.Text()[:21]+"A"))
				response := strconv.Itoa(status)
				if err != nil {
					response = err.Error()
				}
				mu.Lock()
				responses[response]++
				mu.Unlock()
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
	wg.Wait()
	return responses
}

// killAll kills all nodes at once and restarts them halfway through the fault.
func killAll(c *cluster) {
	r := c.regions[0]
	r.kill(checker.Risk{From: c.faultStart.Add(-flushWindow)})
	c.sleep(c.duration / 2)
	r.start()
	c.sleepUntilFaultEnd()
}

// rollingRestart gracefully restarts the nodes one at a time until the fault ends. Every node restarts at least once.
func rollingRestart(c *cluster) {
	for {
		for _, n := range c.nodes {
			n.terminate()
			n.start()
			n.awaitReady()
		}
		if time.Since(c.faultStart) >= c.duration {
			return
		}
	}
}
