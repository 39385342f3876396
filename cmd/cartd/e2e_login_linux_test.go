package main

import (
	"bytes"
	"crypto/rand"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"cartd/gossip"
	"cartd/internal/cartload/driver"
	"cartd/internal/testutil/pgtest"
)

var loginKills = flag.Int("logins.kills", 2, "at how many moments the node is killed that merges carts")

// continents is a shop in two regions that can be cut off from each other. Two nodes of each own a cart, and eu has three.
type continents struct {
	*merchant
	eu, us *site
	ledger string // its URL
}

// newContinents starts the regions on their databases; the nodes of one that has none have a file each.
func newContinents(t *testing.T, euDatabase, usDatabase string, args ...string) *continents {
	t.Helper()
	w := &continents{merchant: newMerchant(t), ledger: pgtest.New(t)}
	key := gossip.GenerateKey().Text()
	args = append(args, "--replicas", "2", "--drain-time", "0s", "--ledger-url", w.ledger)
	w.eu = newSite(t, key, 3, w.args(append(args, "--region", "eu")...)...)
	w.us = newSite(t, key, 2, w.args(append(args, "--region", "us", "--join-wan", w.eu.machines[1].outside+wanPort)...)...)
	w.eu.url, w.us.url = euDatabase, usDatabase
	w.start()
	t.Cleanup(func() {
		for i, m := range w.machines() {
			if t.Failed() {
				t.Logf("node %d:\n%s", i, m.output())
			}
		}
	})
	return w
}

func (w *continents) machines() []*machine { return slices.Concat(w.eu.machines, w.us.machines) }

func (w *continents) start() {
	w.t.Helper()
	for _, m := range w.machines() {
		m.start()
	}
	w.eu.awaitLinked()
	w.us.awaitLinked()
	awaitRegions(w.t, []*cluster{w.eu.cluster, w.us.cluster})
}

func (w *continents) cut() { between((*route).cut, w.eu, w.us) }

func (w *continents) heal() { between((*route).mend, w.eu, w.us) }

// all returns when a check holds at each node.
func (w *continents) all(check func(*process) error) {
	w.t.Helper()
	for _, m := range w.machines() {
		eventually(w.t, func() error { return check(m.process) })
	}
}

// show returns when all nodes show a cart alike, with these quantities.
func (w *continents) show(c heldCart, want bySKU) {
	w.t.Helper()
	w.all(func(p *process) error {
		a, first := p.must("GET", c.path(), "", c.as...), w.eu.node(0).must("GET", c.path(), "", c.as...)
		if !same(a, first) || !maps.Equal(a.quantities(), want) {
			return fmt.Errorf("not %v at both:\n%s: %s\nthe first node: %s", want, p.api, a.body, first.body)
		}
		return nil
	})
}

// refuse returns when all nodes answer for a cart with a problem.
func (w *continents) refuse(c heldCart, problem string) {
	w.t.Helper()
	w.all(func(p *process) error {
		if a := p.must("GET", c.path(), "", c.as...); a.problem.Type != "/problems/"+problem {
			return fmt.Errorf("%s: %s, not %s", p.api, a.body, problem)
		}
		return nil
	})
}

// traveller is a customer who shops in both regions.
type traveller struct {
	own              heldCart
	both, inEU, inUS heldCart // her carts as a guest, by the regions that know them
}

// travellerHas is what she has in the end. Of the tees, three are her own, and each guest's cart has set some.
var travellerHas = bySKU{"TEE": 3 + 5 + 10 + 20, "MUG": 2, "BAG": 1}

// travel has customers shop before and after the regions are cut off.
func (w *continents) travel(customers int) []traveller {
	w.t.Helper()
	eu, us := w.eu.node(1), w.us.node(0)
	all := make([]traveller, customers)
	for i := range all {
		v := &all[i]
		v.own, v.both = us.cartOf(w.login(rand.Text(), time.Hour), "EUR"), eu.guest("EUR")
		us.operate(v.own, "set", "TEE", 2)
		us.operate(v.own, "add", "CAP", 1)
		eu.operate(v.both, "set", "TEE", 5)
		eu.operate(v.both, "add", "PEN", 1)
	}
	for _, v := range all {
		w.show(v.own, bySKU{"TEE": 2, "CAP": 1})
		w.show(v.both, bySKU{"TEE": 5, "PEN": 1})
	}
	w.cut()
	for i := range all {
		v := &all[i]
		v.inEU, v.inUS = eu.guest("EUR"), us.guest("EUR")
		eu.operate(v.inEU, "set", "TEE", 10)
		us.operate(v.inUS, "set", "TEE", 20)
		eu.operate(v.own, "remove", "CAP", 0)
		us.operate(v.own, "add", "TEE", 1)
		us.operate(v.both, "remove", "PEN", 0)
		for _, n := range []*clusterNode{eu, us} {
			n.operate(v.both, "add", "MUG", 1)
			n.operate(v.both, "add", "BAG", 1, "Idempotency-Key", "retried-abroad")
		}
	}
	return all
}

