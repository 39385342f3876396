//go:build release && linux

package bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// growthFactor is how much larger the second size of each operation is.
const growthFactor = 10

// maxGrowth leaves room for sorting, caches and noise. Quadratic work grows about a hundredfold.
const maxGrowth = 1.5 * growthFactor

// growing is an operation whose input or result can grow.
type growing struct {
	name, unit string
	usual      int // units
	copies     int // how often it is prepared and run, so that cheap operations are measurable

	// prepare stores what one run of the given size needs.
	prepare func(s *growthShop, size int) (run func())
}

// runCost is what one run of an operation took.
type runCost struct {
	cpu  time.Duration // of the node, the commands and PostgreSQL
	peak int64         // bytes resident in the node or a command
}

// BenchmarkGrowth runs each operation at a usual size and at ten times that size, on each store.
func BenchmarkGrowth(b *testing.B) {
	grid := harness.Grid{{"operation", "usual size", "store", "CPU", "at 10×", "growth", "peak memory", "at 10×", "growth"}}
	for _, g := range growingOperations() {
		for _, store := range []string{"SQLite", "PostgreSQL"} {
			var costs []runCost
			for _, size := range []int{g.usual, g.usual * growthFactor} {
				b.Run(fmt.Sprintf("%s/%s/%d", g.name, store, size), func(b *testing.B) {
					costs = append(costs, g.measure(b, store, size))
				})
			}
			if len(costs) == 2 {
				grid = append(grid, append([]string{g.name, fmt.Sprint(g.usual, " ", g.unit), store}, growthCells(costs[0], costs[1])...))
			}
		}
	}
	fmt.Print(grid)
}

func growthCells(usual, large runCost) []string {
	ratio := func(usual, large float64) string {
		text := fmt.Sprintf("%.1f×", large/usual)
		if large/usual > maxGrowth {
			text += " MISSED"
		}
		return text
	}
	milliseconds := func(d time.Duration) string { return fmt.Sprintf("%.1f ms", d.Seconds()*1000) }
	mebibytes := func(n int64) string { return fmt.Sprintf("%d MiB", n>>20) }

	return []string{
		milliseconds(usual.cpu), milliseconds(large.cpu), ratio(float64(usual.cpu), float64(large.cpu)),
		mebibytes(usual.peak), mebibytes(large.peak), ratio(float64(usual.peak), float64(large.peak)),
	}
}

func (g growing) measure(b *testing.B, store string, size int) runCost {
	s := newGrowthShop(b, store)
	var runs []func()
	for range g.copies {
		runs = append(runs, g.prepare(s, size))
	}

	// A new process has neither the memory nor the unsaved changes of the preparation.
	s.stop()
	s.start()

	before := s.threadTimes()
	for _, run := range runs {
		run()
	}

	total := s.commands
	for thread, spent := range s.threadTimes() {
		total.cpu += spent - before[thread]
	}
	if !s.node.Ended() {
		total.peak = max(total.peak, s.node.Memory("VmHWM"))
	}
	return runCost{total.cpu / time.Duration(g.copies), total.peak}
}

// threadTimes returns the CPU time of each thread of the node and of PostgreSQL. Clock ticks would be too coarse.
func (s *growthShop) threadTimes() map[string]time.Duration {
	pids := []string{strconv.Itoa(s.node.Cmd.Process.Pid)}
	if s.database != nil {
		children, err := os.ReadFile(fmt.Sprintf("/proc/%[1]d/task/%[1]d/children", s.database.Pid()))
		harness.NoError(s.b, err)
		pids = append(pids, strings.Fields(string(children))...)
	}

	times := make(map[string]time.Duration)
	for _, pid := range pids {
		threads, _ := filepath.Glob("/proc/" + pid + "/task/*/schedstat") // the pattern is valid
		for _, thread := range threads {
			text, err := os.ReadFile(thread)
			if err != nil {
				continue // the thread has ended
			}

			var nanoseconds int64
			_, err = fmt.Sscan(string(text), &nanoseconds)
			harness.NoError(s.b, err)
			times[thread] = time.Duration(nanoseconds)
		}
	}
	return times
}

// growthShop is one node on an empty store, with real credentials.
type growthShop struct {
	*harness.Merchant
	b        *testing.B
	node     *harness.Process
	database *pgtest.Server // nil for SQLite
	store    []string       // the flags that name the store
	flags    []string       // further flags of the node
	products string
	commands runCost // of the commands so far
}

func newGrowthShop(b *testing.B, store string) *growthShop {
	s := &growthShop{Merchant: harness.NewMerchant(b), b: b, store: []string{"--data-dir", b.TempDir()}}
	if store == "PostgreSQL" {
		s.database = pgtest.Start(b, "autovacuum=off")
		s.store = []string{"--database-url", s.database.URL}
	}

	s.products = s.productsFile("csv", 2000)
	s.start()
	return s
}

func (s *growthShop) start() {
	flags := s.Args("--products", s.products, "--drain-time", "0s", "--ledger-timeout", "10s",
		"--ucp-url", "https://carts.shop.example", "--ucp-cart-url", "https://shop.example/cart#cartd={code}", "--ucp-currency", "EUR", "--ucp-catalog")
	s.node = harness.StartOn(s.b, append(append(flags, s.store...), s.flags...)...)
}

func (s *growthShop) stop() {
	if code := s.node.Terminate(); code != 0 {
		s.b.Fatalf("the node exited with %d:\n%s", code, s.node.Output())
	}
}

// command runs cartd, and adds its cost to that of the operation.
func (s *growthShop) command(args ...string) {
	cartd, _ := harness.Build(s.b)
	cmd := exec.Command(cartd, args...)
	cmd.Env = append(harness.Environment(), "CARTD_URL="+s.node.API, "CARTD_API_KEY_FILE="+s.OfficeKey)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	harness.NoError(s.b, cmd.Start())

	// The maximum in rusage would include the memory of this process before the exec.
	done := make(chan error)
	go func() { done <- cmd.Wait() }()
	for poll := time.Tick(5 * time.Millisecond); ; {
		select {
		case <-poll:
			peak, _ := harness.ProcessMemory(cmd.Process.Pid, "VmHWM") // zero once it has exited
			s.commands.peak = max(s.commands.peak, peak)
		case err := <-done:
			if err != nil {
				s.b.Fatalf("cartd %s: %v: %s", args[0], err, &stderr)
			}
			usage := cmd.ProcessState.SysUsage().(*syscall.Rusage)
			s.commands.cpu += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
			return
		}
	}
}
