package chaos

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

const (
	// idleWarmUp lets the work of the start end.
	idleWarmUp = 20 * time.Second
	// idlePeriod covers several of the periodic exchanges of all members.
	idlePeriod = time.Minute
)

// measureIdleNodes logs what a node without requests costs in a small and a large region.
func measureIdleNodes(t *testing.T, p *fixture) {
	for _, size := range []int{regionSize, largeRegionSize} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			n := nemesis{name: fmt.Sprint("idle-", size), nodes: regionSize, spares: size - regionSize, flags: smallNodeFlags}
			c := newCluster(t, p, n, testutil.Seed(t), largeFaultTime)
			for _, n := range c.nodes[regionSize:] {
				n.start()
			}
			c.awaitSettled(size)
			c.sleep(idleWarmUp)

			before := c.nodesCPUTime()
			c.sleep(idlePeriod)
			coresPerNode := (c.nodesCPUTime() - before).Seconds() / idlePeriod.Seconds() / float64(size)

			var memory int64
			for _, n := range c.nodes {
				used, err := harness.ProcessMemory(n.cmd.Process.Pid, "VmRSS")
				harness.NoError(t, err)
				memory += used
			}
			t.Logf("each of %d idle nodes takes %.1f%% of a core and %d MiB", size, 100*coresPerNode, memory/int64(size)/mib)
		})
	}
}

func (c *cluster) nodesCPUTime() (total time.Duration) {
	for _, n := range c.nodes {
		total += cpuTime(n.cmd.Process.Pid)
	}
	return total
}

// measureIdleRegions logs the traffic of one region of two nodes with the others, divided by their number.
func measureIdleRegions(t *testing.T, p *fixture) {
	for _, regions := range []int{2, 4, 8} {
		t.Run(fmt.Sprint(regions), func(t *testing.T) {
			n := nemesis{name: fmt.Sprint("regions-", regions), regions: regions, nodes: 2, flags: smallNodeFlags}
			c := newCluster(t, p, n, testutil.Seed(t), largeFaultTime)
			c.sleep(idleWarmUp)

			local := c.regions[0].nodes
			for _, n := range local {
				n.countTrafficWith(c.nodes[len(local):])
			}

			c.sleep(idlePeriod)
			var bytes int64
			for _, n := range local {
				bytes += n.countedBytes()
			}

			perPair := float64(bytes) / idlePeriod.Seconds() / float64(regions-1)
			t.Logf("with %d idle regions, two of them exchange %.1f kB/s", regions, perPair/1000)
		})
	}
}

// countTrafficWith starts to count the IP packets to and from the given nodes.
func (h *host) countTrafficWith(nodes []*node) {
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, n.address.String())
	}

	list := strings.Join(addresses, ",")
	h.namespace.Run(h.t, "iptables", "-A", "INPUT", "-s", list, "-j", "ACCEPT")
	h.namespace.Run(h.t, "iptables", "-A", "OUTPUT", "-d", list, "-j", "ACCEPT")
}

func (h *host) countedBytes() (total int64) {
	for line := range strings.Lines(h.namespace.Run(h.t, "iptables", "-L", "-n", "-v", "-x")) {
		fields := strings.Fields(line) // packets, bytes, target, …
		if len(fields) > 2 && fields[2] == "ACCEPT" {
			bytes, err := strconv.ParseInt(fields[1], 10, 64)
			harness.NoError(h.t, err)
			total += bytes
		}
	}
	return total
}
