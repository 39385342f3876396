package sim

import (
	"context"
	"slices"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/internal/testutil"
)

// TestCustomers is like TestSimulation, but with logins, erasures, restores from backup, and time jumps of several
// months.
func TestCustomers(t *testing.T) {
	sum, complete := simulate(t, 30, (*world).addCustomers)
	for _, name := range []string{"merges", "late writes", "erasures", "evictions", "crashes", "restores", "expiries", "late writes at rest"} {
		if complete && sum[name] == 0 {
			t.Errorf("no run had %s", name)
		}
	}
}

// TestDroppedHistory is like TestCustomers, but the carts drop their removed lines and old replicas before a region is
// restored from a backup that still has them.
func TestDroppedHistory(t *testing.T) {
	testutil.SkipUnlessLong(t)
	sum, complete := simulate(t, 8, func(w *world) { w.addCustomers(); w.ages = true })
	if complete && (sum["pruned carts"] == 0 || sum["compacted carts"] == 0) {
		t.Error("no cart dropped a line, or none was compacted")
	}
}

func (w *world) addCustomers() {
	w.customers = []*customer{{world: w, name: "ann", products: map[string]*product{}}, {world: w, name: "bob", products: map[string]*product{}}}
}

// directCustomers is the script of a TestCustomers run.
func (w *world) directCustomers() {
	w.plan.clocks, w.plan.lag = false, 0
	for _, r := range w.regions {
		r.database.staleRate = 0
		w.bootRegion(r)
	}
	if w.plan.memory > 1<<20 && w.rand.IntN(2) == 0 { // erase only if there is enough memory for the erasure markers
		w.startFault(func(*world) { w.sleepBetween(0, w.plan.trouble); w.customers[1].erase() })
	}
	restored := w.anyRegion()
	backup := w.shopUnderFaults(restored)
	w.audit("all faults ended")
	if len(w.regions) == 1 || w.failed() {
		return
	}
	switch { // not random, so that the few seeds of a default run cover all cases
	case w.ages:
		w.age()
	case w.seed%4 == 0:
		w.expire()
	case w.seed%4 == 1:
		w.partitionForMonths()
	case w.seed%4 == 2:
		w.lateWriteAtRest()
	}
	w.count["restores"]++
	w.haltRegions(restored)
	restored.database.restore(backup)
	w.bootRegion(restored)
	w.audit("the restore")
}

// shopUnderFaults lets the customers shop while faults occur, and waits until all faults have ended. It returns a backup
// of a region from that time.
func (w *world) shopUnderFaults(backedUp *region) (last *backup) {
	w.shopping = true
	for _, c := range slices.Repeat(w.customers, 3) {
		w.startFault(func(*world) { c.shop() })
	}
	w.startFault(func(*world) { w.sleepBetween(0, w.plan.trouble); w.crash() })
	troubles := []func(*world){
		(*world).partition, (*world).partition, (*world).cutOff, (*world).cutOff, (*world).cutPair,
		(*world).flicker, (*world).reset, (*world).outage, (*world).hang, (*world).slow,
	}
	for end := w.now + w.plan.trouble; w.now < end; w.sleepBetween(0, w.plan.calm) {
		w.startFault(troubles[w.rand.IntN(len(troubles))])
		if last == nil || w.rand.IntN(3) == 0 {
			last = backedUp.database.backUp()
		}
	}
	w.shopping = false
	close(w.closing)
	close(w.healing)
	w.until(time.Hour, func() bool { return w.faults == 0 })
	return last
}

func (w *world) bootRegion(r *region) {
	for _, m := range r.machines[:r.nodes] {
		w.boot(m)
	}
}

// haltRegions waits long enough for all changes to be saved, and then stops every process of the given regions.
func (w *world) haltRegions(regions ...*region) {
	w.sleep(releaseTimeout, nil)
	for _, r := range regions {
		for _, n := range r.live() {
			n.exit()
		}
	}
	w.sleep(time.Second, nil)
}

// audit waits until every process returns the expected cart for each customer, and fails the run on a timeout. after
// names the preceding phase in the failure message.
func (w *world) audit(after string) {
	w.until(rejoinTimeout+placementTimeout, w.healthy)
	w.sleep(w.convergeTimeout(), nil)
	end := w.now + rescanTimeout
	for _, n := range w.live() {
		for _, c := range w.customers {
			for checker, problem := c.checkCart(n); problem != "" && !w.failed(); checker, problem = c.checkCart(n) {
				w.sleep(time.Second, nil)
				if w.now > end {
					w.fail(checker, "after %s, %s at %s: %s", after, c.name, n.name(), problem)
				}
			}
		}
	}
}

const day = 24 * time.Hour

// skip stops all processes, advances the time by d, and starts them again. It deletes the purge's timers, which would show
// that no process has watched the clock meanwhile, and so keep that time from counting.
func (w *world) skip(d time.Duration) {
	w.haltRegions(w.regions...)
	w.now += d
	for _, db := range w.databases() {
		db.notes.Timers = nil
	}
	for _, r := range w.regions {
		w.bootRegion(r)
	}
	w.sleep(rejoinTimeout, nil)
}

