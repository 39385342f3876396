//go:build linux

package main

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartd/internal/pgtest"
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
	debug.SetGCPercent(-1) // the load takes less from the nodes, and is late less often
	debug.SetMemoryLimit(4 << 30)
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
	b.Run("jwt", func(b *testing.B) { measureJWT(b, &z) })
	b.Run("merge", func(b *testing.B) { measureMerge(b, &z) })
	b.Run("erasure", func(b *testing.B) { measureErasure(b, &z) })
	b.Run("regions", func(b *testing.B) { measureRegions(b, &z) })
	b.Run("memory", func(b *testing.B) { measureCarts(b, 100_000, &z, func(string, *load) {}) })
	b.Run("growth", func(b *testing.B) { measureGrowth(b, &z) })
	b.Run("healing", func(b *testing.B) { measureHealing(b, &z) })
	z.print()
}

// setups are what requests are sent to, by turns.
var setups = [...]struct {
	name  string
	start func(b *testing.B, server *pgtest.Server) []*process
}{
	handler: {"handler", func(b *testing.B, _ *pgtest.Server) []*process { return []*process{startHandler(b)} }},
	oneNode: {"one node, SQLite", func(b *testing.B, _ *pgtest.Server) []*process { return []*process{start(b, b.TempDir())} }},
	threeNodes: {"three nodes, PostgreSQL", func(b *testing.B, server *pgtest.Server) (nodes []*process) {
		for _, n := range newCluster(b, 3, database(b, server)).nodes {
			nodes = append(nodes, n.process)
		}
		return nodes
	}},
}

const (
	handler = iota // the least that a server in Go needs
	oneNode
	threeNodes
)

// database makes an empty database.
func database(b *testing.B, server *pgtest.Server) (url string) {
	b.Helper()
	name := fmt.Sprint("bench", time.Now().UnixNano())
	if err := pgtest.Exec(server.URL, "CREATE DATABASE "+name); err != nil {
		b.Fatal(err)
	}
	return strings.Replace(server.URL, "/postgres?", "/"+name+"?", 1)
}

// turn is what was measured of a setup in a round. Processor time is in µs a request, when there are as many as it can
// answer.
type turn struct {
	rate                float64 // requests a second, at most
	nodes, postgres, by float64 // processor time: of all nodes, of the database, and of who sends the requests
	least               float64 // that of the handler, in the same seconds
	at                  [2]*outcome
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
	server := pgtest.Start(b)
	least := startHandler(b)
	defer least.kill()
	for range *benchRounds {
		for i, s := range setups {
			nodes := s.start(b, server)
			all[i] = append(all[i], measureTurn(b, nodes, least, server, do, long))
			for _, n := range nodes {
				n.kill()
			}
		}
	}
	lines := []struct {
		name string
		of   func(t turn) float64
	}{
		{name + "/s at most", func(t turn) float64 { return t.rate }},
		{"processor time of the nodes, µs", func(t turn) float64 { return t.nodes }},
		{"of the handler in the same seconds, µs", func(t turn) float64 { return t.least }},
		{"of PostgreSQL, µs", func(t turn) float64 { return t.postgres }},
		{"of who sends them, µs", func(t turn) float64 { return t.by }},
		{"at 1,000/s: p50, ms", func(t turn) float64 { return msAt(t.at[calm].latencies, 50) }},
		{"p99, ms", func(t turn) float64 { return msAt(t.at[calm].latencies, 99) }},
		{"of which sent late, p99, ms", func(t turn) float64 { return msAt(t.at[calm].late, 99) }},
		{"at half of the maximum: p50, ms", func(t turn) float64 { return msAt(t.at[busy].latencies, 50) }},
		{"p99, ms", func(t turn) float64 { return msAt(t.at[busy].latencies, 99) }},
		{"of which sent late, p99, ms", func(t turn) float64 { return msAt(t.at[busy].late, 99) }},
		{"acknowledged by peers, %", func(t turn) float64 { return 100 * float64(t.at[calm].byPeers) / float64(t.at[calm].answered) }},
	}
	details := grid{{name}}
	for _, s := range setups {
		details[0] = append(details[0], s.name)
	}
	for _, l := range lines {
		cells := []string{l.name}
		for _, rounds := range all {
			cells = append(cells, spreadOf(each(rounds, l.of)).text(""))
		}
		details = append(details, cells)
	}
	z.details = append(z.details, details)
	return all
}

