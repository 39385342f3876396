//go:build release && linux

package bench

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"cartd/gossip"
	"cartd/internal/cartload/driver"
	"cartd/test/internal/harness"
)

const (
	growthCarts = 300 // for each node of a region
	growthRate  = 20  // adds a second, for each node: 24 of them share the processors
)

// measureGrowth measures what a node needs in a region of 3 and of 24 nodes, with as many carts and adds for each node. The
// nodes are in this process, on files of their own, with real links.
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
			<-time.After(10 * time.Second) // carts at rest are packed
			awaitStable(g.residentBytes)
			memory = append(memory, float64(g.residentBytes())/float64(size))
			adds := func() float64 {
				return float64(g.openLoop(addWithKey, float64(size*growthRate), *benchDuration).completed)
			}
			adds() // until nodes have the connections with each other by which they pass requests on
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

// growth is a region whose nodes are in this process.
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

// join starts a node.
func (g *growthRegion) join() *harness.Member {
	g.tb.Helper()
	n := harness.StartMember(g.tb, strings.TrimSpace(g.key), g.nodes, "--data-dir", g.tb.TempDir(), "--drain-time", "0s")
	g.nodes = append(g.nodes, n)
	g.targets = append(g.targets, strings.TrimPrefix(n.Process.API, "http://"))
	return n
}

// awaitActive returns when all nodes know each other.
func (g *growthRegion) awaitActive() {
	g.tb.Helper()
	for _, n := range g.nodes {
		n.WantReady()
		harness.Await(g.tb, "all nodes are active and linked", func() bool { return n.AllActive(len(g.nodes))() && n.Debug().Linked == len(g.nodes)-1 })
	}
	g.settle()
}

// settle returns when nothing is on its way between the nodes, and each keeps the slots that it owns and no other.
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

// create creates carts at all nodes by turns. No node but their owners has them.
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

// steady returns when a number has been the same for 3 s, or after 20 s.
func awaitStable(read func() int64) {
	last, since, end := read(), time.Now(), time.Now().Add(20*time.Second)
	for time.Since(since) < 3*time.Second && time.Now().Before(end) {
		<-time.After(300 * time.Millisecond)
		if now := read(); now != last {
			last, since = now, time.Now()
		}
	}
}

// resident returns the bytes that the carts in memory need, as the nodes reckon.
func (g *growthRegion) residentBytes() (bytes int64) {
	for _, n := range g.nodes {
		bytes += n.Debug().Carts.MemoryBytes
	}
	return bytes
}

// traffic is what nodes send to their peers.
type traffic struct{ items, frames, bytes float64 }

// traffic returns that of all nodes while something is done, for each time that it tells.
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

// counters returns those of all nodes, added up.
func (g *growthRegion) counters() (res gossip.Counters) {
	for _, n := range g.nodes {
		c := n.Region().Status().Core.Counters
		res.ItemsSent += c.ItemsSent
		res.FramesSent += c.FramesSent
		res.BytesSent += c.BytesSent
	}
	return res
}
