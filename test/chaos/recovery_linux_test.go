package chaos

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

var (
	chaosRecovery   = flag.Duration("chaos.recovery", 0, "duration of the crowd in TestRecovery, and the unit of its other triggers; the test is skipped if 0")
	chaosMillicores = flag.Int64("chaos.millicores", 100, "CPU limit of each node in TestRecovery")
)

const (
	// largeContainer allows 8,608 connections.
	largeContainer = 1024 * mib
	// scaledContainer gives a node of 100m the Helm chart's ratio of --memory to cores, so that the backlog of an outage weighs as much.
	scaledContainer = 384 * mib

	// steadyCarts is large, because the adds lengthen the carts, which lowers the capacity during the run.
	steadyCarts = 3000
	// longRunCarts is for the longest trigger. On a fast machine, fewer carts would halve the capacity before the recovery is judged.
	longRunCarts    = 9000
	steadyCartLines = 10

	// These are the steady load's shares of the capacity.
	usualLoad, lightLoad = 0.5, 0.25

	crowdConnections = 20 // for each millicore of a node
	crowdFactor      = 4  // the crowd's rate, in multiples of the capacity
	// surgeFactor is the rate of a crowd of the steady shoppers, who retry, in multiples of the capacity.
	// Nodes with a backlog work in larger batches, and may serve that rate. It then grows after each step, a few times at most.
	surgeFactor     = 1.5
	surgeGrowth     = 1.15
	surgeStep       = 5 * time.Second
	maxSurgeGrowths = 4
	// overloadedP90 is the writes' p90 from which the nodes count as overloaded.
	overloadedP90 = time.Second

	// A share of the writes is measured over a window, which is longer than the interval between two saves of a cart.
	window     = 10 * time.Second
	windowStep = 5 * time.Second

	// saveWarmUp lets the saves take their share of the nodes' time before the capacity is measured.
	saveWarmUp = 5 * time.Second
	// maxUnsavedAge is the age of the oldest unsaved write from which a node has a backlog.
	maxUnsavedAge = 10 * time.Second

	minServedInControl = 0.99
	minServedAgain     = 0.95
	maxRecovery        = time.Minute

	// maxLateness is how long the shoppers or a quota may wait for a processor before the run has no verdict.
	maxLateness = time.Second
)

// recoveryScenario is a scenario of TestRecovery.
type recoveryScenario struct {
	name        string
	container   int64 // the memory limit, from which the nodes choose their settings
	localStores bool
	flags       []string // of the nodes
	retries     harness.RetryRule
	carts       int     // 0 means steadyCarts
	share       float64 // of the capacity that the steady load takes; 0 means usualLoad
	// reportsOnly marks a load that the manual's guarantee excludes. A late recovery is then no failure, but a lost write is.
	reportsOnly bool
	// trigger disturbs the cluster, and returns as soon as the cause is gone.
	trigger func(*recoveryRun, context.Context) error
}

var (
	patientRetries = harness.RetryRule{Patience: 30 * time.Second}
	// shopDelay is what cartd init --shop writes, and the shortest delay with which a node refuses requests early.
	shopDelay = []string{"--max-queue-delay", "3s"}
)

var recoveryScenarios = []recoveryScenario{
	{name: "crowd-postgresql", container: largeContainer, trigger: (*recoveryRun).sendCrowd},
	{name: "crowd-sqlite", container: largeContainer, localStores: true, trigger: (*recoveryRun).sendCrowd},
	{name: "surge-patient", container: largeContainer, retries: patientRetries, reportsOnly: true, trigger: (*recoveryRun).surge},
	{name: "surge-patient-light", container: largeContainer, retries: patientRetries, share: lightLoad, trigger: (*recoveryRun).surge},
	{name: "surge-small", container: smallContainer, trigger: (*recoveryRun).surge},
	{name: "surge-small-3s", container: smallContainer, flags: shopDelay, trigger: (*recoveryRun).surge},
	{name: "surge-browsers", container: smallContainer, retries: harness.RetryRule{Browsers: true}, trigger: (*recoveryRun).surge},
	{name: "outage", container: scaledContainer, reportsOnly: true, trigger: (*recoveryRun).fillDuringOutage},
	{name: "outage-light", container: scaledContainer, share: lightLoad, trigger: (*recoveryRun).fillDuringOutage},
	{name: "starved", container: largeContainer, carts: longRunCarts, trigger: (*recoveryRun).starveOneNode},
	{name: "restart", container: largeContainer, trigger: (*recoveryRun).restartTogether},
}