func measureTurn(b *testing.B, nodes []*process, least *process, server *pgtest.Server, do call, long time.Duration) (t turn) {
	b.Helper()
	l := &load{tb: b, targets: targetsOf(nodes...)}
	l.prepare(benchCarts)
	settle(nodes)
	l.use() // some seconds have passed
	t.at[calm] = l.open(do, benchRate, *benchDuration)

	l.closed(do, warmUp)
	h := &load{tb: b, targets: targetsOf(least), carts: l.carts}
	used := func() (nodesCPU, postgres, own, handlerCPU float64) {
		for _, n := range nodes {
			nodesCPU += cpuOf(b, n.cmd.Process.Pid)
		}
		return nodesCPU, cpuOf(b, server.Pid()), ownCPU(b), cpuOf(b, least.cmd.Process.Pid)
	}
	var took time.Duration
	var answered, byHandler int64
	for took < long { // the machine is faster in one second than in the next: the handler has some of each
		_, _, _, before := used()
		byHandler += h.closed(do, 500*time.Millisecond).answered
		nodesCPU, postgres, own, after := used()
		t.least += after - before
		z := l.closed(do, time.Second)
		answered, took = answered+z.answered, took+z.took
		nodesAfter, postgresAfter, ownAfter, _ := used()
		t.nodes, t.postgres, t.by = t.nodes+nodesAfter-nodesCPU, t.postgres+postgresAfter-postgres, t.by+ownAfter-own
	}
	perCall := 1e6 / float64(answered) // µs a request, of a second
	t.nodes, t.postgres, t.by = t.nodes*perCall, t.postgres*perCall, t.by*perCall
	t.least *= 1e6 / float64(byHandler)
	t.rate = float64(answered) / took.Seconds()
	t.at[busy] = l.open(do, t.rate/2, *benchDuration)
	return t
}

// cpu enters the processor time of a setup as a multiple of the handler's in the same seconds.
func (all turns) cpu(z *results, what string, setup int, reach float64) {
	ratio := func(of func(t turn) float64) []float64 {
		return each(all[setup], func(t turn) float64 { return of(t) / t.least })
	}
	least := fmt.Sprintf("%.0f µs", spreadOf(each(all[setup], func(t turn) float64 { return t.least })).middle)
	z.aims = append(z.aims, aim{what: what + ": processor time", unit: "×", reach: reach, measured: ratio(func(t turn) float64 { return t.nodes }), least: least})
	if setup == threeNodes {
		z.aims = append(z.aims, aim{what: "with PostgreSQL", unit: "×", measured: ratio(func(t turn) float64 { return t.nodes + t.postgres }), least: least})
	}
}

// replication enters the processor time of three nodes as a multiple of one's in the same round. Each is first divided by the
// handler's in its own seconds, which takes out the changing speed of the machine.
func (all turns) replication(z *results, reach float64) {
	a := aim{what: "three nodes against one, PostgreSQL apart", unit: "×", reach: reach}
	for round, three := range all[threeNodes] {
		one := all[oneNode][round]
		a.measured = append(a.measured, (three.nodes/three.least)/(one.nodes/one.least))
	}
	z.aims = append(z.aims, a)
}

// p99 enters a latency of a setup. Where the handler alone takes longer than is aimed at, nobody can tell.
func (all turns) p99(z *results, what string, setup, rate int, reach float64) {
	of := func(t turn) float64 { return msAt(t.at[rate].latencies, 99) }
	a := aim{what: what, unit: " ms", reach: reach, measured: each(all[setup], of)}
	least := spreadOf(each(all[handler], of)).middle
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
func (p *process) target() string { return strings.TrimPrefix(p.api, "http://") }

func targetsOf(nodes ...*process) (targets []string) {
	for _, n := range nodes {
		targets = append(targets, n.target())
	}
	return targets
}

// settle returns when the nodes have saved what they acknowledged, and have nothing left to do behind that.
func settle(nodes []*process) {
	for _, n := range nodes {
		if n.admin != "http://" { // the handler has none
			await(n.t, "a node has saved everything", func() bool { z := n.status(); return z.Carts.Unsaved+z.Store.Pending == 0 })
		}
	}
}

// cpuOf returns the seconds of processor that a process has used, and those that it started.
func cpuOf(tb testing.TB, pid int) (seconds float64) {
	tb.Helper()
	all, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		tb.Fatal(err)
	}
	const ticks = 100 // a second, on every Linux that Go runs on
	found := false
	for _, path := range all {
		content, err := os.ReadFile(path)
		if err != nil {
			continue // it has ended
		}
		// After the name, which is in parentheses: the state, the parent, …; see proc(5).
		fields := strings.Fields(string(content[bytes.LastIndexByte(content, ')')+1:]))
		number := func(i int) int {
			n, err := strconv.Atoi(fields[i-3])
			if err != nil {
				tb.Fatalf("%s: %v", path, err)
			}
			return n
		}
		is := filepath.Base(filepath.Dir(path)) == strconv.Itoa(pid)
		if is || number(4) == pid {
			seconds += float64(number(14)+number(15)) / ticks
		}
		if is { // and of those that have ended
			seconds += float64(number(16)+number(17)) / ticks
		}
		found = found || is
	}
	if !found {
		tb.Fatalf("there is no process %d", pid)
	}
	return seconds
}

// ownCPU returns the seconds of processor that this process has used.
func ownCPU(tb testing.TB) float64 {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		tb.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()).Seconds()
}

// measureHealing has make chaos cut two regions off from each other, and enters how long after that all nodes are equal.
func measureHealing(b *testing.B, z *results) {
	a := aim{what: "all nodes are equal after a partition of regions", unit: " s", reach: 5}
	defer func() { z.aims = append(z.aims, a) }()
	out, err := exec.Command("go", "test", modulePath()+"/internal/chaos", "-run", "^TestChaos$", "-count", "1", "-v", "-chaos.nemesis", "regions-cut").CombinedOutput()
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
