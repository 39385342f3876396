package chaos

import (
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

var chaosOutage = flag.Duration("chaos.outage", 0, "duration of each database outage in TestOutage; the test is skipped if 0")

const (
	// The time between two visits of one kind. An outage of three minutes has about 10,000 operations in its region.
	affectedInterval, healthyInterval = 200 * time.Millisecond, time.Second
	// Erased customers are rarer by this factor, because each takes up to a second to prepare.
	erasedRarity = 10

	outageGrace = 3 * time.Second // at the start of an outage, operations may fail
	// recovery is the load after the outage. On a busy machine, injecting the fault uses up a part of it.
	recovery = 6 * time.Second
	// standbyProbing is how long the nodes run before the outage, to learn that the standby is up to date.
	standbyProbing = 7 * time.Second
)

// commonKinds are the kinds of shoppers other than erased customers.
var commonKinds = []harness.ShopperKind{
	harness.NewGuest, harness.ReturningGuest, harness.NewCustomer, harness.ReturningCustomer, harness.FirstLogin,
}

// outage is a scenario of TestOutage. The database of the first region fails.
type outage struct {
	name    string
	regions int  // a single region has a standby, which is promoted at the end of the outage
	hangs   bool // the database is suspended instead of killed
	returns bool // the standby is promoted at once, and the old primary returns
}

var outages = []outage{
	{name: "regions-killed", regions: 3},
	{name: "regions-hung", regions: 3, hangs: true},
	{name: "standby-killed", regions: 1},
	{name: "standby-hung", regions: 1, hangs: true},
	{name: "old-primary", regions: 1, returns: true},
}

// TestOutage checks that every kind of shopper can add and log in while a region has no database.
func TestOutage(t *testing.T) {
	if *chaosOutage == 0 {
		t.Skip("-chaos.outage is not set; use make chaos-outage")
	}
	if *chaosOutage <= outageGrace {
		t.Fatalf("-chaos.outage must exceed the %v in which operations may fail", outageGrace)
	}
	p := newFixture(t)
	seed := testutil.Seed(t)
	for _, o := range outages {
		if p.ctx.Err() != nil {
			t.Fatal("interrupted")
		}
		t.Run(o.name, func(t *testing.T) {
			merchant := harness.NewMerchant(t)
			n := nemesis{name: o.name, regions: o.regions, roomyStandby: o.regions == 1, flags: merchant.Args()}
			c := newCluster(t, p, n, seed, *chaosOutage)
			r := outageRun{cluster: c, hangs: o.hangs, affected: c.regions[0], crowd: harness.NewCrowd(t, merchant, requestTimeout)}
			if o.returns {
				r.runOldPrimary(merchant)
				return
			}
			r.run()
		})
	}
}

// outageRun is one scenario in progress.
type outageRun struct {
	*cluster
	hangs    bool
	affected *region
	crowd    *harness.Crowd
}

func (r *outageRun) run() {
	streams := r.streams()
	r.storeCarts(streams)
	r.restartAll()
	r.settle()
	r.checkCold()

	waitForShoppers := r.crowd.Send(r.ctx, streams...)
	r.sleep(warmUp)
	r.breakDatabase()
	for quarter := range time.Duration(4) {
		r.sleep(time.Until(r.faultStart.Add(quarter * r.duration / 4)))
		r.checkCold()
	}
	r.sleepUntilFaultEnd()
	r.checkDatabaseDown()
	faultEnd := time.Now()
	r.restoreDatabase()
	waitForShoppers()
	r.checkOperations(r.crowd.TakeOperations(), faultEnd)

	r.awaitSaved()
	r.crowd.FinishLogins(r.ctx, r.affected.apis())
	r.crowd.CheckResponses()
	r.audit("after the outage")
	r.restartAll()
	r.audit("after the restart")
}

// streams returns the load of each region.
func (r *outageRun) streams() (streams []harness.Stream) {
	for _, region := range r.regions {
		common := harness.Stream{
			Region: region.name, Nodes: region.apis(), Kinds: commonKinds, Every: healthyInterval, For: warmUp + r.duration + recovery,
		}
		if region == r.affected {
			common.Every = affectedInterval
		}
		erased := common
		erased.Kinds = []harness.ShopperKind{harness.ErasedCustomer}
		erased.Every *= erasedRarity
		streams = append(streams, common, erased)
	}
	return streams
}

// storeCarts creates the carts of the returning shoppers, and waits until all regions have them.
func (r *outageRun) storeCarts(streams []harness.Stream) {
	began := time.Now()
	prepared := r.crowd.Prepare(r.ctx, streams...)
	r.t.Logf("prepared %d returning shoppers in %s", prepared, seconds(time.Since(began)))
	r.audit("before the outage")
	if r.t.Failed() {
		r.t.FailNow()
	}
	if held := r.affected.nodes[0].status().cartsInMemory(); held < prepared/2 {
		r.t.Fatalf("a node reports %d carts in memory after %d were used, so its status cannot prove that carts are cold", held, prepared)
	}
}

// restartAll replaces all processes once they have saved their changes. It kills them, so that they hand nothing over.
func (r *outageRun) restartAll() {
	r.awaitSaved()
	for _, n := range r.nodes {
		n.kill()
	}
	for _, n := range r.nodes {
		n.start()
	}
	r.awaitInSync()
}

// settle waits until only the warm-up separates the restarted nodes from their steady state. Until then, a region asks
// the others for carts even without an outage, which would hide that it does not ask because of one.
func (r *outageRun) settle() {
	if r.affected.standby != nil {
		r.sleep(standbyProbing - warmUp)
		return
	}
	r.sleep(harness.RegionsSettle - warmUp)
	r.await("every region has pulled the others' changes", func() bool {
		return !slices.ContainsFunc(r.nodes, func(n *node) bool { return n.status().isPulling() })
	})
}

func (r *outageRun) awaitSaved() {
	r.await("all nodes have saved their changes", func() bool {
		return !slices.ContainsFunc(r.nodes, func(n *node) bool { return !n.status().isSaved() })
	})
}

// checkCold checks that the affected region has no cart in memory that the visits so far do not explain. Before the
// first visit, its memory must be empty.
func (r *outageRun) checkCold() {
	r.t.Helper()
	for _, n := range r.affected.nodes {
		s := n.status()
		visits := r.crowd.Visits()
		// A login uses two carts, and an erased customer also has a marker and a tombstone.
		limit := visits * 3 / 2
		if s.cartsInMemory() > limit {
			r.t.Fatalf("%s has %d carts in memory and retains %d after %d visits: the stored carts are not cold",
				n.name, s.Carts.Resident, s.Carts.Retained.Carts, visits)
		}
	}
}

func (r *outageRun) breakDatabase() {
	if r.hangs {
		r.affected.server.Pause(r.t)
	} else {
		r.affected.server.Kill(r.t)
	}
	r.faultStart = time.Now()
}

func (r *outageRun) checkDatabaseDown() {
	for _, n := range r.affected.nodes {
		if n.status().Store.Reachable {
			r.t.Errorf("%s reports that its database is reachable at the end of the outage", n.name)
		}
	}
}

func (r *outageRun) restoreDatabase() {
	server := r.affected.server
	switch {
	case r.affected.standby != nil:
		server.Kill(r.t) // a primary that hangs must not come back
		r.affected.server = r.affected.standby.server
		r.affected.server.Promote(r.t)
	case r.hangs:
		server.Resume(r.t)
	default:
		server.Restart(r.t)
	}
}

// audit checks every cart in every region.
func (r *outageRun) audit(when string) {
	var audits sync.WaitGroup
	for _, region := range r.regions {
		audits.Go(func() { r.crowd.Audit(r.ctx, fmt.Sprint(region, ", ", when), region.apis(), waitTimeout) })
	}
	audits.Wait()
}

// checkOperations prints the success rates, and checks those from the end of the grace period to faultEnd.
func (r *outageRun) checkOperations(all []harness.Operation, faultEnd time.Time) {
	graceEnd := r.faultStart.Add(outageGrace)
	var affected, healthy, early, late operationTally
	byKind := make(map[harness.ShopperKind]operationTally)
	for _, o := range all {
		switch {
		case o.Began.Before(graceEnd):
			early = append(early, o)
		case o.Began.After(faultEnd):
			late = append(late, o)
		case o.Region == r.affected.name:
			affected = append(affected, o)
			byKind[o.Kind] = append(byKind[o.Kind], o)
		default:
			healthy = append(healthy, o)
		}
	}

	if len(late) == 0 {
		r.t.Error("the load ended before the outage did, because the fault took too long to inject")
	}

	grid := harness.Grid{{"adds and logins", "operations", "retried", "failed", "within one retry", "median of the cold add or login"}}
	report := func(kind harness.ShopperKind, interval time.Duration) {
		grid = append(grid, byKind[kind].cells(string(kind)))
		if want := int((r.duration - outageGrace) / interval); len(byKind[kind]) < want*4/5 {
			r.t.Errorf("%s: %d operations during the outage, want about %d visits", kind, len(byKind[kind]), want)
		}
	}
	for _, kind := range commonKinds {
		report(kind, affectedInterval)
	}
	report(harness.ErasedCustomer, affectedInterval*erasedRarity)
	require := func(name string, tally operationTally) {
		grid = append(grid, tally.cells(name))
		if rate := tally.successRate(); !rate.atLeast(threeNines) {
			r.t.Errorf("%s: %v succeeded within one retry, want at least %s %%; failures: %v", name, rate, percent(threeNines), rate.failures)
		}
	}
	require("the affected region", affected)
	if len(r.regions) > 1 {
		require("the healthy regions", healthy)
	}
	grid = append(grid, early.cells("until the grace period ends (no target)"), late.cells("during the recovery (no target)"))
	r.t.Logf("outage of %v:\n%v", r.duration, grid)
	if failures := late.successRate().failures; len(failures) > 0 {
		r.t.Logf("failures during the recovery: %v", failures)
	}
}

// operationTally is a group of operations that has a row in the report.
type operationTally []harness.Operation

func (all operationTally) successRate() successRate {
	s := successRate{total: len(all), failures: make(map[string]int)}
	for _, o := range all {
		if o.Failure == "" {
			s.succeeded++
		} else {
			s.failures[fmt.Sprintf("%s: %s", o.Kind, o.Failure)]++
		}
	}
	return s
}

func (all operationTally) cells(name string) []string {
	retried := 0
	var times []time.Duration
	for _, o := range all {
		if o.Retried {
			retried++
		}
		if o.Decisive {
			times = append(times, o.Took)
		}
	}
	slices.Sort(times)
	rate := all.successRate()
	median := fmt.Sprintf("%.0f ms", harness.Milliseconds(times, 50))
	return []string{name, fmt.Sprint(rate.total), fmt.Sprint(retried), fmt.Sprint(rate.total - rate.succeeded), rate.String(), median}
}
