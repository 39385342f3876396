package chaos

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

var (
	chaosNemesis  = flag.String("chaos.nemesis", "", "comma-separated nemeses for TestChaos to run, or all; the test is skipped if empty")
	chaosDuration = flag.Duration("chaos.duration", 15*time.Second, "duration of each fault")
	chaosCartd    = flag.String("chaos.cartd", "", "cartd binary or source directory to test, for comparison (default: build this checkout)")
	chaosLight    = flag.Bool("chaos.light", false, "halve the request rate, except for the nemeses that need all of it")
)

const (
	// maxConvergence is how soon after the end of a fault all nodes must show the same carts.
	maxConvergence = 5 * time.Second
	// maxTakeover is how soon after a node dies the other nodes must accept writes to its carts.
	maxTakeover = time.Second
	// flushWindow is how long an acknowledged write may exist only in the nodes' memory.
	flushWindow = 500 * time.Millisecond
	// crossWindow is how long a write may exist in only one region while the remote regions are reachable.
	crossWindow = time.Second
)

func TestMain(m *testing.M) {
	if os.Args[0] != quotaHelper {
		goleak.VerifyTestMain(m)
		return
	}

	if err := runQuotaHelper(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// fixture holds the binaries and files that all clusters of a run share.
type fixture struct {
	ctx   context.Context // canceled when the run is interrupted
	dir   string
	cartd string // path of the binary
	// clockedBinary returns the path of a cartd binary whose wall clock can be set. The first call builds it.
	clockedBinary func() (string, error)
	emptyDatabase string // data directory of an empty database
}

// TestChaos runs each selected nemesis against a fresh cluster and prints a table of the results.
func TestChaos(t *testing.T) {
	if *chaosNemesis == "" {
		t.Skip("-chaos.nemesis is not set; use make chaos")
	}
	chosen, err := selectNemeses(*chaosNemesis)
	if err != nil {
		t.Fatal(err)
	}
	seed := testutil.Seed(t)
	p := newFixture(t)
	var rows []row
	for _, n := range chosen {
		if p.ctx.Err() != nil {
			t.Fatal("interrupted")
		}
		t.Run(n.name, func(t *testing.T) {
			if _, err := exec.LookPath(n.requiredTool); n.requiredTool != "" && err != nil {
				t.Fatalf("%s is not installed; make test-deps installs it", n.requiredTool)
			}
			rows = append(rows, runNemesis(newCluster(t, p, n, seed, *chaosDuration), n))
		})
	}
	fmt.Printf("\n%d carts, %d nodes per region, %d clients, faults of %v, SEED=%d\n\n%s\n", carts, regionSize, clients, *chaosDuration, seed, table(rows))
}

// newFixture sets up the files that all clusters share. The run was requested explicitly, so a missing tool fails it.
func newFixture(t *testing.T) *fixture {
	t.Helper()
	if !testutil.Long() {
		t.Fatal("chaos tests need -tags release; use make chaos")
	}
	if os.Geteuid() != 0 {
		t.Fatal("chaos tests need root, to create network namespaces")
	}
	for program, from := range map[string]string{"ip": "iproute2", "iptables": "iptables", "nsenter": "util-linux"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("%s is not installed; make test-deps installs it: %v", from, err)
		}
	}
	if err := removeStale(); err != nil {
		t.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal terminates the process
	dir := workDir(os.Getpid())
	p := &fixture{ctx: ctx, dir: dir, cartd: filepath.Join(dir, "cartd"), emptyDatabase: filepath.Join(dir, "database")}
	t.Cleanup(func() {
		if err := removeRun(os.Getpid()); err != nil {
			t.Error(err)
		}
	})
	if err := os.Mkdir(dir, 0o755); err != nil { // the PostgreSQL user must be able to traverse it
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	var buildErr, initErr error
	sources := *chaosCartd
	if info, err := os.Stat(sources); sources == "" {
		sources = testutil.Path()
	} else if err != nil {
		t.Fatal(err)
	} else if !info.IsDir() {
		p.cartd, sources = sources, ""
	}
	wg.Go(func() {
		if sources != "" {
			buildErr = build(ctx, sources, "cartd", p.cartd)
		}
	})
	p.clockedBinary = sync.OnceValues(func() (string, error) { return buildClocked(ctx, sources, dir) })
	// With 1 MiB segments, PostgreSQL soon needs a new WAL file and therefore notices a full disk.
	wg.Go(func() { initErr = pgtest.Init(p.emptyDatabase, "--wal-segsize=1") })
	wg.Wait()
	if err := errors.Join(buildErr, initErr); err != nil {
		t.Fatal(err)
	}
	return p
}

// runNemesis injects the fault of n while shoppers use the cluster. It then audits the carts, checks the guarantees and
// returns the results.
func runNemesis(c *cluster, n nemesis) row {
	t := c.t
	t.Helper()
	var durability func(cart int) string
	if n.lossWindow > 0 {
		durability = func(cart int) string {
			if cart%4 == 0 {
				return ""
			}
			return "database"
		}
	}
	c.startShoppers(durability)
	began := time.Now()
	c.sleep(warmUp + n.lossWindow) // some writes must be older than the loss window

	before := make(map[*exec.Cmd]int) // keyed by process, because a restart resets the counter
	for _, n := range c.startedNodes() {
		before[n.cmd] = n.statesSent()
	}
	c.faultStart = time.Now()
	n.fault(c)
	faultEnd := time.Now()
	if n.lossWindow > 0 || n.zones {
		// A shopper that saw a lost write would retry with its context for 5 s before dropping it. Cancel the requests
		// instead of waiting.
		for _, n := range c.nodes {
			n.excuse()
		}
		c.cancelRequests()
	}
	c.shoppers.Stop()
	elapsed := time.Since(began)
	ctx, cancel := context.WithTimeout(c.ctx, waitTimeout)
	defer cancel()
	audit := time.Now()
	verdict := c.shoppers.Audit(ctx)

	attempts := c.attempts.since(c.faultStart)
	result := row{
		nemesis:      n.name,
		totals:       c.shoppers.Totals(),
		verdict:      verdict,
		availability: availability(attempts, c.excusedPeriods(), c.isExpectedFailure),
		gap:          longestGap(attempts, c.faultStart, faultEnd),
		convergence:  audit.Sub(faultEnd) + verdict.Converged,
	}
	for _, n := range c.nodes {
		result.statesSent += n.statesSent() - before[n.cmd]
	}
	if n.kills {
		result.takeover = longestTakeover(c.attempts.since(began), c.faultStart, faultEnd)
	}
	for _, r := range c.regions {
		if r.server == nil || verdict.Lost > 0 {
			continue
		}
		c.await("the database has all carts", func() bool {
			r.restartIfExited() // PostgreSQL may only now have given up its crash recovery
			return r.storedCarts() >= len(c.shoppers.Carts())
		})
	}
	t.Logf("%.0f requests/s; %v", float64(result.totals.Attempts)/elapsed.Seconds(), result.totals)
	checkGuarantees(t, n, result)
	return result
}

// checkGuarantees fails the test if result violates a documented guarantee.
func checkGuarantees(t *testing.T, n nemesis, result row) {
	t.Helper()
	if v := result.verdict; !v.OK() {
		t.Errorf("audit failed: %v", v)
	}
	for _, finding := range result.verdict.Findings {
		t.Log(finding)
	}
	if result.convergence > maxConvergence && !n.standby { // with manyCarts, the audit itself takes most of the time
		t.Errorf("nodes converged %v after the fault ended, want at most %v; last difference: %s", result.convergence, maxConvergence, result.verdict.Last)
	}
	if len(result.availability.failures) > 0 {
		t.Logf("%d of %d attempts failed at nodes that were not excused: %v",
			result.availability.total-result.availability.succeeded, result.availability.total, result.availability.failures)
	}
	if n.minAvailability > 0 && !result.availability.atLeast(n.minAvailability) {
		t.Errorf("availability is %v, want at least %s %%", result.availability, percent(n.minAvailability))
	}
	// The restarted node receives each cart at most once from each peer. The same amount again is allowed for repair
	// among the peers.
	if limit := 2 * (regionSize - 1) * carts; n.kills && result.statesSent > limit {
		t.Errorf("repair sent %d states, want at most %d for %d carts", result.statesSent, limit, carts)
	}
	if n.kills && (result.gap > maxTakeover || result.takeover > maxTakeover) {
		t.Errorf("longest gap between acknowledged writes is %v and longest takeover of a cart is %v, want at most %v", result.gap, result.takeover, maxTakeover)
	}
}

// build compiles a program from the source directory and writes it to binary.
func build(ctx context.Context, sources, program, binary string) error {
	if out, err := exec.CommandContext(ctx, "go", "build", "-C", sources, "-buildvcs=false", "-o", binary, "./cmd/"+program).CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, out)
	}
	return nil
}

func TestSelectNemeses(t *testing.T) {
	for list, want := range map[string]int{"all": len(nemeses), "kill": 1, "kill, loss": 2} {
		if got, err := selectNemeses(list); err != nil || len(got) != want || want < 3 && got[0].name != "kill" {
			t.Errorf("selectNemeses(%q) returned %d nemeses, error %v", list, len(got), err)
		}
	}
	for _, list := range []string{"", "kil", "kill,", "kill,all"} {
		if _, err := selectNemeses(list); err == nil {
			t.Errorf("selectNemeses(%q) succeeded, want an error", list)
		}
	}
}
