//go:build e2e

package returning

import (
	"fmt"
	"net/http"
	"path"
	"slices"

	"cartd/cart/rules"
	"cartd/test/internal/harness"
)

// The SKUs say when a line is added.
const (
	saved    = "SAVED"    // before the outage
	unsaved  = "UNSAVED"  // during the outage, so that only a spill file has it
	later    = "LATER"    // after the outage
	repriced = "REPRICED" // after the nodes have returned
)

// The days from the last write until the purge.
const (
	guestPurgedAfter    = 37
	customerPurgedAfter = 97
	orderPurgedAfter    = 365
)

// person is a guest or a customer. Its name is also in its email address, and is no part of another name.
type person struct {
	harness.HeldCart
	name string
}

func newGuest(n *harness.ClusterNode, name string) person {
	return person{n.Guest("EUR"), name}.fillCart(n)
}

func newCustomer(n *harness.ClusterNode, name string) person {
	return customer(n, name).fillCart(n)
}

// customer returns a customer without writing to the cart.
func customer(n *harness.ClusterNode, name string) person {
	return person{n.CartOf([]string{"Cart-Customer", name}, "EUR"), name}
}

func (p person) fillCart(n *harness.ClusterNode) person {
	p.add(n, saved)
	p.setEmail(n)
	return p
}

func (p person) add(n *harness.ClusterNode, sku string) { n.Operate(p.HeldCart, "add", sku, 1) }

func (p person) setEmail(n *harness.ClusterNode) {
	harness.Expect(n.T, http.StatusOK, n.Process, "PATCH", p.Path(), fmt.Sprintf(`{"email":"%s@shop.example"}`, p.name), p.As...)
}

// buy returns the id of the completed checkout.
func (p person) buy(n *harness.ClusterNode) string {
	id := path.Base(n.Offer(p.HeldCart))
	harness.Expect(n.T, http.StatusOK, n.Process, "POST", harness.CompletionPath(id), "{}")
	return id
}

func (p person) isCustomer() bool { return p.As[0] == "Cart-Customer" }

func (p person) erase(n *harness.ClusterNode) {
	target := p.Path()
	if p.isCustomer() {
		target = harness.CustomerPath(p.name)
	}
	harness.Expect(n.T, http.StatusNoContent, n.Process, "DELETE", target, "")
}

func (p person) mergeInto(n *harness.ClusterNode, into person) {
	body := fmt.Sprintf(`{"from_customer_id":%q}`, p.name)
	harness.Expect(n.T, http.StatusOK, n.Process, "POST", harness.CustomerPath(into.name)+"/merge", body)
}

// spilled are the people whose last writes before an outage's end are only in a spill file. All but the erased ones and the buyer
// remove their saved line after the outage.
type spilled struct {
	guest, buyer, erasedGuest person

	away       person // never comes back
	back       person // comes back just before the nodes do
	regular    person // keeps the cart alive
	erased     person
	erasedLate person // just before the nodes return, and so perhaps after the purge
}

func newSpilled(n *harness.ClusterNode, group string) spilled {
	return spilled{
		guest: newGuest(n, group+"-guest"), buyer: newGuest(n, group+"-buyer"), erasedGuest: newGuest(n, group+"-deleted"),
		away: newCustomer(n, group+"-away"), back: newCustomer(n, group+"-back"), regular: newCustomer(n, group+"-regular"),
		erased: newCustomer(n, group+"-erased"), erasedLate: newCustomer(n, group+"-late"),
	}
}

func (g spilled) all() []person {
	return []person{g.guest, g.buyer, g.erasedGuest, g.away, g.back, g.regular, g.erased, g.erasedLate}
}

func (g spilled) write(n *harness.ClusterNode) {
	for _, p := range g.all() {
		p.add(n, unsaved)
		p.setEmail(n)
	}
}

