package cart

import (
	"context"
	"testing"
	"testing/synctest"

	"cartd/cart/rules"
	"cartd/cart/store"
)

func TestCustomerStartsACartWithoutTheDatabase(t *testing.T) {
	forEachOutage(t, func(t *testing.T, outage condition) {
		_, eu, us, asia := startThreeRegions(t, 3)
		eu.db.set(outage)
		synctest.Sleep(outageNoticed)
		ann := wantAddAs(t, eu.first(), "ann", "A", "A=1")
		wantAddAs(t, eu.nodes[1].Service, "ann", "A", "A=2")
		bob := wantLogin(create(t, eu.first(), addN("B", 1)), "bob", "B=1")

		eu.db.set(databaseUp)
		synctest.Sleep(meshSaves)
		wantStored(t, ann, "A=2", eu, us, asia)
		wantStored(t, bob, "B=1", eu, us, asia)
	})
}

func TestCustomerErasedLongAgoGetsACartThatLasts(t *testing.T) {
	forEachOutage(t, func(t *testing.T, outage condition) {
		_, eu, us, asia := startThreeRegions(t, 2)
		erased := wantAddAs(t, eu.first(), "ann", "A", "A=1")
		wantErasure(t, eu.first(), "ann")
		wantErasure(t, eu.first(), "bob") // leaves only a marker
		synctest.Sleep(meshSaves)
		for _, r := range []*meshRegion{eu, us, asia} { // a node remembers the erasures that the log lists
			r.db.forgetErasures()
		}
		eu.replaceNodes(us, asia)
		eu.db.set(outage)
		synctest.Sleep(outageNoticed)

		ann, bob := wantAddAs(t, eu.first(), "ann", "B", "B=1"), wantAddAs(t, eu.first(), "bob", "B", "B=1")
		if ann == erased {
			t.Error("the customer got the id of the erased cart")
		}
		eu.db.set(databaseUp)
		synctest.Sleep(meshSaves)
		wantStored(t, ann, "B=1", eu, us, asia)
		wantStored(t, bob, "B=1", eu, us, asia)
		wantAddAs(t, us.first(), "ann", "B", "B=2")
		wantAddAs(t, us.first(), "bob", "B", "B=2")
	})
}

// Only the first case is a definite answer. In the others, us may lack an erasure that eu's database has.
func TestOnlyADefiniteAnswerLetsACustomerStart(t *testing.T) {
	for name, test := range map[string]struct {
		beforeStart func(us *meshRegion)
		fault       func(m *mesh, eu, us *meshRegion)
		definite    bool
	}{
		"healthy":       {definite: true},
		"silent":        {beforeStart: func(us *meshRegion) { us.silent = true }},
		"unreachable":   {fault: func(m *mesh, eu, us *meshRegion) { m.cut(eu, us) }},
		"dead database": {fault: func(_ *mesh, _, us *meshRegion) { us.db.set(databaseDead) }},
		"hung database": {fault: func(_ *mesh, _, us *meshRegion) { us.db.set(databaseHung) }},
		"emptied":       {fault: func(_ *mesh, _, us *meshRegion) { us.db.Lost.Store(true) }},
		"damaged": {fault: func(_ *mesh, _, us *meshRegion) {
			us.db.hookLoad(func(context.Context, rules.ID) error { return store.ErrDamaged })
		}},
		"timeout": {fault: func(_ *mesh, _, us *meshRegion) {
			us.db.hookLoad(func(ctx context.Context, _ rules.ID) error {
				<-ctx.Done()
				return ctx.Err()
			})
		}},
		"only a standby": {fault: func(_ *mesh, _, us *meshRegion) {
			us.db.forkStandby()
			us.db.set(databaseDead)
		}},
		"filling": {fault: func(m *mesh, eu, us *meshRegion) {
			us.destroy()
			m.connect(eu, m.region("us").start(1)) // it cannot pull from eu
			synctest.Sleep(meshSettles)
		}},
		"recovering": {fault: func(_ *mesh, _, us *meshRegion) {
			us.db.forkStandby()
			create(us.mesh.t, us.first())
			us.db.failCommits(store.ErrUnavailable) // so that the cart is not saved again
			us.db.promote()
			synctest.Sleep(outageNoticed)
		}},
	} {
		inBubble(t, name, func(t *testing.T) {
			m := newMesh(t)
			eu, us := m.region("eu"), m.region("us")
			if test.beforeStart != nil {
				test.beforeStart(us)
			}
			m.connect(eu.start(2), us.start(1))
			synctest.Sleep(meshSettles)
			eu.db.set(databaseDead)
			synctest.Sleep(outageNoticed)
			if test.fault != nil {
				test.fault(m, eu, us)
			}

			if test.definite {
				wantAddAs(t, eu.first(), "ann", "A", "A=1")
				return
			}
			wantNoCustomerCart(t, eu.first())
		})
	}
}

// wantNoCustomerCart checks that a new customer can neither add nor log in, and is told to retry.
func wantNoCustomerCart(t *testing.T, s *Service) {
	t.Helper()
	_, _, err := addAs(t, s, "ann", "A")
	wantReason(t, err, rules.Unavailable)
	guest := create(t, s, addN("A", 1))
	_, err = s.Merge(t.Context(), MergeRequest{Customer: "bob", Guest: guest.id, Token: &guest.token})
	wantReason(t, err, rules.Unavailable)
}

// Only one node has lost the database, so its peers read it instead.
func TestPeerGivesADefiniteAnswerUnlessItAwaitsRegions(t *testing.T) {
	for name, alone := range map[string]bool{"single region": true, "awaiting regions": false} {
		inBubble(t, name, func(t *testing.T) {
			eu := newMesh(t).region("eu")
			eu.alone = alone
			eu.start(3)
			synctest.Sleep(meshSettles)
			eu.nodes[0].store.cutOff.Store(true)
			synctest.Sleep(outageNoticed)
			if alone {
				wantAddAs(t, eu.first(), "ann", "A", "A=1")
				return
			}
			wantNoCustomerCart(t, eu.first())
		})
	}
}

func TestRebuiltRegionDeniesNoCartUntilItReachesAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, eu, us, asia := startThreeRegions(t, 1)
		old := coldCart(t, eu, us, asia)
		asia.destroy()
		asia = m.region("asia").start(2)
		synctest.Sleep(meshSettles)

		for _, n := range asia.nodes {
			old.at(n.Service).wantError(rules.Unavailable, addN("B", 1))
			_, err := n.Read(t.Context(), old.id, Access{Trusted: true}, nil)
			wantReason(t, err, rules.Unavailable)
		}
		fresh := create(t, asia.first(), addN("A", 1))
		fresh.at(asia.nodes[1].Service).do(addN("B", 1))

		m.connect(asia, eu)
		m.connect(asia, us)
		synctest.Sleep(meshSaves)
		old.at(asia.first()).want("A=1")
		wantStored(t, fresh.id, "A=1 B=1", eu, us, asia)
		inventedCart(t, asia.first()).wantError(rules.NotFound, addN("A", 1))
	})
}
