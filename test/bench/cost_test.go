//go:build release && linux

package bench

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartd/test/internal/harness"
)

// cost is the throughput and CPU use of a system under maximum load. CPU times are in µs per request.
type cost struct {
	rate                  float64 // requests per second
	nodes, stores, client float64 // CPU time of all nodes, of their databases, and of the load generator
	baseline              float64 // CPU time of the baseline handler, measured in the same period
}

// multiple returns the nodes' CPU time as a multiple of the baseline handler's.
func (c cost) multiple() float64 { return c.nodes / c.baseline }

// cpu returns the CPU seconds that the system's nodes and stores have used.
func (s system) cpu(tb testing.TB) (nodes, stores float64) {
	for _, n := range s.nodes {
		nodes += cpuOf(tb, n.Cmd.Process.Pid)
	}
	for _, store := range s.stores {
		stores += cpuOf(tb, store.Pid())
	}
	return nodes, stores
}

// measureCost puts the system under maximum load for d. The machine's speed varies from second to second, so each
// second of load is preceded by a short run against the baseline handler. All CPU time that the system uses counts.
func (s system) measureCost(l *load, baseline *harness.Process, do call, d time.Duration) cost {
	tb := l.tb
	h := &load{tb: tb, targets: targetsOf(baseline), carts: l.carts}
	nodesBefore, storesBefore := s.cpu(tb)
	baselineBefore := cpuOf(tb, baseline.Cmd.Process.Pid)
	var took time.Duration
	var completed, byHandler int64
	var own float64
	for took < d {
		byHandler += h.closedLoop(do, 300*time.Millisecond).completed
		before := ownCPU(tb)
		res := l.closedLoop(do, time.Second)
		completed, took, own = completed+res.completed, took+res.took, own+ownCPU(tb)-before
	}
	nodes, stores := s.cpu(tb)
	perCall := 1e6 / float64(completed) // converts total seconds to µs per request
	return cost{
		rate:  float64(completed) / took.Seconds(),
		nodes: (nodes - nodesBefore) * perCall, stores: (stores - storesBefore) * perCall, client: own * perCall,
		baseline: (cpuOf(tb, baseline.Cmd.Process.Pid) - baselineBefore) * 1e6 / float64(byHandler),
	}
}

// usualLoad is the result of a system at benchRate. CPU times are in µs per request, and include the system's idle work.
type usualLoad struct {
	*loadResult
	nodes, stores float64
}

func (u usualLoad) total() float64 { return u.nodes + u.stores }

// measureUsualLoad puts the system under a load of benchRate. The warm-up leaves as many unsaved changes as the measurement does.
func (s system) measureUsualLoad(l *load, do call) usualLoad {
	awaitSaved(s.nodes) // or the result would include saving an earlier load
	l.wakeCarts()
	l.openLoop(do, benchRate, 2*warmUp)

	nodesBefore, storesBefore := s.cpu(l.tb)
	res := l.openLoop(do, benchRate, max(*benchDuration, steadyPeriod))
	nodes, stores := s.cpu(l.tb)

	perCall := 1e6 / float64(res.completed)
	return usualLoad{res, (nodes - nodesBefore) * perCall, (stores - storesBefore) * perCall}
}

// awaitSaved waits until the nodes have saved all acknowledged writes and their stores have no pending work.
func awaitSaved(nodes []*harness.Process) {
	tick := time.Tick(250 * time.Millisecond) // poll slowly, because status requests use the node's CPU
	for _, n := range nodes {
		if n.Admin != "http://" { // baseline services have no admin listener
			harness.Await(n.T, "the node has no unsaved changes", func() bool {
				if res := n.Status(); res.Carts.Unsaved+res.Store.Pending > 0 {
					<-tick
					return false
				}
				return true
			})
		}
	}
}

// cpuOf returns the CPU seconds used by a process and its children.
func cpuOf(tb testing.TB, pid int) (seconds float64) {
	tb.Helper()
	all, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		tb.Fatal(err)
	}
	const ticks = 100 // clock ticks per second, on every Linux that Go supports
	found := false
	for _, path := range all {
		content, err := os.ReadFile(path)
		if err != nil {
			continue // the process has exited
		}
		// The fields after the parenthesized name start with field 3, the state. See proc(5).
		fields := strings.Fields(string(content[bytes.LastIndexByte(content, ')')+1:]))
		number := func(i int) int {
			n, err := strconv.Atoi(fields[i-3])
			if err != nil {
				tb.Fatalf("%s: %v", path, err)
			}
			return n
		}
		isTarget := filepath.Base(filepath.Dir(path)) == strconv.Itoa(pid)
		if isTarget || number(4) == pid {
			seconds += float64(number(14)+number(15)) / ticks
		}
		if isTarget { // add the children that have exited
			seconds += float64(number(16)+number(17)) / ticks
		}
		found = found || isTarget
	}
	if !found {
		tb.Fatalf("process %d not found", pid)
	}
	return seconds
}

// ownCPU returns the CPU seconds that this process has used.
func ownCPU(tb testing.TB) float64 {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		tb.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()).Seconds()
}