// story is the history of a shop whose nodes leave three data directories behind on the first day.
type story struct {
	*shop
	staying                    []string // the data directories of the nodes that stay
	failedOver, idle, stranded string   // and those of the nodes that leave

	lostOrder, lostErasedOrder string   // the ids of the sales that only failedOver has
	orders                     []string // the ids of the first day's other sales
	early                      []person // the carts in the fingerprint of idle
	whole                      spilled  // the spill file has their whole carts
	partial                    spilled  // it has only deltas that need a base
	reloaded                   spilled  // it has only the first deltas of a new replica, which need none
	mergedFrom                 person   // its merge is only in a queue
	erasedInto                 person   // so is the merge into it, and it is erased meanwhile
	toErase                    []person // after the outage
	erased                     []person
	oldLogin                   []string
}

func newStory(s *shop) *story {
	t := s.t
	return &story{
		shop: s, staying: []string{t.TempDir(), t.TempDir(), t.TempDir()},
		failedOver: t.TempDir(), idle: t.TempDir(), stranded: t.TempDir(), oldLogin: s.login(),
	}
}

// leaveAfterFailover stops a node whose last sales the databases then lose.
func (s *story) leaveAfterFailover() {
	s.stop(s.start(s.staying[0])) // creates the tables

	s.loseCommits(func() {
		n := s.start(s.failedOver)
		s.lostOrder = newGuest(n, "lost-guest").buy(n)
		buyer := newCustomer(n, "lost-customer")
		s.lostErasedOrder = buyer.buy(n)
		s.toErase = append(s.toErase, buyer)
		s.stop(n)
	})
}

// leaveIdle stops a healthy node. The purge will delete all carts of its fingerprint.
func (s *story) leaveIdle() {
	n := s.start(s.staying[0], s.idle)
	for i := range 4 {
		s.early = append(s.early, newGuest(n, fmt.Sprint("early-guest-", i)), newCustomer(n, fmt.Sprint("early-customer-", i)))
	}
	for _, p := range s.early {
		s.orders = append(s.orders, p.buy(n))
	}
	s.awaitSaved()
	s.stop(n)
}

// leaveStranded stops a node during an outage of both databases, after its only peer has crashed.
func (s *story) leaveStranded() {
	s.reloaded = newSpilled(s.Nodes[0], "reloaded")
	s.stop(s.Nodes...)
	peer := s.start(s.staying[0])
	for _, p := range s.reloaded.all() {
		harness.Expect(s.t, http.StatusOK, peer.Process, "GET", p.Path(), "", p.As...)
	}
	s.partial = newSpilled(peer, "partial")
	s.awaitSaved()

	n := s.start(s.stranded)
	s.whole = newSpilled(n, "whole")
	deleted, buyer := newGuest(n, "queued-deletion"), newCustomer(n, "retained-buyer")
	erasedFrom := newCustomer(n, "erased-from")
	s.erasedInto = newCustomer(n, "erased-into")
	s.mergedFrom = newCustomer(n, "merged-from")
	for _, p := range []person{deleted, buyer, erasedFrom, s.mergedFrom} {
		s.orders = append(s.orders, p.buy(n))
	}
	s.takeWebhooks()

	endLedgerOutage := s.cutOff(ledgerDatabase)
	deleted.erase(n)
	harness.Expect(s.t, http.StatusNotFound, n.Process, "DELETE", "/v1/carts/"+rules.NewID().String(), "")
	erasedFrom.mergeInto(n, s.erasedInto)
	s.mergedFrom.mergeInto(n, customer(n, "merged-into"))
	s.toErase = append(s.toErase, buyer, s.erasedInto)
	s.erased = append(s.erased, deleted, erasedFrom)
	s.awaitSaved()

	endCartsOutage := s.cutOff(cartsDatabase)
	s.whole.write(n)
	s.partial.write(peer)
	s.reloaded.write(peer)
	peer.Kill()
	s.stop(n)

	endCartsOutage()
	endLedgerOutage()
}

