package sim

import (
	"context"
	"slices"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/store"
)

// These scripted cases show why the checkers need their exceptions, and that the counters notice them.

// trackedCartAt creates a cart at a machine, and returns its session.
func (w *world) trackedCartAt(m *machine) *session {
	w.untracked, w.plan.loseAnswers = false, 0
	s := &session{world: w, name: "s", home: m}
	for s.subject == nil && !w.failed() {
		s.create()
	}
	return s
}

// A stale read hides a commit whose log entry the node has passed. Only that cart may converge late.
func TestStaleReadIsExcused(t *testing.T) {
	t.Setenv("LOG", string(logAll))
	sum := simulateScript(t, "1", func(w *world) {
		w.bootAll()
		r := w.regions[0]
		s := w.trackedCartAt(r.machines[0])
		w.evictAll(r)
		firstSaved := w.now
		s.try(&request{kind: toWrite, steps: []command{{add, "A", 1}}})
		w.evictAll(r)
		w.sleep(saveTimeout, nil)

		r.database.staleRate, r.database.staleBy = 1, w.now-firstSaved
		owner := r.owners(s.subject.id)[0]
		w.execute(owner.running, owner, &request{session: s.name, subject: s.subject}, &response{})
		r.database.staleRate = 0
		w.converge()
	})
	if sum["stale carts excused"] == 0 {
		t.Error("the exception for stale reads never applied")
	}
}

// With a full index, a node that joins a wiped region becomes active once the slots that it leads are compared. It must find the
// other carts too.
func TestRecoveryIsLeftToLeaders(t *testing.T) {
	t.Setenv("LOG", string(logNone))
	sum := simulateScript(t, "2", func(w *world) {
		w.bootAll()
		id := w.trackedCartAt(w.regions[1].machines[0]).subject.id
		w.awaitHealthy()
		wiped := w.regions[0]
		nodes := wiped.live()
		slices.SortFunc(nodes, func(a, b *node) int { return a.core.Rank(id) - b.core.Rank(id) })
		w.haltRegions(wiped)
		w.sleep(w.plan.farSuspicion, nil)
		w.wipe(wiped)

		w.repairDelayed = true
		w.boot(nodes[0].machine)
		w.sleep(joinTimeout+time.Second, nil) // the leader gives up waiting
		for _, n := range nodes[1:] {
			w.boot(n.machine)
		}
		w.until(joinTimeout, func() bool { return wiped.toRecover == nil })
		w.sleep(readableWithin, nil)
		w.repairDelayed = false
		w.converge()
	})
	if sum["recoveries left to leaders"] == 0 {
		t.Error("the exception for recoveries never applied")
	}
}

// A region that has not seen an erasure merges a guest cart into the erased cart. The customer then returns in another
// region with the same guest cart, which may stay until the next erasure.
func TestGuestCartFollowsReturnedCustomer(t *testing.T) {
	sum := simulateScript(t, "2", func(w *world) {
		w.addCustomers()
		w.bootAll()
		bob := w.customers[1]
		bob.add(bob.customerCart())
		bob.createGuestCart()
		guest := bob.guests[0]
		w.awaitHealthy()

		succeedIn := func(r *region, do func(context.Context, *cart.Service) error) {
			if !w.until(saveTimeout, func() bool { return w.runRequest(r.live()[0], do) == nil }) {
				w.fail("liveness", "a request to %s keeps failing", r.live()[0].name())
			}
		}
		erase := func(ctx context.Context, s *cart.Service) error {
			_, err := s.EraseCustomer(ctx, bob.name, store.Default)
			return err
		}
		logIn := func(ctx context.Context, s *cart.Service) error {
			_, err := s.Merge(ctx, cart.MergeRequest{Customer: bob.name, Guest: guest.id, Token: guest.access.Token})
			return err
		}
		informed, uninformed := w.regions[0], w.regions[1]
		w.severAll()
		succeedIn(informed, erase)
		succeedIn(uninformed, logIn)
		w.sleep(time.Second, nil)
		succeedIn(informed, logIn)
		bob.erased, guest.login, guest.merged = true, true, true
		w.sleep(saveTimeout, nil)
		if problem := bob.unerasedIn(informed.database); problem != "" {
			w.fail("resurfaced", "%s", problem)
		}

		// The other region erases the guest cart if the erasure arrives there before the second merge does.
		w.network.severed = [maxRegions][maxRegions]bool{}
		w.audit("the return")

		succeedIn(informed, erase)
		w.audit("the second erasure")
		for _, d := range w.databases() {
			if !d.last(guest.id).state.Erased {
				w.fail("resurfaced", "%s has the guest cart after the second erasure", d.name)
			}
		}
	})
	if sum["guest carts of returned customers"] == 0 {
		t.Error("the exception for returned customers never applied")
	}
}
