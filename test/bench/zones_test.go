//go:build release && linux

package bench

import (
	"fmt"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// measureZones measures an add in three zones. CPU times include PostgreSQL's.
func measureZones(b *testing.B, res *results) {
	// A node that is alone in its zone never waits for more than its write quorum, so only the larger region shows that cost.
	for _, nodes := range []int{3, 6} {
		compareZonesWithLatest(b, res, nodes)
	}
	compareZoneLevels(b, res)
}

// compareZonesWithLatest compares the latency and CPU time of a default add with those of the latest release.
func compareZonesWithLatest(b *testing.B, res *results, nodes int) {
	latest := released.Latest()
	previous := latest.Program(b)
	current, _ := harness.Build(b)

	var cpu, p50, p99 [2][]float64 // by build, and then by round
	for range *benchRounds {
		p := newPair(b, startInZones(b, previous, nodes, "default"), startInZones(b, current, nodes, "default"))
		perRequest := p.cpuPerRequest(addToCart)
		latencies := p.latencies(addToCart)
		p.kill()

		for i := range p.systems {
			cpu[i] = append(cpu[i], perRequest[i])
			p50[i] = append(p50[i], msAt(latencies[i], 50))
			p99[i] = append(p99[i], msAt(latencies[i], 99))
		}
	}

	table := harness.Grid{{fmt.Sprintf("default add, %d nodes in three zones", nodes), "this build", "release " + latest.Version, "ratio"}}
	addRow := func(name string, values [2][]float64) {
		ofRelease, ofCurrent := values[0], values[1]
		var ratios []float64
		for round := range ofCurrent {
			ratios = append(ratios, ofCurrent[round]/ofRelease[round])
		}
		table = append(table, []string{
			name, harness.SpreadOf(ofCurrent).Text(""), harness.SpreadOf(ofRelease).Text(""), harness.SpreadOf(ratios).Text("×"),
		})
	}
	addRow("CPU time, µs", cpu)
	addRow("at 1,000/s: p50, ms", p50)
	addRow("p99, ms", p99)
	res.details = append(res.details, table)
}

// compareZoneLevels compares the CPU time of an add with zones=2 with that of a default one.
func compareZoneLevels(b *testing.B, res *results) {
	const nodes = 3
	current, _ := harness.Build(b)

	ratio := measurement{name: "add with `zones=2` vs. the default, three nodes in three zones: CPU time", unit: "×", limit: 1.1}
	var ofDefault []float64
	for range *benchRounds {
		perRequest := alternate(b, addToCart, startInZones(b, current, nodes, "default"), startInZones(b, current, nodes, "zones=2"))
		ratio.values = append(ratio.values, perRequest[1]/perRequest[0])
		ofDefault = append(ofDefault, perRequest[0])
	}
	ratio.baseline = harness.SpreadOf(ofDefault).Text(" µs")
	res.measurements = append(res.measurements, ratio)
}

// startInZones starts nodes of any build in three zones, on a database with the synchronous standby that the loss of a zone needs.
func startInZones(b *testing.B, program string, nodes int, durability string) system {
	server := pgtest.Start(b)
	s := system{stores: []storeServer{server, server.Standby(b)}}
	harness.NoError(b, pgtest.Exec(server.URL, "ALTER SYSTEM SET synchronous_standby_names = '*'"))
	harness.NoError(b, pgtest.Exec(server.URL, "SELECT pg_reload_conf()"))

	zones := []string{"a", "b", "c"}
	c := harness.NewCluster(b, 0, server.URL)
	for i := range nodes {
		c.Args = []string{"--zone", zones[i%len(zones)], "--durability", durability}
		n := c.LaunchProgram(program, "127.0.0.1:0")
		c.Nodes = append(c.Nodes, n)
		s.nodes = append(s.nodes, n.Process)
	}
	c.AwaitLinked()
	c.Placed()
	return s
}