// goOn runs the cluster without the three nodes until the given day.
func (s *story) goOn(until int) {
	s.setPrice(20)
	s.rotateLoginKey()
	n := s.start(s.staying...)
	for _, g := range s.groups() {
		s.orders = append(s.orders, g.buyer.buy(n))
		for _, p := range []person{g.guest, g.away, g.back, g.regular} {
			n.Operate(p.HeldCart, "remove", saved, 0)
		}
		s.erase(n, g.erasedGuest, g.erased)
	}
	s.erase(n, s.toErase...)

	const visitEvery = 80 // days
	for s.today+visitEvery < until-2 {
		s.skipTo(s.today + visitEvery)
		s.trade(s.start(s.staying...))
	}
	if until > customerPurgedAfter {
		s.sweepOn(until - 2) // the purge of a customer's cart waits for a day after its sweep
	}
	s.purgeOn(until)

	for _, g := range s.groups() {
		g.back.add(s.Nodes[0], later)
		g.erasedLate.erase(s.Nodes[0])
	}
	s.awaitSaved()
}

func (s *story) groups() []spilled { return []spilled{s.whole, s.partial, s.reloaded} }

func (s *story) erase(n *harness.ClusterNode, people ...person) {
	for _, p := range people {
		p.erase(n)
	}
	s.erased = append(s.erased, people...)
}

// trade makes a sale, and lets the regular customers visit.
func (s *story) trade(n *harness.ClusterNode) {
	newCustomer(n, fmt.Sprintf("day-%d-buyer", s.today)).buy(n)
	for _, g := range s.groups() {
		n.Operate(g.regular.HeldCart, "set", later, 2)
		n.Operate(g.regular.HeldCart, "set", later, 1)
	}
	s.awaitSaved()
}

// skipTo stops the nodes once their work is done, and moves the clocks.
func (s *story) skipTo(today int) {
	s.takeWebhooks()
	harness.Await(s.t, "all sold carts are cleared", func() bool { return !s.has(ledgerDatabase, "SELECT FROM cartd_ledger_uncleared") })
	s.awaitSaved()
	s.stop(s.Nodes...)
	s.setDay(today)
}

// inactive returns the people who neither write nor are erased between the first day and the last.
func (s *story) inactive() []person {
	people := slices.Clone(s.early)
	for _, g := range s.groups() {
		people = append(people, g.guest, g.buyer, g.away, g.back, g.erasedLate)
	}
	return people
}

// startPurging starts the cluster on a later day, with a purge due.
func (s *story) startPurging(today int) {
	s.skipTo(today)
	s.setPurgeTimers(day)
	s.trade(s.start(s.staying...))
}

// sweepOn lets the nodes sweep the inactive customers' carts.
func (s *story) sweepOn(today int) {
	s.startPurging(today)
	for _, p := range s.inactive() {
		s.awaitNoRow(p, "SELECT FROM carts WHERE id = $1 AND expires_at IS NULL")
	}
}

// purgeOn lets the nodes purge the carts and orders that are due.
func (s *story) purgeOn(today int) {
	s.startPurging(today)
	for _, p := range s.inactive() {
		if s.isPurged(p) {
			s.awaitNoRow(p, "SELECT FROM carts WHERE id = $1")
		}
	}

	if today > orderPurgedAfter {
		harness.Await(s.t, "the orders are purged", func() bool { return !slices.ContainsFunc(s.orders, s.hasOrder) })
	}
}

// isPurged reports whether the cart of an inactive person is due for the purge.
func (s *story) isPurged(p person) bool {
	if p.isCustomer() {
		return s.today > customerPurgedAfter
	}
	return s.today > guestPurgedAfter
}

// awaitNoRow waits until a query for the id of p's cart finds nothing.
func (s *story) awaitNoRow(p person, query string) {
	id, err := rules.ParseID(p.ID)
	harness.NoError(s.t, err)

	harness.Eventually(s.t, func() error {
		if s.has(cartsDatabase, query, id[:]) {
			return fmt.Errorf("on day %d, %s finds the cart of %s", s.today, query, p.name)
		}
		return nil
	})
}

func (s *story) hasOrder(order string) bool {
	id, err := rules.ParseID(order)
	harness.NoError(s.t, err)
	return s.has(ledgerDatabase, "SELECT FROM cartd_ledger_checkouts WHERE id = $1 AND state = 'completed'", id[:])
}
