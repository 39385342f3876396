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

// turnsPerRound is how many seconds of load each build gets in a round of measureAgainstRelease.
const turnsPerRound = 10

// measureAgainstRelease compares the CPU time of keyedMix on one node and its database with that of release 0.3.0, whose
// standalone nodes keep no change log. The builds take turns of one second, so that both meet the same machine. A build's
// background work counts even if it falls into the other's turn.
func measureAgainstRelease(b *testing.B, res *results) {
	current, _ := harness.Build(b)
	programs := [2]string{released.Third.Program(b), current}
	ratio := measurement{name: "keyed mix, one node on PostgreSQL vs. release 0.3.0: CPU time", unit: "×", limit: 1.1}
	var ofRelease []float64
	for range *benchRounds {
		perRequest := alternateMix(b, programs)
		ratio.values = append(ratio.values, perRequest[1]/perRequest[0])
		ofRelease = append(ofRelease, perRequest[0])
	}
	ratio.baseline = harness.SpreadOf(ofRelease).Text(" µs")
	res.measurements = append(res.measurements, ratio)
}

// alternateMix runs one round on new databases, and returns each program's CPU time per request in µs.
func alternateMix(b *testing.B, programs [2]string) (perRequest [2]float64) {
	var systems [2]system
	var loads [2]load
	for i, program := range programs {
		server := pgtest.Start(b)
		node := harness.LaunchCommand(b, exec.Command(program, append(harness.ServeArgs(), "--database-url", server.URL)...))
		systems[i] = system{[]*harness.Process{node}, []storeServer{server}}
		loads[i] = load{tb: b, targets: targetsOf(node)}
		loads[i].prepare(benchCarts)
	}
	takeTurns := func() (completed [2]int64) {
		for range turnsPerRound {
			for i := range programs {
				completed[i] += loads[i].closedLoop(keyedMix, time.Second).completed
			}
		}
		return completed
	}
	cpuSeconds := func() (seconds [2]float64) {
		for i := range programs {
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
	for i := range programs {
		perRequest[i] = (after[i] - before[i]) * 1e6 / float64(completed[i])
		systems[i].kill(b)
	}
	return perRequest
}