// purgeSoon advances each janitor's tick count to just before its first purge, and waits for that purge.
func (w *world) purgeSoon() {
	w.sleep(rejoinTimeout, nil)
	for _, n := range w.live() {
		n.ticks().Store(int64(purgeEvery/time.Second) - 2)
	}
	w.sleep(5*time.Second, nil)
}

// expire lets the customers' carts expire and checks that every database purges them. One customer then returns and
// shops again.
func (w *world) expire() {
	w.count["expiries"]++
	w.skip(rules.CustomerTimeToLive + rules.TimeToSweep + time.Hour)
	for _, c := range w.customers {
		c.guests = nil // the guest carts have been purged
		for _, p := range c.products {
			*p = product{in: c.customerCart(), removed: true}
		}
	}
	w.audit("the expiry")
	w.purgeSoon()
	w.skip(day + time.Hour)
	w.purgeSoon()
	ann := w.customers[0]
	for _, d := range w.databases() {
		if d.last(ann.customerCart().id).state != nil {
			w.fail("left-over", "%s still has a customer's cart that expired more than a week ago", d.name)
		}
	}
	w.skip(time.Hour)
	ann.add(ann.customerCart())
	w.audit("the customer's return")
}

// age lets the customers return after their removed lines have become due to be dropped, and again once their old
// replicas have. The second return is under faults, which race with the compaction.
func (w *world) age() {
	ann := w.customers[0]
	for range 50 { // a history that is long enough to be compacted
		ann.createGuestCart()
		ann.logIn(ann.guests[len(ann.guests)-1])
	}
	w.audit("many logins")
	w.returnAfter(65 * day)
	w.audit("a pause of several weeks")
	for _, c := range w.customers {
		p, add := c.newProduct(c.customerCart())
		p.unconfirmed = !w.until(saveTimeout, func() bool { return c.erased || w.runRequest(w.regions[0].live()[0], add) == nil })
	}
	w.audit("dropping removed lines")
	w.returnAfter(50 * day)
	w.closing, w.healing = make(chan struct{}), make(chan struct{})
	w.shopUnderFaults(w.regions[0])
	w.audit("compaction")
	for _, c := range w.customers {
		if state := w.databases()[0].last(c.customerCart().id).state; state != nil {
			w.count["pruned carts"] += int(min(state.Horizon, 1))
			w.count["compacted carts"] += int(min(state.VV.Cutoff(), 1))
		}
	}
}

// returnAfter skips a time that is long enough for all guest carts to be purged.
func (w *world) returnAfter(d time.Duration) {
	w.skip(d)
	for _, c := range w.customers {
		c.guests = nil
	}
}

// severAll cuts every region off from all others.
func (w *world) severAll() {
	for _, r := range w.regions {
		w.eachOtherRegion(r, func(other *region) { w.network.severed[r.number][other.number] = true })
	}
}

// lateWriteAtRest merges a guest cart in one region while another one writes to it. All processes stop before the
// partition heals, so the two changes meet in the databases, and no request loads the guest cart again.
func (w *world) lateWriteAtRest() {
	ann := w.customers[0]
	ann.createGuestCart()
	guest := ann.guests[len(ann.guests)-1]
	w.sleep(saveTimeout, nil)
	w.severAll()
	succeeds := func(r *region, do func(context.Context, *cart.Service) error) bool {
		return w.until(saveTimeout, func() bool { return w.runRequest(r.live()[0], do) == nil })
	}
	guest.login = true
	guest.merged = succeeds(w.regions[0], func(ctx context.Context, s *cart.Service) error {
		_, err := s.Merge(ctx, cart.MergeRequest{Customer: ann.name, Guest: guest.id, Token: guest.access.Token})
		return err
	})
	p, add := ann.newProduct(guest)
	p.unconfirmed = !succeeds(w.regions[1], add)
	if guest.merged && !p.unconfirmed {
		w.count["late writes at rest"]++
	}
	w.haltRegions(w.regions...)
	w.network.severed = [maxRegions][maxRegions]bool{}
	for _, r := range w.regions {
		w.bootRegion(r)
	}
	w.audit("a late write that no process has in memory")
}

// partitionForMonths partitions the regions and keeps the carts alive in one of them until they have expired in the
// others. It then heals the partition and audits the carts.
func (w *world) partitionForMonths() {
	w.severAll()
	w.skip(rules.CustomerTimeToLive - day)
	for _, c := range w.customers {
		c.guests = nil
		p, add := c.newProduct(c.customerCart())
		p.unconfirmed = !w.until(saveTimeout, func() bool { return c.erased || w.runRequest(w.regions[0].live()[0], add) == nil })
	}
	w.skip(day + rules.TimeToSweep + time.Hour)
	w.purgeSoon()
	w.network.severed = [maxRegions][maxRegions]bool{}
	w.audit("a partition of several months")
}
