//go:build release && linux

package bench

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"cartd/internal/cartload/driver"
	"cartd/internal/ops/status"
	"cartd/test/internal/harness"
)

// Half of the requests are adds, to long carts. That makes them dear enough for one core of load to overwhelm one core of nodes.
const (
	crowdCarts       = 500
	crowdLines       = 60
	crowdConnections = 4000
	batchConnections = 64
)

// Kinds of requests.
const (
	readKind = iota
	addKind
	crowdKinds
)

const refusal = "refused"

// isRefusal also accepts context-unavailable, which an overloaded node returns if it has fallen behind its peers.
func isRefusal(body []byte) bool {
	return isProblem(body, "overloaded") || isProblem(body, "context-unavailable")
}

func isProblem(body []byte, name string) bool {
	return bytes.HasPrefix(body, []byte(`{"type":"/problems/`+name+`"`))
}

// crowded is a system whose nodes share one core, with a load generator on the others.
type crowded struct {
	system
	load
	b           *testing.B
	clients     []*driver.Client
	workers     []driver.Worker
	recorder    *driver.Recorder
	lastRefusal atomic.Pointer[time.Time]
	unpin       func()
}

func startCrowded(b *testing.B, start func(testing.TB, ...string) system, args ...string) *crowded {
	c := &crowded{system: start(b, args...), b: b, recorder: driver.NewRecorder(crowdKinds)}
	c.load = load{tb: b, targets: targetsOf(c.nodes...), carts: make([]string, crowdCarts)}
	cores := allowedCores(b)
	for _, n := range c.nodes {
		pin(b, n.Cmd.Process.Pid, cores[:1]) // the runtime lowers GOMAXPROCS within a second
	}
	pin(b, os.Getpid(), cores[1:])
	c.unpin = func() { pin(b, os.Getpid(), cores) }

	cart := cartWithLines(crowdLines)
	c.each(16, crowdCarts, func(client *driver.Client, i int) error {
		a, err := post(client, "/v1/carts", cart)
		c.carts[i] = cartID(a.Body)
		return err
	})
	c.wakeCarts()
	for i := range crowdConnections {
		c.clients = append(c.clients, c.dial(i))
		c.workers = append(c.workers, c.worker(c.clients[i]))
	}
	c.closed(warmUp)
	c.recorder.Take()
	return c
}

// cartWithLines returns the body of a request that creates a cart.
func cartWithLines(count int) string {
	var lines []string
	for i := range count {
		lines = append(lines, fmt.Sprintf(`{"sku":"SKU-%04d","title":"A title of 24 characters","unit_price":{"amount":1000,"currency":"EUR"}}`, i))
	}
	return `{"currency":"EUR","line_items":[` + strings.Join(lines, ",") + `]}`
}

func (c *crowded) worker(client *driver.Client) driver.Worker {
	return func(uint64) driver.Outcome {
		outcome := driver.Outcome{Kind: rand.IntN(crowdKinds)}
		do := [crowdKinds]call{readKind: readCart, addKind: addToCart}[outcome.Kind]
		a, err := do(client, c.carts[rand.IntN(crowdCarts)], rand.IntN(len(adds)))
		switch {
		case err != nil:
			outcome.Problem = err.Error()
		case isRefusal(a.Body):
			outcome.Problem = refusal
			c.lastRefusal.Store(new(time.Now()))
		case a.Status != 200:
			outcome.Problem = fmt.Sprintf("%d %.45s", a.Status, a.Body)
		}
		return outcome
	}
}

func (c *crowded) stop() {
	for _, client := range c.clients {
		client.Close()
	}
	c.kill(c.b)
	c.unpin()
}

// connect opens all connections, which would otherwise add to the start of a load.
func (c *crowded) connect() {
	for _, client := range c.clients {
		_, err := client.Do(driver.Request{Method: "GET", Path: "/readyz"})
		harness.NoError(c.b, err)
	}
}

func (c *crowded) closed(d time.Duration) {
	harness.NoError(c.b, driver.Closed(c.b.Context(), c.workers[:batchConnections], d, c.recorder))
}

func (c *crowded) open(stages ...driver.Stage) {
	runtime.GC() // collect now, not during the measurement
	harness.NoError(c.b, driver.Open(c.b.Context(), c.workers, driver.Schedule{Stages: stages}.Arrivals(), math.MaxInt64, c.recorder))
}

// capacity returns the requests per second that a batch job gets beside buyers and cartload verify. It stops the system afterward.
func (c *crowded) capacity() float64 {
	defer c.stop()
	var beside sync.WaitGroup
	defer beside.Wait()
	beside.Go(newBuyers(c.b, c.nodes).run)
	beside.Go(func() { harness.NoError(c.b, c.verify()) })
	c.closed(overloadSeconds * time.Second)
	t := c.recorder.Take()
	if t.Failed() > 0 {
		c.b.Errorf("%d requests of a batch job failed: %v", t.Failed(), t.Problems)
	}
	return float64(t.Answered) / overloadSeconds
}

