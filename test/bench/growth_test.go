//go:build release && linux

package bench

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"cartd/gossip"
	"cartd/gossip/replication"
	"cartd/internal/cartload/driver"
	"cartd/test/internal/harness"
)

const (
	growthCarts = 300 // per node
	growthRate  = 20  // adds per second and node; up to 24 nodes share the CPUs
)

// measureGrowth compares the memory and traffic per node in regions of 3 and 24 nodes, with the same number of carts
// and adds per node. The nodes run in this process, with local stores and real links.
func measureGrowth(b *testing.B, res *results) {
	details := harness.Grid{{"nodes", "memory for carts, KB", "sent per add: items", "frames", "bytes", "sent per idle second: frames", "bytes"}}
	var memory, sent []float64
	for _, size := range []int{3, 24} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			g := startGrowth(b, size)
			idle := g.traffic(func() float64 {
				<-time.After(*benchDuration)
				return benchDuration.Seconds() * float64(size)
			})
			g.create(size * growthCarts)
			<-time.After(10 * time.Second) // until the carts are idle
			awaitStable(g.residentBytes)
			memory = append(memory, float64(g.residentBytes())/float64(size))
			adds := func() float64 {
				return float64(g.openLoop(addToCart, float64(size*growthRate), *benchDuration).completed)
			}
			adds() // warm up the connections that nodes use for forwarding
			busy := g.traffic(adds)
			sent = append(sent, busy.bytes)
			cells := []string{fmt.Sprint(size)}
			for _, value := range []float64{memory[len(memory)-1] / 1024, busy.items, busy.frames, busy.bytes, idle.frames, idle.bytes} {
				cells = append(cells, fmt.Sprintf("%.1f", value))
			}
			details = append(details, cells)
		})
	}
	flat := func(what string, values []float64) {
		a := measurement{name: what + ", 24 nodes vs. 3", unit: "×", limit: 1.1}
		if len(values) == 2 {
			a.values = []float64{values[1] / values[0]}
		}
		res.measurements = append(res.measurements, a)
	}
	flat("cart memory per node", memory)
	flat("traffic per add", sent)
	res.details = append(res.details, details)
}

// growthRegion is a region whose nodes run in this process.
type growthRegion struct {
	load
	key   string
	nodes []*harness.Member
}

func startGrowth(b *testing.B, size int) *growthRegion {
	b.Helper()
	g := &growthRegion{load: load{tb: b}, key: gossip.GenerateKey().Text()}
	for range size {
		g.join()
	}
	g.awaitActive()
	return g
}

// join starts a node and adds it to the region.
func (g *growthRegion) join() *harness.Member {
	g.tb.Helper()
	n := harness.StartMember(g.tb, strings.TrimSpace(g.key), g.nodes, "--data-dir", g.tb.TempDir(), "--drain-time", "0s")
	g.nodes = append(g.nodes, n)
	g.targets = append(g.targets, strings.TrimPrefix(n.Process.API, "http://"))
	return n
}

// awaitActive waits until all nodes are active and linked with each other, and the region has settled.
func (g *growthRegion) awaitActive() {
	g.tb.Helper()
	for _, n := range g.nodes {
		n.WantReady()
		harness.Await(g.tb, "all nodes are active and linked", func() bool { return n.AllActive(len(g.nodes))() && n.Debug().Linked == len(g.nodes)-1 })
	}
	g.settle()
}

// settle waits until no data is in flight between the nodes and no node still holds a slot for handover.
func (g *growthRegion) settle() {
	g.tb.Helper()
	for _, n := range g.nodes {
		harness.Await(g.tb, "the region has settled", func() bool {
			s := n.Region().Status().Core
			res := n.Debug()
			quiet := s.Placement.Sites == len(g.nodes) && s.Placement.Held == 0 && res.Carts.Unsaved == 0 && res.Carts.Indexed
			for _, l := range s.Links {
				quiet = quiet && l.BacklogItems == 0 && l.OwedStates == 0 && !l.NeedsSync
			}
			return quiet
		})
	}
}

// create creates carts round-robin across the nodes. Afterward, only its owners have each cart.
func (g *growthRegion) create(carts int) {
	g.tb.Helper()
	g.carts = make([]string, carts)
	g.each(1, carts, func(c *driver.Client, i int) error {
		id, err := createCart(c)
		g.carts[i] = id
		return err
	})
	g.settle()
}

// awaitStable waits until read has returned the same value for 3 s, but at most 20 s.
func awaitStable(read func() int64) {
	last, since, end := read(), time.Now(), time.Now().Add(20*time.Second)
	for time.Since(since) < 3*time.Second && time.Now().Before(end) {
		<-time.After(300 * time.Millisecond)
		if now := read(); now != last {
			last, since = now, time.Now()
		}
	}
}

// residentBytes returns the sum of the nodes' own estimates of their cart memory.
func (g *growthRegion) residentBytes() (bytes int64) {
	for _, n := range g.nodes {
		bytes += n.Debug().Carts.MemoryBytes
	}
	return bytes
}

// traffic is the amount of data that nodes send to their peers.
type traffic struct{ items, frames, bytes float64 }

// traffic returns the traffic of all nodes while do runs, divided by the number that do returns.
func (g *growthRegion) traffic(do func() (times float64)) traffic {
	before := g.counters()
	times := do()
	after := g.counters()
	per := func(n uint64) float64 { return float64(n) / times }
	return traffic{
		items:  per(after.ItemsSent - before.ItemsSent),
		frames: per(after.FramesSent - before.FramesSent),
		bytes:  per(after.BytesSent - before.BytesSent),
	}
}

// counters returns the sum of all nodes' send counters.
func (g *growthRegion) counters() (res replication.Counters) {
	for _, n := range g.nodes {
		c := n.Region().Status().Core.Counters
		res.ItemsSent += c.ItemsSent
		res.FramesSent += c.FramesSent
		res.BytesSent += c.BytesSent
	}
	return res
}