// TestRecovery checks that nodes with default settings and little CPU time return to serving a steady load by themselves,
// although its clients never stop retrying.
func TestRecovery(t *testing.T) {
	if *chaosRecovery == 0 {
		t.Skip("-chaos.recovery is not set; use make chaos-recovery")
	}
	p := newFixture(t)
	seed := testutil.Seed(t)
	cartload := filepath.Join(p.dir, "cartload")
	harness.NoError(t, build(p.ctx, testutil.Path(), "cartload", cartload))

	for _, s := range recoveryScenarios {
		if p.ctx.Err() != nil {
			t.Fatal("interrupted")
		}
		t.Run(s.name, func(t *testing.T) {
			n := nemesis{name: s.name, memoryLimit: s.container, localStores: s.localStores, limitsCPU: true, flags: s.flags}
			r := recoveryRun{cluster: newCluster(t, p, n, seed, *chaosRecovery), cartload: cartload, filler: harness.NewFiller(t)}
			// Browsers give up no write, so with descriptions their carts would outgrow --memory, and the capacity would collapse.
			r.filler.DescribesLines = !s.retries.Browsers
			r.run(s)
		})
	}
}

// recoveryRun is one scenario in progress.
type recoveryRun struct {
	*cluster
	cartload string // path of the binary
	filler   *harness.Filler
	load     *harness.SteadyLoad
	capacity float64 // in requests per second
	rate     float64 // of the steady load
	control  harness.WriteSummary

	// These describe the timed stages.
	failures []string
	lateness time.Duration
}

func (r *recoveryRun) run(s recoveryScenario) {
	r.stage("prepare the carts", func(ctx context.Context) error { return r.prepare(ctx, s) })
	r.stage("measure the capacity", r.measureCapacity)

	r.rate = r.capacity * cmp.Or(s.share, usualLoad)
	r.load.SetRate(r.rate)
	r.timedStage("control", r.checkControl)
	hasPassedControl := len(r.failures) == 0

	r.stage("trigger", func(ctx context.Context) error { return s.trigger(r, ctx) })
	r.timedStage("recover", r.awaitServed)
	r.timedStage("save the backlog", r.awaitBacklogSaved)
	if s.reportsOnly && hasPassedControl {
		r.t.Logf("findings outside the guarantee: %q", r.failures)
		r.failures = nil
	}

	r.limitAll(unlimited)
	r.stage("stop the shoppers", r.load.Stop)
	r.stage("save the carts", r.awaitAllSaved)
	r.stage("audit the carts", func(ctx context.Context) error { return r.filler.Audit(ctx, r.apis()) })
	r.judge()
}

// timedStage is like stage, for a part whose result depends on the machine. A failure skips the remaining such parts,
// but not the audit.
func (r *recoveryRun) timedStage(name string, do func(context.Context) error) {
	r.t.Helper()
	if len(r.failures) > 0 {
		return
	}

	r.takeLateness() // other stages may lift the CPU limit, and starve the test themselves
	r.stage(name, func(ctx context.Context) error {
		if err := do(ctx); err != nil {
			r.failures = append(r.failures, fmt.Sprintf("%s: %v", name, err))
		}
		return nil
	})
	r.lateness = max(r.lateness, r.takeLateness())
}

// takeLateness returns the longest delay of a shopper or a quota since the previous call.
func (r *recoveryRun) takeLateness() time.Duration {
	longest := r.load.TakeLateness()
	for _, n := range r.nodes {
		longest = max(longest, time.Duration(n.quota.lateness.Swap(0)))
	}
	return longest
}