// overloadRun is the result of an overload and the recovery from it.
type overloadRun struct {
	capacity     float64
	seconds      []*driver.Tally // the requests that ended in each second
	buyers       *buyers
	refusedAfter time.Duration // how long after the overload the last request was refused
	logLines     int
	verifyErr    error
	findings     []string // of the nodes' status, if worse than ok
	reported     bool     // a node's status said that it was overloaded
}

// steady returns the requests between the onset and the end of the overload.
func (r *overloadRun) steady() *driver.Tally {
	all := driver.NewRecorder(crowdKinds).Take()
	for _, t := range r.seconds[onsetSeconds:overloadSeconds] {
		all.Add(t)
	}
	return all
}

func (r *overloadRun) p90() float64 { return msAt(r.steady().Successes, 90) }

func (r *overloadRun) servedPercent() float64 {
	return 100 * float64(r.steady().Answered) / (overloadSeconds - onsetSeconds) / r.capacity
}

// overload sends 1.5 times the capacity and then half of it, beside buyers and cartload verify. It stops the system afterward.
func (c *crowded) overload(capacity float64) *overloadRun {
	defer c.stop()
	r := &overloadRun{capacity: capacity, buyers: newBuyers(c.b, c.nodes)}
	awaitSaved(c.nodes)
	c.connect()
	r.logLines = -c.logLines()

	var beside sync.WaitGroup
	beside.Go(func() { r.verifyErr = c.verify() })
	time.Sleep(time.Second) // for the verifier's carts
	ends := time.Now().Add(overloadSeconds * time.Second)
	beside.Go(r.buyers.run)
	beside.Go(func() {
		tick := time.Tick(time.Second)
		for range overloadSeconds + recoverySeconds {
			<-tick
			r.seconds = append(r.seconds, c.recorder.Take())
		}
	})
	beside.Go(func() {
		for time.Now().Before(ends) {
			time.Sleep(time.Second / 2)
			r.readStatus(c.nodes)
		}
	})
	c.open(
		driver.Stage{From: 1.5 * capacity, To: 1.5 * capacity, For: overloadSeconds * time.Second},
		driver.Stage{From: capacity / 2, To: capacity / 2, For: recoverySeconds * time.Second})
	beside.Wait()

	if last := c.lastRefusal.Load(); last != nil {
		r.refusedAfter = max(last.Sub(ends), 0)
	}
	r.logLines += c.logLines()
	if testing.Verbose() {
		for i, t := range r.seconds {
			fmt.Printf("second %2d: %5d served, p90 %4.0f ms, of which send lag %4.0f ms; %5d reads and %5d adds failed\n",
				i+1, t.Answered, msAt(t.Successes, 90), msAt(t.Lag, 90), t.FailedByKind[readKind], t.FailedByKind[addKind])
		}
	}
	return r
}

func (r *overloadRun) readStatus(nodes []*harness.Process) {
	for _, n := range nodes {
		doc := n.Status()
		for _, f := range status.Judge(&doc) {
			r.reported = r.reported || f.About == "overload"
			if f.Level != status.OK {
				r.findings = append(r.findings, f.String())
			}
		}
		if !doc.Ready {
			r.findings = append(r.findings, "not ready")
		}
	}
}

func (c *crowded) logLines() (lines int) {
	for _, n := range c.nodes {
		lines += strings.Count(n.Output(), "\n")
	}
	return lines
}

func (c *crowded) verify() error {
	_, cartload := harness.Build(c.b)
	args := []string{"verify", "--clients", "8", "--rest", "50ms", "--duration", fmt.Sprint(overloadSeconds+1, "s"), "--converge", "30s"}
	for _, n := range c.nodes {
		args = append(args, n.API)
	}
	if out, err := exec.Command(cartload, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}

func allowedCores(tb testing.TB) (cores []string) {
	var set unix.CPUSet
	harness.NoError(tb, unix.SchedGetaffinity(0, &set))
	for core := 0; len(cores) < set.Count(); core++ {
		if set.IsSet(core) {
			cores = append(cores, strconv.Itoa(core))
		}
	}
	if len(cores) < 2 {
		tb.Fatal("the benchmark needs two cores")
	}
	return cores
}

// pin confines all threads of a process to some cores.
func pin(tb testing.TB, pid int, cores []string) {
	tb.Helper()
	out, err := exec.Command("taskset", "--all-tasks", "--cpu-list", "--pid", strings.Join(cores, ","), strconv.Itoa(pid)).CombinedOutput()
	if err != nil {
		tb.Fatalf("taskset: %v\n%s", err, out)
	}
}
