package chaos

import (
	"context"
	"flag"
	"fmt"
	"syscall"
	"testing"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

var chaosRefusals = flag.Int("chaos.refusals", 0, "how many writes full nodes must refuse in each scenario of TestLongOutage; the test is skipped if 0")

const (
	smallContainer = 256 * mib

	activeCarts   = 60 // of each length
	longCartLines = 500

	// affectedWriters is large, so that writes keep arriving even if each waits for a timeout.
	affectedWriters = 600
	healthyWriters  = 30
	// healthyAttempts allows for timeouts on a machine that runs six busy nodes.
	healthyAttempts = 3
)

// longOutage is a scenario of TestLongOutage. The database of the first region fails.
type longOutage struct {
	name     string
	regions  int
	hangs    bool // the database is suspended instead of killed
	restarts int  // how many full nodes are restarted together
}

var longOutages = []longOutage{
	{name: "full-killed", regions: 1},
	{name: "full-hung", regions: 1, hangs: true},
	{name: "full-regions", regions: 2},
	{name: "full-restart", regions: 1, restarts: 1},
	// A single node can leave its writes to its peers. If all stop, only their spill files have the writes.
	{name: "full-spill", regions: 1, restarts: regionSize},
}

// TestLongOutage checks that nodes in small containers keep every acknowledged write, if a database outage goes on long
// after unsaved carts have filled their memory.
func TestLongOutage(t *testing.T) {
	if *chaosRefusals == 0 {
		t.Skip("-chaos.refusals is not set; use make chaos-outage")
	}
	p := newFixture(t)
	seed := testutil.Seed(t)

	for _, o := range longOutages {
		if p.ctx.Err() != nil {
			t.Fatal("interrupted")
		}
		t.Run(o.name, func(t *testing.T) {
			flags := []string{
				"--log-requests", "none",
				"--flush-time", "3s", // nodes that stop together wait this long for the database
				"--max-lines", "10000", // carts from a spill file take less memory, so the long ones grow after a restart
			}
			n := nemesis{name: o.name, regions: o.regions, memoryLimit: smallContainer, flags: flags}
			c := newCluster(t, p, n, seed, 0)
			r := longOutageRun{
				outageRun: outageRun{cluster: c, hangs: o.hangs, affected: c.regions[0]},
				restarts:  o.restarts,
				filler:    harness.NewFiller(t),
			}
			r.run()
		})
	}
}

// longOutageRun is one scenario in progress.
type longOutageRun struct {
	outageRun
	restarts int
	filler   *harness.Filler
	writers  *harness.Writers // in the affected region
	healthy  *harness.Writers // in the other region, or nil
}

func (r *longOutageRun) run() {
	r.stage("prepare the carts", r.prepare)
	if len(r.regions) > 1 {
		r.healthy = r.filler.StartWriters(r.regions[1].apis(), healthyWriters, healthyAttempts)
	}

	r.breakDatabase()
	r.stage("fill the memory", r.fill)

	r.writers = r.filler.StartWriters(r.affected.apis(), affectedWriters, 1)
	r.stage("refuse writes", r.awaitRefusals)
	for _, n := range r.affected.nodes {
		n.checkFull(n.budget())
	}
	if r.healthy != nil {
		r.stage("import in the healthy region", r.importCarts)
	}
	if r.restarts > 0 {
		r.stage("restart", r.restart)
	}
	r.stage("refuse more writes", r.awaitRefusals)
	r.checkDatabaseDown()
	r.checkRefusals()

	r.restoreDatabase()
	r.stage("resume writes", r.resume)
	r.stage("save the carts", r.awaitAllSaved)
	r.stage("audit the nodes", r.auditCarts)

	r.restartAll()
	r.stage("audit the databases", r.auditCarts)
}

func (r *longOutageRun) prepare(ctx context.Context) error {
	if err := r.filler.Prepare(ctx, r.affected.apis(), activeCarts, longCartLines); err != nil {
		return err
	}
	return r.auditCarts(ctx)
}

func (r *longOutageRun) fill(ctx context.Context) error {
	err := r.filler.Fill(ctx, r.affected.apis())
	carts, lines := r.filler.Size()
	r.t.Logf("wrote %d carts with %d lines", carts, lines)
	return err
}

// awaitRefusals waits for half of the scenario's refusals. A count, unlike a duration, puts the same strain on the nodes'
// memory on a slow machine.
func (r *longOutageRun) awaitRefusals(ctx context.Context) error {
	refusals := func() int {
		outcomes := r.writers.Outcomes()
		return outcomes.Failed() - outcomes[harness.NoResponse]
	}

	want := refusals() + *chaosRefusals/2
	if !poll(ctx, func() bool { return refusals() >= want }) {
		return fmt.Errorf("got the outcomes %v, want %d refusals", r.writers.Outcomes(), want)
	}
	return nil
}

func (r *longOutageRun) checkRefusals() {
	outcomes := r.writers.Outcomes()
	r.t.Logf("writes to full nodes: %v", outcomes)
	for _, want := range []harness.Outcome{harness.MemoryFull, harness.OverCapacity} {
		if outcomes[want] == 0 {
			r.t.Errorf("no write was refused with %s", want)
		}
	}
}

// importCarts makes the healthy region send more changes than the full nodes can hold.
func (r *longOutageRun) importCarts(ctx context.Context) error {
	const count = 800 // about a quarter of the budget
	return r.filler.Import(ctx, r.regions[1].apis(), count)
}

// restart stops nodes cleanly and starts them again. They need not become ready before the database is back.
func (r *longOutageRun) restart(ctx context.Context) error {
	nodes := r.affected.nodes[:r.restarts]
	for _, n := range nodes {
		n.signal(syscall.SIGTERM)
	}
	for _, n := range nodes {
		n.awaitCleanExit()
	}

	for _, n := range nodes {
		n.start()
	}
	for _, n := range nodes {
		if !poll(ctx, n.isListening) {
			return fmt.Errorf("%s does not respond after its restart", n.name)
		}
		if r.restarts == regionSize {
			r.affected.checkLogged(n.log, "loaded unsaved writes from a spill file")
		}
	}
	return nil
}

// resume keeps up the load until every client is served again, and checks that the other region was served throughout.
func (r *longOutageRun) resume(ctx context.Context) error {
	if err := r.writers.Finish(ctx); err != nil {
		return err
	}
	if err := r.filler.WriteEverywhere(ctx, r.affected.apis()); err != nil {
		return err
	}
	if r.healthy == nil {
		return nil
	}

	err := r.healthy.Finish(ctx)
	outcomes := r.healthy.Outcomes()
	r.t.Logf("writes in the healthy region: %v", outcomes)
	if failed := outcomes.Failed(); failed > 0 {
		r.t.Errorf("%d writes in the healthy region failed %d times", failed, healthyAttempts)
	}
	return err
}

func (r *longOutageRun) auditCarts(ctx context.Context) error {
	for _, region := range r.regions {
		if err := r.filler.Audit(ctx, region.apis()); err != nil {
			return fmt.Errorf("%v: %w", region, err)
		}
	}
	return nil
}
