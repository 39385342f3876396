//go:build release && linux

package bench

import (
	"os/exec"
	"testing"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// turnsPerRound is how many seconds of load each system gets in a round of alternate.
const turnsPerRound = 10

// measureAgainstLatest compares CPU time with that of the latest release: of keyedMix on a region and its database, and of
// adds on one node. At the maximum rate, the builds take turns of one second, so that both meet the same machine. A build's
// background work counts even if it falls into the other's turn.
func measureAgainstLatest(b *testing.B, res *results) {
	latest := released.Latest()
	current, _ := harness.Build(b)
	previous := latest.Program(b)
	comparisons := []struct {
		name  string
		do    call
		start func(b *testing.B, program string) system
	}{
		{"keyed mix, three nodes on PostgreSQL", keyedMix, startRegionOf},
		{"durable add, one node on SQLite", addToCart, startNodeOf},
	}
	for _, c := range comparisons {
		name := c.name + " vs. release " + latest.Version
		atMaximum := measurement{name: name + ": CPU time", unit: "×", limit: 1.05}
		atUsualRate := measurement{name: name + ": CPU time at 1,000/s", unit: "×", limit: 1.05}
		var releaseAtMaximum, releaseAtUsualRate []float64
		for round := range *benchRounds {
			p := newPair(b, c.start(b, previous), c.start(b, current))
			perRequest := p.cpuPerRequest(c.do)
			atMaximum.values = append(atMaximum.values, perRequest[1]/perRequest[0])
			releaseAtMaximum = append(releaseAtMaximum, perRequest[0])

			for _, i := range []int{round % 2, 1 - round%2} {
				perRequest[i] = p.systems[i].measureUsualLoad(&p.loads[i], c.do).total()
			}
			atUsualRate.values = append(atUsualRate.values, perRequest[1]/perRequest[0])
			releaseAtUsualRate = append(releaseAtUsualRate, perRequest[0])
			p.kill()
		}

		atMaximum.baseline = harness.SpreadOf(releaseAtMaximum).Text(" µs")
		atUsualRate.baseline = harness.SpreadOf(releaseAtUsualRate).Text(" µs")
		res.measurements = append(res.measurements, atMaximum, atUsualRate)
	}
}

// startNodeOf starts one node of any build on SQLite.
func startNodeOf(b *testing.B, program string) system {
	args := append(harness.ServeArgs(), "--data-dir", b.TempDir())
	node := harness.LaunchCommand(b, exec.Command(program, args...))
	if node.API == "" {
		b.Fatalf("cartd did not start:\n%s", node.Output())
	}
	return serving(node)
}

// startRegionOf starts three nodes of any build on a new database.
func startRegionOf(b *testing.B, program string) system {
	server := pgtest.Start(b)
	return startRegionOn(b, program, server, server.URL)
}

// startRegionOn starts three nodes of any build, which reach the server at url.
func startRegionOn(b *testing.B, program string, server *pgtest.Server, url string) system {
	c := harness.NewCluster(b, 0, url)
	for range 3 {
		n := c.LaunchProgram(program, "127.0.0.1:0")
		c.Nodes = append(c.Nodes, n)
	}
	c.AwaitLinked()
	c.Placed()
	return systemOf(c, server)
}

// alternate runs one round on two new systems, kills them, and returns the CPU time per request of each in µs.
func alternate(b *testing.B, do call, first, second system) (perRequest [2]float64) {
	p := newPair(b, first, second)
	defer p.kill()
	return p.cpuPerRequest(do)
}

// pair is two systems that get their load in turns.
type pair struct {
	b       *testing.B
	systems [2]system
	loads   [2]load
}

// newPair creates the carts of two new systems.
func newPair(b *testing.B, first, second system) *pair {
	p := &pair{b: b, systems: [2]system{first, second}}
	for i, s := range p.systems {
		p.loads[i] = load{tb: b, targets: targetsOf(s.nodes...)}
		p.loads[i].prepare(benchCarts)
	}
	return p
}

func (p *pair) kill() {
	for _, s := range p.systems {
		s.kill(p.b)
	}
}

// cpuPerRequest returns the CPU time per request of each system at its maximum rate, in µs.
func (p *pair) cpuPerRequest(do call) (perRequest [2]float64) {
	takeTurns := func() (completed [2]int64) {
		for range turnsPerRound {
			for i := range p.systems {
				completed[i] += p.loads[i].closedLoop(do, time.Second).completed
			}
		}
		return completed
	}
	cpuSeconds := func() (seconds [2]float64) {
		for i, s := range p.systems {
			nodes, stores := s.cpu(p.b)
			seconds[i] = nodes + stores
		}
		return seconds
	}

	// The warm-up takes turns too. Otherwise only the second build would start with a backlog of unsaved carts.
	takeTurns()
	before := cpuSeconds()
	completed := takeTurns()
	after := cpuSeconds()
	for i := range p.systems {
		perRequest[i] = (after[i] - before[i]) * 1e6 / float64(completed[i])
	}
	return perRequest
}

// latencies returns the latencies of each system at benchRate.
func (p *pair) latencies(do call) (all [2]*hdrhistogram.Histogram) {
	for _, s := range p.systems {
		awaitSaved(s.nodes)
	}

	for range turnsPerRound {
		for i := range p.systems {
			turn := p.loads[i].openLoop(do, benchRate, time.Second).latencies
			if all[i] == nil {
				all[i] = turn
			} else {
				all[i].Merge(turn)
			}
		}
	}
	return all
}
