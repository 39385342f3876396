//go:build release && linux

package bench

import (
	"flag"
	"fmt"
	"os/exec"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

var (
	benchRounds   = flag.Int("bench.rounds", 0, "how often the benchmarks of processes measure, which are skipped without")
	benchDuration = flag.Duration("bench.duration", 3*time.Second, "how long they measure at a time")
)

const (
	benchCarts = 10_000
	benchRate  = 1000             // requests a second
	warmUp     = 3 * time.Second  // in which a process gets from the system what memory it needs; the handler has its own
	savesEvery = 10 * time.Second // how long a node waits at most until it saves what has changed, when it has much to do
)

// BenchmarkService compares what is aimed at with what is reached, as make bench-service prints it. Its parts
// are sub-benchmarks.
func BenchmarkService(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("takes minutes: make bench-service")
	}
	spareCollections()
	var z results
	b.Run("read", func(b *testing.B) {
		t := measureCall(b, "reads", readCart, *benchDuration, &z)
		t.cpu(&z, "read of a resident cart", oneNode, 1.3)
	})
	b.Run("add", func(b *testing.B) {
		t := measureCall(b, "adds", addToCart, max(*benchDuration, savesEvery), &z)
		t.cpu(&z, "durable add, one node on SQLite", oneNode, 2.6)
		t.p99(&z, "p99 at 1,000/s, one node", oneNode, calm, 1.5)
		t.cpu(&z, "durable add, three nodes of a region, PostgreSQL apart", threeNodes, 0)
		t.replication(&z, 1.4)
		t.p99(&z, "p99 at 1,000/s, three nodes", threeNodes, calm, 0.7)
		t.p99(&z, "p99 at half of the maximum rate, three nodes", threeNodes, busy, 5)
	})
	b.Run("limits", func(b *testing.B) { measureLimits(b, &z) })
	b.Run("jwt", func(b *testing.B) { measureJWT(b, &z) })
	b.Run("merge", func(b *testing.B) { measureMerge(b, &z) })
	b.Run("erasure", func(b *testing.B) { measureErasure(b, &z) })
	b.Run("regions", func(b *testing.B) { measureRegions(b, &z) })
	b.Run("growth", func(b *testing.B) { measureGrowth(b, &z) })
	b.Run("healing", func(b *testing.B) { measureHealing(b, &z) })
	z.print()
}

// spareCollections has the load take less from the nodes, and be late less often.
func spareCollections() {
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(4 << 30)
}

// setups are what requests are sent to, by turns.
var setups = [...]setup{handler: bareHandler, oneNode: cartdAlone, threeNodes: cartdRegion}

const (
	handler = iota // the least that a server in Go needs
	oneNode
	threeNodes
)

// turn is what was measured of a setup in a round.
type turn struct {
	cost
	at [2]*outcome
}

// The rates at which latencies are measured.
const (
	calm = iota // benchRate
	busy        // half of the maximum
)

// turns are those of all setups, by round.
type turns [len(setups)][]turn