// mergeAtOnce merges a traveller's carts at the first node of each region, while something else happens. It returns how far
// each had come. She repeats a merge only if she has no answer and still finds her guest's cart.
func (w *continents) mergeAtOnce(v traveller, meanwhile func()) (outcomes []string) {
	w.t.Helper()
	merges := []struct {
		in    *site
		guest heldCart
	}{{w.eu, v.both}, {w.us, v.both}, {w.eu, v.inEU}, {w.us, v.inUS}}
	answers := make([]answer, len(merges))
	var merging sync.WaitGroup
	for i, m := range merges {
		merging.Go(func() { answers[i], _ = m.in.node(0).call("POST", mergePath, m.guest.merging(), v.own.as...) }) // the node may die
	}
	meanwhile()
	merging.Wait()
	for i, m := range merges {
		outcome := "answered"
		switch a, other := answers[i], m.in.node(1); {
		case a.status == http.StatusOK:
		case a.status != 0 && a.status != http.StatusServiceUnavailable:
			w.t.Fatalf("a merge: %s", a.body)
		case other.must("GET", m.guest.path(), "", m.guest.as...).status == http.StatusGone:
			outcome = "done without an answer"
		case bytes.Contains(other.merge(m.guest, v.own).body, []byte(`"came"`)):
			outcome = "not begun"
		default:
			outcome = "half done"
		}
		outcomes = append(outcomes, outcome)
	}
	return outcomes
}

// reunite heals the cut. Then each traveller has one cart.
func (w *continents) reunite(travellers []traveller) {
	w.t.Helper()
	w.heal()
	began := time.Now()
	for _, v := range travellers {
		w.show(v.own, travellerHas)
	}
	w.t.Logf("all nodes show the right lines %v after the heal", time.Since(began).Round(time.Millisecond))
	for _, v := range travellers {
		for _, guest := range []heldCart{v.both, v.inEU, v.inUS} {
			w.refuse(guest, "cart-merged")
		}
	}
}

// TestLogins has all its scenes in one pair of regions, which take longer to start than a scene does.
func TestLogins(t *testing.T) {
	build(t)
	t.Parallel()
	w := newContinents(t, pgtest.Start(t).URL, pgtest.Start(t).URL)

	t.Log("each node merges, whichever of the carts it owns")
	w.mergeAnywhere()

	t.Log("both regions merge at once")
	travellers := w.travel(1)
	began := time.Now()
	w.mergeAtOnce(travellers[0], func() {})
	moment := time.Since(began)
	w.reunite(travellers)

	t.Log("the merging node is killed")
	travellers = w.travel(*loginKills)
	for _, v := range travellers {
		victim := w.eu.machines[0]
		outcomes := w.mergeAtOnce(v, func() {
			driver.Sleep(moment) // any moment has to do
			victim.kill()
		})
		t.Logf("killed after %v: %q", moment, outcomes)
		if slices.Contains(outcomes, "not begun") { // the moments close in on the middle of a merge
			moment = moment * 3 / 2
		} else {
			moment = moment * 3 / 4
		}
		victim.start()
		w.eu.awaitLinked()
	}
	w.reunite(travellers)

	t.Log("late writes arrive")
	w.writeLate(w.heal)

	t.Log("late writes arrive after a crash of all nodes")
	w.writeLate(func() {
		w.eu.killAll()
		w.us.killAll()
		w.heal()
		w.start()
	})
}

// mergeAnywhere makes guests' carts at each node, which owns them, and merges them at each. One node does not own her cart.
func (w *continents) mergeAnywhere() {
	w.t.Helper()
	own := w.eu.node(0).cartOf(w.login(rand.Text(), time.Hour), "EUR")
	want := make(bySKU)
	for _, maker := range w.eu.nodes {
		for _, merger := range w.eu.nodes {
			guest, key := maker.guest("EUR"), rand.Text()
			merger.operate(guest, "add", key, 2, "Idempotency-Key", key)
			want[key] = 2
			merged := merger.merge(guest, own)
			retried := maker.operate(own, "add", key, 2, "Idempotency-Key", key, "Cart-Context", merged.header.Get("Cart-Context"))
			if merged.quantities()[key] != 2 || retried.quantities()[key] != 2 {
				w.t.Errorf("not two of %s after the merge, and after the guest's add was repeated:\n%s\n%s", key, merged.body, retried.body)
			}
		}
	}
	w.show(own, want)
}

// writeLate changes guests' carts in one region that the other has merged. That reaches the customer, although nobody asks
// for those carts again.
func (w *continents) writeLate(heal func()) {
	w.t.Helper()
	saved := []string{"Cart-Durability", "database"} // nothing else outlives all nodes
	us := w.us.node(0)
	own := us.cartOf(w.login(rand.Text(), time.Hour), "EUR")
	var guests []heldCart
	for _, n := range w.eu.nodes {
		guest := n.guest("EUR")
		n.operate(guest, "add", "PEN", 1)
		guests = append(guests, guest)
	}
	for _, guest := range guests {
		w.show(guest, bySKU{"PEN": 1})
	}
	w.cut()
	for _, guest := range guests {
		w.eu.node(0).merge(guest, own, saved...)
		us.operate(guest, "remove", "PEN", 0, saved...)
		us.operate(guest, "add", "MUG", 1, saved...)
	}
	heal()
	began := time.Now()
	w.show(own, bySKU{"MUG": len(guests)})
	w.t.Logf("all nodes show them %v after the heal", time.Since(began).Round(time.Millisecond))
}
