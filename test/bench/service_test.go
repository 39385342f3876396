//go:build release && linux

package bench

import (
	"flag"
	"fmt"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"cartd/test/internal/harness"
)

var (
	benchRounds      = flag.Int("bench.rounds", 0, "number of measurement rounds; benchmarks that start processes are skipped if 0")
	benchDuration    = flag.Duration("bench.duration", 3*time.Second, "duration of each measurement")
	benchStoredCarts = flag.Int("bench.carts", 1_000_000, "number of carts on the larger side of TestScale and TestFill")
)

const (
	benchCarts   = 10_000
	benchRate    = 1000             // requests per second
	warmUp       = 3 * time.Second  // lets a process get its memory from the OS; the handler has its own warm-up
	steadyPeriod = 10 * time.Second // covers a cycle of a node's background work, such as making carts idle
)

// BenchmarkService compares the service's measured performance with its targets, in one sub-benchmark per topic. Run it
// with make bench-service.
func BenchmarkService(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("takes minutes; use make bench-service")
	}
	reduceGC()
	res := results{baselineName: "baseline"}
	b.Run("add", func(b *testing.B) {
		t := measureCall(b, "adds", addToCart, max(*benchDuration, steadyPeriod), &res)
		t.addCPU(&res, "durable add, one node on SQLite", oneNode, 2.6)
		t.addP99(&res, "p99 at 1,000/s, one node", oneNode, fixedRate)
		t.addP99Ratio(&res, "the same vs. Redis", oneNode, redis, 1)
		t.addCPU(&res, "durable add, three nodes of a region, excluding PostgreSQL", threeNodes, 0)
		t.addReplicationCost(&res)
		t.addP99(&res, "p99 at 1,000/s, three nodes", threeNodes, fixedRate)
		t.addP99Ratio(&res, "the same vs. the handler", threeNodes, handler, 4)
		t.addP99(&res, "p99 at half of the maximum rate, three nodes", threeNodes, halfMaxRate)
	})
	b.Run("mix", func(b *testing.B) { measureMix(b, &res) })
	b.Run("latest", func(b *testing.B) { measureAgainstLatest(b, &res) })
	b.Run("zones", func(b *testing.B) { measureZones(b, &res) })
	b.Run("cold", func(b *testing.B) { measureCold(b, &res) })
	b.Run("wal", func(b *testing.B) { measureWAL(b, &res) })
	b.Run("window", func(b *testing.B) { measureWindow(b, &res) })
	b.Run("far", func(b *testing.B) { measureFarWindows(b, &res) })
	b.Run("saves", func(b *testing.B) { measureSaves(b, &res) })
	b.Run("feed", func(b *testing.B) { measureFeed(b, &res) })
	res.print()
}

// reduceGC turns off garbage collection in the load generator below 4 GiB. The generator then takes less CPU time from
// the nodes and sends fewer requests late.
func reduceGC() {
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(4 << 30)
}

// setups are the systems that measureCall compares.
var setups = [...]setup{handler: bareHandler, redis: onRedis, oneNode: cartdAlone, threeNodes: cartdRegion}

const (
	handler = iota // the minimum cost of an HTTP server in Go
	redis
	oneNode
	threeNodes
)

// sample holds the measurements of one setup in one round.
type sample struct {
	cost
	at [2]*loadResult
}

// The request rates at which latencies are measured. They index sample.at.
const (
	fixedRate   = iota // benchRate
	halfMaxRate        // half of the maximum rate
)

// samples is indexed by setup and then by round.
type samples [len(setups)][]sample

// measureCall measures one kind of request on every setup. The setups alternate, because the machine's background load
// varies. Each sample starts with fresh processes and carts, and measures CPU time for d.
func measureCall(b *testing.B, name string, do call, d time.Duration, res *results) (all samples) {
	baseline := startHandler(b)
	defer baseline.Kill()
	for range *benchRounds {
		for i, s := range setups {
			all[i] = append(all[i], measureSample(b, s.start(b), baseline, do, d))
		}
	}
	lines := []struct {
		name string
		of   func(t sample) float64
	}{
		{name + "/s, maximum", func(t sample) float64 { return t.rate }},
		{"CPU time of the nodes, µs", func(t sample) float64 { return t.nodes }},
		{"of the handler in the same period, µs", func(t sample) float64 { return t.baseline }},
		{"of the database, µs", func(t sample) float64 { return t.stores }},
		{"of the load generator, µs", func(t sample) float64 { return t.client }},
		{"at 1,000/s: p50, ms", func(t sample) float64 { return msAt(t.at[fixedRate].latencies, 50) }},
		{"p99, ms", func(t sample) float64 { return msAt(t.at[fixedRate].latencies, 99) }},
		{"of which send lag, p99, ms", func(t sample) float64 { return msAt(t.at[fixedRate].sendLag, 99) }},
		{"at half of the maximum: p50, ms", func(t sample) float64 { return msAt(t.at[halfMaxRate].latencies, 50) }},
		{"p99, ms", func(t sample) float64 { return msAt(t.at[halfMaxRate].latencies, 99) }},
		{"of which send lag, p99, ms", func(t sample) float64 { return msAt(t.at[halfMaxRate].sendLag, 99) }},
		{"acknowledged by peers, %", func(t sample) float64 {
			return 100 * float64(t.at[fixedRate].byPeers) / float64(t.at[fixedRate].completed)
		}},
	}
	details := harness.Grid{{name}}
	for _, s := range setups {
		details[0] = append(details[0], s.name)
	}
	for _, l := range lines {
		cells := []string{l.name}
		for _, rounds := range all {
			cells = append(cells, harness.SpreadOf(each(rounds, l.of)).Text(""))
		}
		details = append(details, cells)
	}
	res.details = append(res.details, details)
	return all
}

