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
)

// nemesis is something that goes wrong.
type nemesis struct {
	name    string
	regions int // 0: one
	nodes   int // of a region; 0: size
	// spare says that the first region has a node more that is not at work yet.
	spare bool
	// fault does it and returns when it has undone it, after the duration that the cluster was given.
	fault func(c *cluster)
	// available is how many of 100,000 attempts have to succeed at nodes that run and are not cut off; 0: nothing is
	// promised.
	minAvailability int
	// kills says that a node dies, so that others have to take over, and how many carts have to be repaired is bounded.
	kills bool
	// loses says that more dies at once than is tolerated: what was acknowledged for so long before may be lost then,
	// if nothing has it that is left.
	lossWindow time.Duration
	diskSize   int64 // bytes for the database, 0: enough
	// pooled says that the nodes reach their database by a pooler.
	pooled bool
	// standby says that the database has one, and that there are more carts than nodes have memory for.
	standby bool
	// files says that each node keeps a file of its own, and there is no database.
	localStores bool
	replicas    int  // owners of a cart; 0: what is usual
	tls         bool // clients speak it
	// clocks says that the clocks of nodes can be set. They are ahead by so much at the start.
	clocks       bool
	ahead        time.Duration
	requiredTool string
}

var nemeses = []nemesis{
	{name: "kill", fault: kill, minAvailability: threeNines, kills: true},
	{name: "pause", fault: pauseNode, minAvailability: threeNines},
	{name: "isolate", fault: isolate, minAvailability: threeNines},
	{name: "one-way", fault: oneWay, minAvailability: threeNines},
	{name: "loss", fault: loss, minAvailability: 99_000},
	{name: "database-killed", fault: killDatabase, minAvailability: threeNines},
	{name: "database-paused", fault: pauseDatabase, minAvailability: threeNines},
	{name: "disk-full", fault: fillDisk, minAvailability: threeNines, diskSize: 64 << 20},
	{name: "slow-fsync", fault: slowFsync, minAvailability: threeNines, requiredTool: "strace"},
	{name: "failing-fsync", fault: failingFsync, minAvailability: threeNines, requiredTool: "strace"},
	{name: "database-refuses", fault: rejectQueries, minAvailability: threeNines, pooled: true, requiredTool: "pgbouncer"},
	{name: "database-failover", fault: failOver, standby: true},
	{name: "database-failover-restarts", fault: failOverAfterRestarts, standby: true},
	{name: "kill-all", fault: killAll, lossWindow: flushWindow},
	{name: "rolling-restart", fault: rollingRestart, minAvailability: 100_000},
	{name: "rolling-restart-tls", fault: rollingRestart, minAvailability: 100_000, tls: true},
	{name: "owner-paused", nodes: 5, localStores: true, replicas: 2, fault: pauseNode, minAvailability: threeNines},
	{name: "slow-disk", nodes: 2, localStores: true, fault: slowDisk, minAvailability: threeNines, requiredTool: "strace"},
	{name: "clock-ahead", clocks: true, fault: clockAhead, minAvailability: threeNines},
	{name: "clock-back", clocks: true, ahead: time.Hour, fault: clockBack, minAvailability: threeNines},
	{name: "regions-cut", regions: 2, fault: cutRegions, minAvailability: threeNines},
	{name: "regions-one-way", regions: 2, fault: cutRegionsOneWay, minAvailability: threeNines},
	{name: "regions-loss", regions: 2, fault: regionsLoss, minAvailability: threeNines},
	{name: "bridges-killed", regions: 2, fault: killBridges, minAvailability: threeNines},
	{name: "region-killed", regions: 2, fault: killRegion, minAvailability: threeNines, lossWindow: crossWindow},
	{name: "database-wiped", regions: 2, fault: wipeDatabase, minAvailability: threeNines},
	{name: "region-wiped", regions: 2, fault: wipeRegion, minAvailability: threeNines, lossWindow: crossWindow},
	{name: "resize", regions: 2, spare: true, fault: resize, minAvailability: 100_000},
}

