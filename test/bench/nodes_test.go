//go:build release && linux

package bench

import (
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const (
	regionCarts        = 2000
	requestsPerCart    = 20
	regionRequests     = regionCarts * requestsPerCart
	connectionsPerNode = 16
)

// BenchmarkNodes measures what a request costs in regions of several sizes, depending on the node that it reaches. Run it
// with make bench-nodes.
func BenchmarkNodes(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("takes minutes; use make bench-nodes")
	}
	var res results
	for _, size := range []int{3, 6, 12} {
		b.Run(strconv.Itoa(size), func(b *testing.B) { measureRegion(b, size, &res) })
	}
	res.print()
}

// measureRegion lets requests to any node and requests to the owner take turns.
func measureRegion(b *testing.B, size int, res *results) {
	region := startRegion(b, size)
	region.run("roaming") // the warm-up

	record := func(name, unit string, limit, value float64) {
		res.record(measurement{name: fmt.Sprintf("%d nodes: %s", size, name), unit: unit, limit: limit}, value)
	}
	for round := range *benchRounds {
		var anyNode, owner regionCost
		runs := []func(){
			func() { anyNode = region.run("roaming") },
			func() { owner = region.run("sticky") },
		}
		if round%2 == 1 { // a run also pays for the cleanup after the previous run
			slices.Reverse(runs)
		}
		for _, run := range runs {
			run()
		}
		record("CPU time of a request to any node", " µs", 0, anyNode.perRequest)
		record("of a request to the owner", " µs", 0, owner.perRequest)
		record("any node vs. the owner", "×", 1.5, anyNode.perRequest/owner.perRequest)
		record("the busiest node vs. the mean", "×", 1.5, max(anyNode.imbalance, owner.imbalance))
		record("forwarded, of requests to any node", "%", 0, anyNode.forwardedPercent)
	}
	routed := region.runAt("roaming", harness.StartHAProxy(b, targetsOf(region.nodes...)))
	record("forwarded behind HAProxy", "%", 10, routed.forwardedPercent)
	record("the busiest node behind HAProxy vs. the mean", "×", 1.5, routed.imbalance)
}

// zonedRegion is a region in three zones.
type zonedRegion struct {
	b     *testing.B
	nodes []*harness.Process
}

func startRegion(b *testing.B, size int) zonedRegion {
	program, _ := harness.Build(b)
	r := zonedRegion{b: b}
	c := harness.NewCluster(b, 0, pgtest.Start(b, "max_connections=300").URL)
	for i := range size {
		c.Args = []string{"--zone", "zone-" + strconv.Itoa(i%3), "--audit-rate", "0"}
		n := c.LaunchProgram(program, "127.0.0.1:0")
		c.Nodes = append(c.Nodes, n)
		r.nodes = append(r.nodes, n.Process)
	}
	c.AwaitLinked()
	c.Placed()
	return r
}

// regionCost is the result of one run of cartload.
type regionCost struct {
	perRequest       float64 // µs of CPU time on all nodes, including the creation of the carts
	imbalance        float64 // CPU time of the busiest node, divided by the mean
	forwardedPercent float64
}

// run sends the keyed mix straight to the nodes. shoppers is the value of cartload's flag.
func (r zonedRegion) run(shoppers string) regionCost {
	var urls []string
	for _, n := range r.nodes {
		urls = append(urls, n.API)
	}
	return r.runAt(shoppers, urls...)
}

func (r zonedRegion) runAt(shoppers string, urls ...string) regionCost {
	_, cartload := harness.Build(r.b)
	args := []string{
		"run", "--closed", "--warm-up", "0s", "--mix", "browse=70,add=30", "--shoppers", shoppers, "--assert", "err<0.1%",
		"-n", strconv.Itoa(regionRequests), "--carts", strconv.Itoa(regionCarts), "--cart-skew", "0",
		"-c", strconv.Itoa(connectionsPerNode * len(r.nodes)),
	}
	cpuBefore, forwardedBefore := r.counters()
	if out, err := exec.Command(cartload, append(args, urls...)...).CombinedOutput(); err != nil {
		r.b.Fatalf("cartload with %s shoppers: %v\n%s", shoppers, err, out)
	}
	awaitSaved(r.nodes)
	cpu, forwarded := r.counters()

	var total, busiest float64
	for i := range cpu {
		used := cpu[i] - cpuBefore[i]
		total += used
		busiest = max(busiest, used)
	}
	return regionCost{
		perRequest:       total * 1e6 / regionRequests,
		imbalance:        busiest / (total / float64(len(cpu))),
		forwardedPercent: 100 * float64(forwarded-forwardedBefore) / regionRequests,
	}
}

// counters returns each node's CPU seconds, and the number of requests that all nodes have forwarded.
func (r zonedRegion) counters() (cpu []float64, forwarded uint64) {
	for _, n := range r.nodes {
		cpu = append(cpu, cpuOf(r.b, n.Cmd.Process.Pid))
		forwarded += n.Status().Forwards.Forwarded
	}
	return cpu, forwarded
}