// measureCall measures a request at all setups by turns, as what else the machine does varies. Each turn begins with
// fresh processes and carts, and has the processor time of so long.
func measureCall(b *testing.B, name string, do call, long time.Duration, z *results) (all turns) {
	least := startHandler(b)
	defer least.Kill()
	for range *benchRounds {
		for i, s := range setups {
			all[i] = append(all[i], measureTurn(b, s.start(b), least, do, long))
		}
	}
	lines := []struct {
		name string
		of   func(t turn) float64
	}{
		{name + "/s at most", func(t turn) float64 { return t.rate }},
		{"processor time of the nodes, µs", func(t turn) float64 { return t.nodes }},
		{"of the handler in the same seconds, µs", func(t turn) float64 { return t.least }},
		{"of PostgreSQL, µs", func(t turn) float64 { return t.stores }},
		{"of who sends them, µs", func(t turn) float64 { return t.by }},
		{"at 1,000/s: p50, ms", func(t turn) float64 { return msAt(t.at[calm].latencies, 50) }},
		{"p99, ms", func(t turn) float64 { return msAt(t.at[calm].latencies, 99) }},
		{"of which sent late, p99, ms", func(t turn) float64 { return msAt(t.at[calm].late, 99) }},
		{"at half of the maximum: p50, ms", func(t turn) float64 { return msAt(t.at[busy].latencies, 50) }},
		{"p99, ms", func(t turn) float64 { return msAt(t.at[busy].latencies, 99) }},
		{"of which sent late, p99, ms", func(t turn) float64 { return msAt(t.at[busy].late, 99) }},
		{"acknowledged by peers, %", func(t turn) float64 { return 100 * float64(t.at[calm].byPeers) / float64(t.at[calm].answered) }},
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
	z.details = append(z.details, details)
	return all
}

func measureTurn(b *testing.B, s system, least *harness.Process, do call, long time.Duration) (t turn) {
	b.Helper()
	defer s.kill(b)
	l := &load{tb: b, targets: targetsOf(s.nodes...)}
	l.prepare(benchCarts)
	settle(s.nodes)
	l.use() // some seconds have passed
	t.at[calm] = l.open(do, benchRate, *benchDuration)

	l.closed(do, warmUp)
	t.cost = s.measureCost(l, least, do, long, func() {}) // as much is unsaved at the end as after the warm-up
	t.at[busy] = l.open(do, t.rate/2, *benchDuration)
	return t
}

// cpuAim returns the processor time of the nodes as a multiple of the handler's in the same seconds.
func cpuAim(what string, rounds []turn, reach float64) aim {
	least := fmt.Sprintf("%.0f µs", harness.SpreadOf(each(rounds, func(t turn) float64 { return t.least })).Middle)
	return aim{what: what + ": processor time", unit: "×", reach: reach, measured: each(rounds, turn.multiple), least: least}
}

// cpu enters the processor time of a setup.
func (all turns) cpu(z *results, what string, setup int, reach float64) {
	a := cpuAim(what, all[setup], reach)
	z.aims = append(z.aims, a)
	if setup == threeNodes {
		whole := each(all[setup], func(t turn) float64 { return (t.nodes + t.stores) / t.least })
		z.aims = append(z.aims, aim{what: "with PostgreSQL", unit: "×", measured: whole, least: a.least})
	}
}

// replication enters the processor time of three nodes as a multiple of one's in the same round. Each is first divided by the
// handler's in its own seconds, which takes out the changing speed of the machine.
func (all turns) replication(z *results, reach float64) {
	a := aim{what: "three nodes against one, PostgreSQL apart", unit: "×", reach: reach}
	for round, three := range all[threeNodes] {
		a.measured = append(a.measured, three.multiple()/all[oneNode][round].multiple())
	}
	z.aims = append(z.aims, a)
}

// p99 enters a latency of a setup. Where the handler alone takes longer than is aimed at, nobody can tell.
func (all turns) p99(z *results, what string, setup, rate int, reach float64) {
	of := func(t turn) float64 { return msAt(t.at[rate].latencies, 99) }
	a := aim{what: what, unit: " ms", reach: reach, measured: each(all[setup], of)}
	least := harness.SpreadOf(each(all[handler], of)).Middle
	a.least, a.noisy = fmt.Sprintf("%.2f ms", least), least > reach
	z.aims = append(z.aims, a)
}

// each returns a value of each turn.
func each(all []turn, of func(t turn) float64) (values []float64) {
	for _, t := range all {
		values = append(values, of(t))
	}
	return values
}

// target is where the load finds a node, as host:port.
func target(p *harness.Process) string { return strings.TrimPrefix(p.API, "http://") }

func targetsOf(nodes ...*harness.Process) (targets []string) {
	for _, n := range nodes {
		targets = append(targets, target(n))
	}
	return targets
}

// measureHealing has make chaos cut two regions off from each other, and enters how long after that all nodes are equal.
func measureHealing(b *testing.B, z *results) {
	a := aim{what: "all nodes are equal after a partition of regions", unit: " s", reach: 5}
	defer func() { z.aims = append(z.aims, a) }()
	out, err := exec.Command("go", "test", "-tags", "release", testutil.Path("test", "chaos"), "-run", "^TestChaos$", "-count", "1", "-v", "-chaos.nemesis", "regions-cut").CombinedOutput()
	if err != nil {
		b.Errorf("%v\n%s", err, out)
	}
	var column int
	for line := range strings.Lines(string(out)) {
		cells := strings.Split(line, "|")
		for i, cell := range cells {
			if strings.TrimSpace(cell) == "convergence" {
				column = i
			}
		}
		if len(cells) > column && strings.TrimSpace(cells[min(1, len(cells)-1)]) == "regions-cut" {
			seconds, err := strconv.ParseFloat(strings.TrimSuffix(strings.TrimSpace(cells[column]), " s"), 64)
			if err != nil {
				b.Fatal(err)
			}
			a.measured = []float64{seconds}
		}
	}
	if a.measured == nil {
		b.Logf("make chaos measured nothing:\n%s", out) // it needs root
	}
}
