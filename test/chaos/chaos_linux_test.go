package chaos

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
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
	chaosSeed     = flag.Uint64("chaos.seed", 0, "seed for the shoppers and the choice of victims; 0 picks a random one")
)

const (
	// converge is the time until all nodes have to be equal, after the fault was undone.
	maxConvergence = 5 * time.Second
	// takesOver is the time until somebody has to take the writes of a node that died.
	maxTakeover = time.Second
	// flushWindow is how long a write may be in the memory of nodes alone.
	flushWindow = 5 * time.Second
	// crossWindow is how long a write may be in one region alone, while there is a way to the others.
	crossWindow = time.Second
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// prepared is what all clusters of a run share.
type fixture struct {
	ctx   context.Context // done when the run is interrupted
	dir   string
	cartd string // the binary
	// clocked returns one whose clock on the wall can be set, or why there is none. It is built when it is asked for.
	clockedBinary func() (string, error)
	emptyDatabase string // the files of an empty database
}

// TestChaos has each nemesis at work in a cluster of its own.
func TestChaos(t *testing.T) {
	if *chaosNemesis == "" {
		t.Skip("-chaos.nemesis is not set; use make chaos")
	}
	chosen, err := selectNemeses(*chaosNemesis)
	if err != nil {
		t.Fatal(err)
	}
	seed := *chaosSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	p := newFixture(t)
	t.Logf("SEED=%d", seed)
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

// prepare sets up the files that all clusters share. The run was requested explicitly, so a missing tool fails it.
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
	context.AfterFunc(ctx, stop) // the second signal ends the process
	dir := workDir(os.Getpid())
	p := &fixture{ctx: ctx, dir: dir, cartd: filepath.Join(dir, "cartd"), emptyDatabase: filepath.Join(dir, "database")}
	t.Cleanup(func() {
		if err := removeRun(os.Getpid()); err != nil {
			t.Error(err)
		}
	})
	if err := os.Mkdir(dir, 0o755); err != nil { // the database's user goes through it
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
			buildErr = build(ctx, sources, p.cartd)
		}
	})
	p.clockedBinary = sync.OnceValues(func() (string, error) { return buildClocked(ctx, sources, dir) })
	// With segments of 1 MiB the log needs a new file soon, and so finds out that the disk is full.
	wg.Go(func() { initErr = pgtest.Init(p.emptyDatabase, "--wal-segsize=1") })
	wg.Wait()
	if err := errors.Join(buildErr, initErr); err != nil {
		t.Fatal(err)
	}
	return p
}

// try has a nemesis at work in a cluster, and checks what came of it.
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
	c.sleep(warmUp + n.lossWindow) // so that there are writes that may not be lost

	before := make(map[*exec.Cmd]int) // a process that is started counts from 0
	for _, n := range c.startedNodes() {
		before[n.cmd] = n.statesSent()
	}
	c.faultStart = time.Now()
	n.fault(c)
	faultEnd := time.Now()
	if n.lossWindow > 0 {
		// Who was shown what is lost now would ask for it for 5 s, before going on without. Nobody waits for answers.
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
			r.restartIfExited() // it may have taken until now to find that it cannot recover
			return r.storedCarts() >= len(c.shoppers.Carts())
		})
	}
	t.Logf("%.0f requests/s; %v", float64(result.totals.Attempts)/elapsed.Seconds(), result.totals)
	checkGuarantees(t, n, result)
	return result
}

// judge checks what the documentation promises.
func checkGuarantees(t *testing.T, n nemesis, result row) {
	t.Helper()
	if v := result.verdict; !v.OK() {
		t.Errorf("audit failed: %d lost, %d resurfaced, %d doubled, %d session violations, %d wrong, %d unequal",
			v.Lost, v.Resurfaced, v.Doubled, v.Sessions, v.Wrong, v.Unequal)
	}
	for _, finding := range result.verdict.Findings {
		t.Log(finding)
	}
	if result.convergence > maxConvergence && !n.standby { // of so many carts it is the audit that takes the time
		t.Errorf("nodes converged %v after the fault ended, want at most %v; last difference: %s", result.convergence, maxConvergence, result.verdict.Last)
	}
	if len(result.availability.failures) > 0 {
		t.Logf("%d of %d attempts failed at nodes that were not excused: %v",
			result.availability.total-result.availability.succeeded, result.availability.total, result.availability.failures)
	}
	if n.minAvailability > 0 && !result.availability.atLeast(n.minAvailability) {
		t.Errorf("availability is %v, want at least %s %%", result.availability, percent(n.minAvailability))
	}
	// The one that is back gets a cart from each of the others at most, and as much is left for what these owe each other.
	if limit := 2 * (regionSize - 1) * carts; n.kills && result.statesSent > limit {
		t.Errorf("repair sent %d states, want at most %d for %d carts", result.statesSent, limit, carts)
	}
	if n.kills && (result.gap > maxTakeover || result.takeover > maxTakeover) {
		t.Errorf("longest gap between acknowledged writes is %v and longest takeover of a cart is %v, want at most %v", result.gap, result.takeover, maxTakeover)
	}
}

// build builds the program from its sources.
func build(ctx context.Context, sources, binary string) error {
	if out, err := exec.CommandContext(ctx, "go", "build", "-C", sources, "-buildvcs=false", "-o", binary, "./cmd/cartd").CombinedOutput(); err != nil {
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