// judge reports the failures of the timed stages, unless the test's own process was too slow to play its part.
func (r *recoveryRun) judge() {
	if r.lateness > maxLateness {
		r.t.Skipf("no verdict: the clients were starved for %s; no acknowledged write was lost; other findings: %q", seconds(r.lateness), r.failures)
	}

	r.t.Logf("the clients were at most %s late", seconds(r.lateness))
	for _, failure := range r.failures {
		r.t.Error(failure)
	}
}

func (r *recoveryRun) apis() []string { return r.regions[0].apis() }

func (r *recoveryRun) prepare(ctx context.Context, s recoveryScenario) error {
	carts := cmp.Or(s.carts, steadyCarts)
	if err := r.filler.Prepare(ctx, r.apis(), carts/2, steadyCartLines); err != nil {
		return err
	}
	r.load = r.filler.NewSteadyLoad(r.apis(), r.network.addDialers(), s.retries)

	for _, node := range r.apis() {
		if err := r.filler.Audit(ctx, []string{node}); err != nil { // so that no later request waits for a load
			return err
		}
	}
	return r.awaitAllSaved(ctx)
}

func (r *recoveryRun) measureCapacity(ctx context.Context) error {
	r.limitAll(*chaosMillicores)
	r.load.Capacity(ctx, saveWarmUp)

	r.capacity = r.load.Capacity(ctx, window)
	r.t.Logf("nodes with %dm each serve %.0f requests a second", *chaosMillicores, r.capacity)
	if r.capacity < 1 {
		return fmt.Errorf("%dm are too little to serve any load", *chaosMillicores)
	}
	return nil
}

func (r *recoveryRun) checkControl(ctx context.Context) error {
	r.control = r.load.Writes(ctx, time.Now().Add(windowStep), window)
	r.t.Logf("the control's writes: %v, with a p90 of %s", r.control.Outcomes, seconds(r.control.P90))
	if r.control.Served() < minServedInControl {
		return fmt.Errorf("the nodes do not serve the steady load: %v", r.control.Outcomes)
	}
	return nil
}

// awaitServed waits for a window in which the writes are served again, and that begins within maxRecovery.
func (r *recoveryRun) awaitServed(ctx context.Context) error {
	ended := time.Now()
	var writes harness.WriteSummary
	for after := time.Duration(0); after <= maxRecovery; after += windowStep {
		writes = r.load.Writes(ctx, ended.Add(after), window)
		r.t.Logf("from %v after the trigger: %.1f%% of the writes served, p90 %s, which is %.1f times the control's; %v",
			after, 100*writes.Served(), seconds(writes.P90), float64(writes.P90)/float64(r.control.P90), writes.Outcomes)
		if writes.Served() >= minServedAgain {
			return nil
		}
	}
	return fmt.Errorf("%v after the trigger, only %.1f%% of the writes are served", maxRecovery, 100*writes.Served())
}

// awaitBacklogSaved waits until the nodes have saved all but their recent changes. Writes must be served meanwhile, and for one
// more window, so that a relapse does not go unnoticed.
func (r *recoveryRun) awaitBacklogSaved(ctx context.Context) error {
	began := time.Now()
	for _, n := range r.nodes {
		isCaughtUp := func() bool {
			s, err := n.tryStatus() // a busy node may respond late
			return err == nil && s.Store.Reachable && s.Carts.OldestUnsaved < maxUnsavedAge.Seconds()
		}
		for !isCaughtUp() {
			if ctx.Err() != nil {
				return fmt.Errorf("%s still has a backlog of unsaved carts", n.name)
			}
			r.sleep(time.Second) // a status takes some of the node's CPU time
		}
	}

	saved := time.Now()
	writes := r.load.Writes(ctx, began, saved.Sub(began)+window)
	r.t.Logf("since the recovery: %v, p90 %s, which is %.1f times the control's",
		writes.Outcomes, seconds(writes.P90), float64(writes.P90)/float64(r.control.P90))
	if writes.Served() < minServedAgain {
		return fmt.Errorf("only %.1f%% of the writes were served after the recovery", 100*writes.Served())
	}
	if last := r.load.Writes(ctx, saved, window); last.Served() < minServedAgain {
		return fmt.Errorf("only %.1f%% of the writes were served after the backlog was saved", 100*last.Served())
	}
	return nil
}

