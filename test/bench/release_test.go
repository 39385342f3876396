//go:build release && linux

package bench

import (
	"os/exec"
	"testing"
	"time"

	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// turnsPerRound is how many seconds of load each system gets in a round of alternate.
const turnsPerRound = 10

// measureAgainstLatest compares CPU time with that of the latest release: of keyedMix on a region and its database, and of
// adds on one node. The builds take turns of one second, so that both meet the same machine. A build's background work
// counts even if it falls into the other's turn.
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
		ratio := measurement{name: c.name + " vs. release " + latest.Version + ": CPU time", unit: "×", limit: 1.05}
		var ofRelease []float64
		for range *benchRounds {
			perRequest := alternate(b, c.do, c.start(b, previous), c.start(b, current))
			ratio.values = append(ratio.values, perRequest[1]/perRequest[0])
			ofRelease = append(ofRelease, perRequest[0])
		}
		ratio.baseline = harness.SpreadOf(ofRelease).Text(" µs")
		res.measurements = append(res.measurements, ratio)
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
	s := system{stores: []storeServer{server}}
	c := harness.NewCluster(b, 0, server.URL)
	for range 3 {
		n := c.LaunchProgram(program, "127.0.0.1:0")
		c.Nodes = append(c.Nodes, n)
		s.nodes = append(s.nodes, n.Process)
	}
	c.AwaitLinked()
	c.Placed()
	return s
}

// alternate runs one round on two new systems, kills them, and returns the CPU time per request of each in µs.
func alternate(b *testing.B, do call, first, second system) (perRequest [2]float64) {
	systems := [2]system{first, second}
	var loads [2]load
	for i, s := range systems {
		loads[i] = load{tb: b, targets: targetsOf(s.nodes...)}
		loads[i].prepare(benchCarts)
	}
	takeTurns := func() (completed [2]int64) {
		for range turnsPerRound {
			for i := range systems {
				completed[i] += loads[i].closedLoop(do, time.Second).completed
			}
		}
		return completed
	}
	cpuSeconds := func() (seconds [2]float64) {
		for i := range systems {
			nodes, stores := systems[i].cpu(b)
			seconds[i] = nodes + stores
		}
		return seconds
	}

	// The warm-up takes turns too. Otherwise only the second build would start with a backlog of unsaved carts.
	takeTurns()
	before := cpuSeconds()
	completed := takeTurns()
	after := cpuSeconds()
	for i := range systems {
		perRequest[i] = (after[i] - before[i]) * 1e6 / float64(completed[i])
		systems[i].kill(b)
	}
	return perRequest
}