// selected returns the nemeses of a list of names with commas between them; "all" are all.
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

// kill: a node dies, and half-way it is back, with an empty memory.
func kill(c *cluster) {
	v := c.victim()
	v.excuse()
	v.kill()
	c.sleep(c.duration / 2)
	v.start()
	v.awaitRecovery()
	c.sleepUntilFaultEnd()
}

// pauseNode: a node hangs.
func pauseNode(c *cluster) {
	v := c.victim()
	v.excuse()
	v.signal(syscall.SIGSTOP)
	c.sleepUntilFaultEnd()
	v.signal(syscall.SIGCONT)
}

// isolate: a node is cut off from the other nodes and the database, and not from clients.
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

// oneWay: a node does not get what another one sends.
func oneWay(c *cluster) {
	i := c.random.IntN(regionSize)
	from, to := c.nodes[i], c.nodes[(i+1+c.random.IntN(regionSize-1))%regionSize]
	to.drop(from.host)
	c.sleepUntilFaultEnd()
	c.heal()
}

// loss: each packet between hosts is lost with a probability of 20 %.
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

// heal has all hosts take all packets. That some were dropped before shows that there was a fault.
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

// hosts returns all hosts.
func (c *cluster) hosts() (all []*host) {
	for _, r := range c.regions {
		all = append(all, r.host)
		for _, n := range r.nodes {
			all = append(all, n.host)
		}
	}
	return all
}

// killDatabase: the database dies.
func killDatabase(c *cluster) {
	server := c.regions[0].server
	server.Kill(c.t)
	c.sleepUntilFaultEnd()
	server.Restart(c.t)
}

// pauseDatabase: the database hangs.
func pauseDatabase(c *cluster) {
	server := c.regions[0].server
	server.Pause(c.t)
	c.sleepUntilFaultEnd()
	server.Resume(c.t)
}

// fillDisk: there is no room left for the database.
func fillDisk(c *cluster) {
	r := c.regions[0]
	free := r.fill()
	c.sleepUntilFaultEnd()
	free()
	r.checkLogged(r.serverLog(), "No space left on device")
	r.restartIfExited()
}

// slowFsync: an fsync of the database takes half a second.
func slowFsync(c *cluster) {
	const delay = 500 * time.Millisecond
	r := c.regions[0]
	stop := r.injectFsyncFault(fmt.Sprintf("delay_enter=%d", delay.Microseconds()))
	c.sleepUntilFaultEnd()
	stop()
	r.checkLogged(c.straceLog(), "(DELAYED)")
}

// failingFsync: every fsync of the database fails. It ends all connections then, and cannot recover.
func failingFsync(c *cluster) {
	r := c.regions[0]
	stop := r.injectFsyncFault("error=EIO")
	c.sleepUntilFaultEnd()
	stop()
	r.checkLogged(c.straceLog(), "(INJECTED)")
	r.restartIfExited()
}

// slowDisk: the disk of a node reads slowly, and somebody asks the other one for carts that do not exist.
func slowDisk(c *cluster) {
	const delay = time.Second
	v := c.victim()
	v.excuse()
	// Of so few carts SQLite has all pages in memory: it is the locks of each transaction that take so long.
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
	if responses["404"]*10 < total*9 { // the first questions wait until it is known that the node is slow
		c.t.Error("fewer than 90% of the reads of unknown carts returned 404")
	}
}

// askForNothing asks all nodes but one for carts that do not exist, as long as the fault goes on, and returns how often they
// answered what.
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

// killAll: all nodes die at once, and half-way they are back.
func killAll(c *cluster) {
	r := c.regions[0]
	r.kill(checker.Risk{From: c.faultStart.Add(-flushWindow)})
	c.sleep(c.duration / 2)
	r.start()
	c.sleepUntilFaultEnd()
}

// rollingRestart: the nodes are stopped and started again, one after the other, each of them once at least.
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
