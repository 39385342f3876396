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

// cost is what requests take when a system gets as many as it can answer. Processor time is in µs a request.
type cost struct {
	rate                  float64 // requests a second
	nodes, stores, client float64 // processor time: of all nodes, of their databases, and of who sends the requests
	baseline              float64 // that of the handler, in the same seconds
}

// multiple returns the processor time of the nodes as a multiple of the handler's.
func (c cost) multiple() float64 { return c.nodes / c.baseline }

// cpu returns the seconds of processor that the system has used.
func (s system) cpu(tb testing.TB) (nodes, stores float64) {
	for _, n := range s.nodes {
		nodes += cpuOf(tb, n.Cmd.Process.Pid)
	}
	for _, store := range s.stores {
		stores += cpuOf(tb, store.Pid())
	}
	return nodes, stores
}

// measureCost sends the system requests for so long. The machine is faster in one second than in the next, so the handler gets
// some before each. What the system does meanwhile counts, until finish returns.
func (s system) measureCost(l *load, baseline *harness.Process, do call, d time.Duration, finish func()) cost {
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
	finish()
	nodes, stores := s.cpu(tb)
	perCall := 1e6 / float64(completed) // µs a request, of a second
	return cost{
		rate:  float64(completed) / took.Seconds(),
		nodes: (nodes - nodesBefore) * perCall, stores: (stores - storesBefore) * perCall, client: own * perCall,
		baseline: (cpuOf(tb, baseline.Cmd.Process.Pid) - baselineBefore) * 1e6 / float64(byHandler),
	}
}

// settle returns when the nodes have saved what they acknowledged, and have nothing left to do behind that.
func awaitSaved(nodes []*harness.Process) {
	tick := time.Tick(250 * time.Millisecond) // to answer costs a node processor time
	for _, n := range nodes {
		if n.Admin != "http://" { // the handler has none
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
		isTarget := filepath.Base(filepath.Dir(path)) == strconv.Itoa(pid)
		if isTarget || number(4) == pid {
			seconds += float64(number(14)+number(15)) / ticks
		}
		if isTarget { // and of those that have ended
			seconds += float64(number(16)+number(17)) / ticks
		}
		found = found || isTarget
	}
	if !found {
		tb.Fatalf("process %d not found", pid)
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