func measureSample(b *testing.B, s system, baseline *harness.Process, do call, d time.Duration) (t sample) {
	b.Helper()
	defer s.kill(b)
	l := &load{tb: b, targets: targetsOf(s.nodes...)}
	l.prepare(benchCarts)
	l.closedLoop(do, warmUp)
	awaitSaved(s.nodes)
	l.wakeCarts() // the carts may have become idle while waiting
	t.at[fixedRate] = l.openLoop(do, benchRate, *benchDuration)

	l.closedLoop(do, warmUp) // builds up the unsaved backlog, which is then the same at both ends of the measurement
	t.cost = s.measureCost(l, baseline, do, d)
	t.at[halfMaxRate] = l.openLoop(do, t.rate/2, *benchDuration)
	return t
}

// cpuMeasurement returns the nodes' CPU time as a multiple of the baseline handler's in the same period.
func cpuMeasurement(what string, rounds []sample, limit float64) measurement {
	baseline := fmt.Sprintf("%.0f µs", harness.SpreadOf(each(rounds, func(t sample) float64 { return t.baseline })).Middle)
	return measurement{name: what + ": CPU time", unit: "×", limit: limit, values: each(rounds, sample.multiple), baseline: baseline}
}

// addCPU records the CPU time of a setup. For three nodes, it also records the total with PostgreSQL.
func (all samples) addCPU(res *results, what string, setup int, limit float64) {
	a := cpuMeasurement(what, all[setup], limit)
	res.measurements = append(res.measurements, a)
	if setup == threeNodes {
		whole := each(all[setup], func(t sample) float64 { return (t.nodes + t.stores) / t.baseline })
		res.measurements = append(res.measurements, measurement{name: "with PostgreSQL", unit: "×", values: whole, baseline: a.baseline})
	}
}

// addReplicationCost records the CPU time of three nodes as a multiple of one node's in the same round. Each is first
// divided by the baseline handler's time in the same period, which cancels out changes in the machine's speed.
func (all samples) addReplicationCost(res *results) {
	a := measurement{name: "three nodes vs. one, excluding PostgreSQL", unit: "×"}
	for round, three := range all[threeNodes] {
		a.values = append(a.values, three.multiple()/all[oneNode][round].multiple())
	}
	res.measurements = append(res.measurements, a)
}

// addP99 records the p99 latency of a setup. It has no target, because absolute times depend on the machine.
func (all samples) addP99(res *results, what string, setup, rate int) {
	of := func(t sample) float64 { return msAt(t.at[rate].latencies, 99) }
	a := measurement{name: what, unit: " ms", values: each(all[setup], of)}
	baseline := harness.SpreadOf(each(all[handler], of)).Middle
	a.baseline = fmt.Sprintf("%.2f ms", baseline)
	res.measurements = append(res.measurements, a)
}

// addP99Ratio records the p99 latency of a setup at benchRate, as a multiple of the baseline's in the same round.
func (all samples) addP99Ratio(res *results, what string, setup, baseline int, limit float64) {
	a := measurement{name: what, unit: "×", limit: limit}
	for round, t := range all[setup] {
		a.values = append(a.values, msAt(t.at[fixedRate].latencies, 99)/msAt(all[baseline][round].at[fixedRate].latencies, 99))
	}
	res.measurements = append(res.measurements, a)
}

// each maps every sample to a value.
func each[T any](all []T, of func(T) float64) (values []float64) {
	for _, t := range all {
		values = append(values, of(t))
	}
	return values
}

// target returns the node's API address as host:port.
func target(p *harness.Process) string { return strings.TrimPrefix(p.API, "http://") }

func targetsOf(nodes ...*harness.Process) (targets []string) {
	for _, n := range nodes {
		targets = append(targets, target(n))
	}
	return targets
}
