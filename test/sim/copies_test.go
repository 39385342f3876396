package sim

import (
	"context"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// These tests inject one fault into a healthy system, and require every shopper to be served from the copies that remain. The seed
// determines the topology, the timing and the details of the fault.

// outageGrace is how long requests may fail at the start of a database outage.
const outageGrace = 3 * time.Second

// standbyLag is the --database-lag of a scripted run, and the delay of its standbys.
const standbyLag = 30 * time.Second

// simulateScript runs script on healthy worlds with at least the given number of regions, or exactly one.
func simulateScript(t *testing.T, regions string, script func(*world)) counts {
	t.Setenv("REGIONS", regions)
	t.Setenv("FAULT", "")
	sum, _ := simulate(t, 20, func(w *world) {
		w.removeTrouble()
		w.script = func() { script(w) }
	})
	return sum
}

// removeTrouble takes all random faults and shortages out of the plan.
func (w *world) removeTrouble() {
	p := &w.plan
	p.shared, p.tolerate, p.memory, p.outbox, p.lag, p.clocks = true, 1, 1<<30, 0, 0, false
	w.network.rate = 0
	w.untracked = true
	for _, m := range w.machines {
		m.file = nil
		m.region.database.lostAckRate, m.region.database.staleRate = 0, 0
	}
}

func (w *world) addLaggingStandbys() {
	w.plan.lag = standbyLag
	for _, r := range w.regions {
		r.database.standby = standby{delay: standbyLag, listed: w.rand.IntN(2) == 0}
	}
}

// bootAll starts all regions, and waits until they are in sync.
func (w *world) bootAll() {
	for _, r := range w.regions {
		w.bootRegion(r)
	}
	w.awaitHealthy()
}

// awaitHealthy waits until all links are up, and every database has had time to get every change.
func (w *world) awaitHealthy() {
	if !w.until(rejoinTimeout+placementTimeout, w.healthy) {
		w.fail("convergence", "the nodes are not healthy %v after the last fault", rejoinTimeout+placementTimeout)
	}
	w.sleep(saveTimeout+w.multiRegionExtra(), nil)
}

// evictAll waits until the nodes of the given regions have saved and evicted all their carts.
func (w *world) evictAll(regions ...*region) {
	w.sleep(time.Second, nil) // without memory, a node would reject the changes that are still in flight
	for _, r := range regions {
		for _, n := range r.live() {
			*n.budget() = 0
			evicted := w.until(releaseTimeout, func() bool { return n.service.Stats().Resident == 0 })
			*n.budget() = w.plan.memory
			if !evicted {
				w.fail("left-over", "%s cannot evict its carts", n.name())
			}
		}
	}
}

// breakDatabase makes a database fail or hang.
func (w *world) breakDatabase(d *database) {
	d.hung = w.rand.IntN(2) == 0
	d.down, d.changed = !d.hung, w.now
	w.trace("%s is down: %v, hangs: %v", d.name, d.down, d.hung)
}

// auditVisitors checks that every database has every visitor's cart. The regions are cut off meanwhile, so that none can ask another.
func (w *world) auditVisitors() {
	w.awaitHealthy()
	w.evictAll(w.regions...)
	w.severAll()
	for _, r := range w.regions {
		w.sleep(w.plan.farSuspicion, nil)
		for _, v := range w.visitors {
			v.check(r)
		}
	}
}

// returningVisitors creates three visitors in r: a guest with a cart, a customer with a cart, and an erased customer.
func (w *world) returningVisitors(r *region, when string) []*visitor {
	all := []*visitor{w.newGuest("guest " + when), w.newCustomer("customer " + when), w.newCustomer("erased " + when)}
	for _, v := range all {
		v.add(r)
	}
	all[2].erase(r)
	return all
}

// shopWithoutDatabase has the returning visitors and all kinds of new ones add in r.
func (w *world) shopWithoutDatabase(r *region, returning []*visitor) {
	for _, v := range returning {
		v.add(r)
	}
	w.newCustomer("new customer").add(r)
	v := w.newGuest("first login")
	v.add(r)
	v.logIn(r)
	v.add(r)

	n := r.anyNode()
	err := w.runRequest(n, func(ctx context.Context, s *cart.Service) error {
		token := rules.NewToken()
		_, err := s.Read(ctx, rules.NewID(), cart.Access{Token: &token}, nil)
		return err
	})
	if isDenial(err) {
		w.fail("denied", "%s has ruled out a guest's cart without reading its database", n.name())
	}
}

// loseNode ends a random process of r, and leaves the others time to notice. Unlike crash, it does not let the standby catch up.
func (w *world) loseNode(r *region) (lost *machine) {
	n := r.anyNode()
	w.trace("%s dies", n.name())
	n.exit()
	w.sleep(w.plan.farSuspicion+staleLinkTime, nil)
	return n.machine
}

func TestPartialPartition(t *testing.T) {
	simulateScript(t, "3", func(w *world) {
		w.bootAll()
		known := w.newGuest("known in both")
		known.echoes = true // only a context shows that a cart is out of date
		known.add(w.anyRegion())
		w.sleep(time.Second, nil)

		from, to := w.severPair()
		w.sleepBetween(0, 2*w.plan.farSuspicion)
		guest, login := w.newGuest("guest"), w.newGuest("login")
		for _, v := range []*visitor{known, guest, login} {
			v.add(from)
			w.sleepBetween(300*time.Millisecond, time.Second)
			if v == login {
				v.logIn(to)
			}
			v.add(to)
		}
		w.network.severed = [maxRegions][maxRegions]bool{}
		w.auditVisitors()
	})
}

func TestOutageOfOneRegion(t *testing.T) {
	simulateScript(t, "2", func(w *world) {
		w.bootAll()
		affected := w.anyRegion()
		healthy := w.regions[(affected.number+1)%len(w.regions)]
		returning := w.returningVisitors(w.anyRegion(), "before")
		w.awaitHealthy()
		w.evictAll(w.regions...)

		d := affected.database
		w.breakDatabase(d)
		w.sleep(outageGrace, nil)
		var lost *machine
		if affected.nodes > 2 && w.rand.IntN(2) == 0 {
			lost = w.loseNode(affected)
		}
		w.shopWithoutDatabase(affected, returning)

		elsewhere := w.newCustomer("in a healthy region")
		began := w.now
		elsewhere.add(healthy)
		if took := w.now - began; took > retryAfter {
			w.fail("unavailable", "a first add takes %v in %s while %s has no database", took, healthy.name, affected.name)
		}
		elsewhere.erase(healthy)
		elsewhere.add(healthy)

		d.down, d.hung, d.changed = false, false, w.now
		if lost != nil {
			w.boot(lost)
		}
		w.auditVisitors()
	})
}

func TestOutageWithLaggingStandby(t *testing.T) {
	sum := simulateScript(t, "1", func(w *world) {
		w.addLaggingStandbys()
		w.bootAll()
		r := w.regions[0]
		copied := w.returningVisitors(r, "on the standby")
		changed, erasedCustomer, erasedGuest := w.newGuest("changed"), w.newCustomer("erased late"), w.newGuest("erased guest")
		for _, v := range []*visitor{changed, erasedCustomer, erasedGuest} {
			v.add(r)
		}
		w.evictAll(r)
		w.sleep(2*standbyLag, nil)

		// The standby lacks all of this.
		changed.add(r)
		changed.context = nil
		erasedCustomer.erase(r)
		erasedGuest.erase(r)
		retained := w.returningVisitors(r, "only retained")
		w.evictAll(r)

		w.breakDatabase(r.database)
		w.sleep(outageGrace, nil)
		if w.rand.IntN(2) == 0 {
			w.boot(w.loseNode(r))
			w.sleep(joinTimeout, nil)
		}
		for range r.nodes {
			erasedGuest.check(r)
		}
		w.shopWithoutDatabase(r, append(append(copied, retained...), changed, erasedCustomer))

		w.promote(r)
		w.sleep(2*standbyLag, nil) // until only the database has the carts
		w.auditVisitors()
	})
	if sum["standby reads"] == 0 {
		t.Error("no node read from a standby")
	}
}

// A region that has pulled changes cannot pull them again once their source is destroyed.
func TestFailoverAfterSourceIsDestroyed(t *testing.T) {
	simulateScript(t, "2", func(w *world) {
		w.addLaggingStandbys()
		w.bootAll()
		source := w.regions[0]
		w.severAll()
		w.sleep(w.plan.farSuspicion+staleLinkTime, nil)
		guest := w.newGuest("guest")
		guest.add(source)
		w.evictAll(source)

		w.network.severed = [maxRegions][maxRegions]bool{}
		hasCart := func(r *region) bool { return r.database.last(guest.id).state != nil }
		if !w.until(rejoinTimeout+placementTimeout, func() bool { return hasCart(w.regions[1]) }) {
			w.fail("convergence", "%s has not pulled the cart", w.regions[1].name)
		}
		w.eachOtherRegion(w.regions[1], func(r *region) {
			for _, n := range r.live() {
				n.exit()
			}
		})
		w.sleep(time.Second, nil)

		w.breakDatabase(w.regions[1].database)
		w.promote(w.regions[1])
		if !w.until(rescanTimeout, func() bool { return hasCart(w.regions[1]) }) {
			w.fail("came-back", "a pulled cart was not saved again after a failover")
		}
	})
}