// sendCrowd runs cartload, which does not slow down with the nodes.
func (r *recoveryRun) sendCrowd(ctx context.Context) error {
	args := []string{
		"run", "--duration", r.duration.String(), "--carts", "300",
		"--rate", fmt.Sprintf("%.0f", crowdFactor*r.capacity), "--connections", fmt.Sprint(*chaosMillicores * crowdConnections),
	}
	crowd := exec.CommandContext(ctx, r.cartload, append(args, r.apis()...)...)
	crowd.Env = environment()

	began := time.Now()
	if out, err := crowd.CombinedOutput(); err != nil {
		return fmt.Errorf("cartload: %w\n%s", err, out)
	}
	r.checkOverloaded(ctx, began)
	return nil
}

// surge raises the rate of the steady shoppers. Unlike cartload, they keep retrying after the crowd has gone.
func (r *recoveryRun) surge(ctx context.Context) error {
	rate := surgeFactor * r.capacity
	var began time.Time // of the final rate
	for range 1 + maxSurgeGrowths {
		began = time.Now()
		r.load.SetRate(rate)
		r.t.Logf("the surge sends %.0f requests a second", rate)

		r.sleep(surgeStep)
		if r.writesSince(ctx, began).P90 >= overloadedP90 {
			break
		}
		rate *= surgeGrowth
	}

	r.sleep(time.Until(began.Add(r.duration * 2 / 3)))
	r.load.SetRate(r.rate)

	r.checkOverloaded(ctx, began)
	return nil
}

// checkOverloaded checks that a crowd has delayed the writes by more than a stall of the test's own process can explain.
func (r *recoveryRun) checkOverloaded(ctx context.Context, since time.Time) {
	writes := r.writesSince(ctx, since)
	lateness := r.takeLateness()

	if writes.P90-lateness < overloadedP90 {
		r.failures = append(r.failures, fmt.Sprintf("the crowd did not overload the nodes: the p90 was %s", seconds(writes.P90)))
		r.lateness = max(r.lateness, lateness)
	}
}

// fillDuringOutage lifts the CPU limit while it fills the memory, which would otherwise take minutes.
func (r *recoveryRun) fillDuringOutage(ctx context.Context) error {
	database := r.regions[0].server
	database.Kill(r.t)
	defer database.Restart(r.t)

	r.limitAll(unlimited)
	if err := r.filler.FillWithReadCarts(ctx, r.apis()); err != nil {
		return err
	}
	for _, n := range r.nodes {
		n.checkFull(n.budget())
	}

	r.limitAll(*chaosMillicores)
	began := time.Now()
	r.sleep(r.duration)
	r.writesSince(ctx, began)
	return nil
}

func (r *recoveryRun) starveOneNode(ctx context.Context) error {
	victim := r.victim()
	defer victim.quota.millicores.Store(*chaosMillicores)

	began := time.Now()
	victim.quota.millicores.Store(*chaosMillicores / 10)
	r.sleep(2 * r.duration)
	victim.quota.millicores.Store(frozen)
	r.sleep(2 * r.duration)
	r.writesSince(ctx, began)
	return nil
}

// restartTogether stops the nodes cleanly, because a crash of all of them may lose their last writes.
func (r *recoveryRun) restartTogether(context.Context) error {
	for _, n := range r.nodes {
		n.signal(syscall.SIGTERM)
	}
	for _, n := range r.nodes {
		n.awaitCleanExit()
	}
	for _, n := range r.nodes {
		n.start()
	}
	return nil
}

// writesSince logs and returns the effect of a trigger. It does not wait for the writes in progress, because the recovery is
// timed from the trigger's end.
func (r *recoveryRun) writesSince(ctx context.Context, began time.Time) harness.WriteSummary {
	now, cancel := context.WithCancel(ctx)
	cancel()

	writes := r.load.Writes(now, began, time.Since(began))
	r.t.Logf("writes during the trigger: %v, with a p90 of %s", writes.Outcomes, seconds(writes.P90))
	return writes
}
