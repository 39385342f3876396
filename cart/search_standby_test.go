package cart

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// startSingleRegion returns a settled region that has no remote regions.
func startSingleRegion(t *testing.T, nodes int) *meshRegion {
	r := newMesh(t).region("eu")
	r.alone = true
	r.start(nodes)
	synctest.Sleep(meshSettles)
	return r
}

func TestStandbyIsJoinedWithRetainedWrites(t *testing.T) {
	forEachOutage(t, func(t *testing.T, outage condition) {
		eu := startSingleRegion(t, 4) // one of them does not own a given cart
		cold, changed := coldCart(t, eu), coldCart(t, eu)
		eu.db.forkStandby()
		changed.do(addN("B", 1))
		created := create(t, eu.first(), addN("C", 1))
		synctest.Sleep(meshSaves)
		eu.evictEverywhere(changed.id)
		eu.evictEverywhere(created.id)
		if reads := eu.db.standbyReads.Load(); reads > 0 {
			t.Errorf("the standby was read %d times while there was a primary", reads)
		}
		eu.db.set(outage)
		synctest.Sleep(outageNoticed)

		want := map[*client]string{cold: "A=1 D=1", changed: "A=1 B=1 D=1", created: "C=1 D=1"}
		for c, lines := range want {
			if got := linesOf(c.at(eu.nodes[1].Service).do(addN("D", 1)).State); got != lines {
				t.Errorf("got %q, want %q", got, lines)
			}
		}
		eu.db.promote()
		synctest.Sleep(meshSaves)
		for c, lines := range want {
			wantStored(t, c.id, lines, eu)
		}
	})
}

func TestErasureThatTheStandbyLacksHolds(t *testing.T) {
	for name, fault := range map[string]func(eu *meshRegion){
		"all nodes run":              func(*meshRegion) {},
		"the erasing node is killed": func(eu *meshRegion) { eu.nodes[0].kill() },
		"another node is killed":     func(eu *meshRegion) { eu.nodes[1].kill() },
		"the erasing node is replaced": func(eu *meshRegion) {
			eu.nodes[0].kill()
			eu.start(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachOutage(t, func(t *testing.T, outage condition) { testErasureThatTheStandbyLacks(t, outage, fault) })
		})
	}
}

func testErasureThatTheStandbyLacks(t *testing.T, outage condition, fault func(eu *meshRegion)) {
	eu := startSingleRegion(t, 4) // one of them does not own a given cart
	guest := coldCart(t, eu)
	erased := wantAddAs(t, eu.first(), "ann", "A", "A=1")
	synctest.Sleep(meshSaves)
	eu.db.forkStandby()
	if _, err := eu.first().Erase(t.Context(), &Request{Cart: guest.id, Access: guest.access()}); err != nil {
		t.Fatal(err)
	}
	wantErasure(t, eu.first(), "ann")
	synctest.Sleep(meshSaves)
	eu.evictEverywhere(guest.id)
	eu.evictEverywhere(erased)
	eu.db.set(outage)
	fault(eu)
	synctest.Sleep(2 * outageNoticed)

	newest := eu.nodes[len(eu.nodes)-1].Service
	ann := wantAddAs(t, newest, "ann", "B", "B=1")
	for _, n := range slices.Backward(eu.nodes) {
		guest.at(n.Service).wantError(rules.Unavailable, addN("B", 1)) // like any unknown cart
		if gone, err := n.Erased(t.Context(), guest.id); !gone || err != nil {
			t.Errorf("%s does not know of the erasure; error: %v", n.member.Name, err)
		}
	}

	eu.db.promote()
	synctest.Sleep(meshSaves)
	wantStored(t, ann, "B=1", eu)
	for _, id := range []rules.ID{guest.id, erased} {
		if state := eu.db.state(id); state == nil || !state.Erased {
			t.Errorf("the promoted standby has %s, want a tombstone", dumpOf(state))
		}
	}
}

func TestStandbyIsDefiniteOnlyForCustomers(t *testing.T) {
	forEachOutage(t, func(t *testing.T, outage condition) {
		eu := startSingleRegion(t, 3)
		eu.db.forkStandby()
		missing := coldCart(t, eu)
		eu.db.set(outage)
		synctest.Sleep(outageNoticed)

		missing.wantError(rules.Unavailable, addN("B", 1))
		_, err := eu.first().Read(t.Context(), missing.id, Access{Trusted: true}, nil)
		wantReason(t, err, rules.Unavailable)
		ann := wantAddAs(t, eu.first(), "ann", "A", "A=1")
		bob := wantLogin(create(t, eu.first(), addN("B", 1)), "bob", "B=1")

		eu.db.promote()
		synctest.Sleep(meshSaves)
		wantStored(t, ann, "A=1", eu)
		wantStored(t, bob, "B=1", eu)
	})
}

func TestFirstLoginWithASlowDatabase(t *testing.T) {
	for _, test := range []struct {
		latency  time.Duration
		standby  bool
		attempts int
	}{
		{500 * time.Millisecond, false, 1},
		{350 * time.Millisecond, true, 1},
		{500 * time.Millisecond, true, 1},
		{800 * time.Millisecond, true, 2},
		{1500 * time.Millisecond, true, 2},
	} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				eu := startSingleRegion(t, 3)
				if test.standby {
					eu.db.forkStandby()
				}
				eu.db.latency.Store(int64(test.latency))
				defer eu.db.latency.Store(0)
				synctest.Sleep(outageNoticed)
				guest := create(t, eu.first(), addN("A", 1))
				var err error
				for range test.attempts {
					ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second) // as in the API
					_, err = guest.s.Merge(ctx, MergeRequest{Customer: "ann", Guest: guest.id, Token: &guest.token})
					cancel()
					synctest.Sleep(time.Second)
				}
				if err != nil {
					t.Fatal(err)
				}
				wantAddAs(t, eu.first(), "ann", "B", "A=1 B=1")
			})
		})
	}
}

func TestErasureHoldsWhileTheDatabaseIsSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		eu := startSingleRegion(t, 4)
		erased := wantAddAs(t, eu.first(), "ann", "A", "A=1")
		synctest.Sleep(meshSaves)
		eu.db.forkStandby()
		wantErasure(t, eu.first(), "ann")
		synctest.Sleep(meshSaves)
		eu.evictEverywhere(erased)
		eu.db.latency.Store(int64(800 * time.Millisecond))
		last := eu.nodes[3].Service
		wantAddAs(t, last, "bob", "A", "A=1")
		ann := wantAddAs(t, last, "ann", "B", "B=1")
		eu.db.latency.Store(0)
		synctest.Sleep(2 * meshSaves)
		wantStored(t, ann, "B=1", eu)
		if eu.db.standbyReads.Load() == 0 {
			t.Error("the standby was not read")
		}
	})
}

func TestFailingStandbyIsNotDefinite(t *testing.T) {
	forEachOutage(t, func(t *testing.T, outage condition) {
		eu := startSingleRegion(t, 3)
		eu.db.forkStandby().set(outage)
		eu.db.set(databaseDead)
		synctest.Sleep(outageNoticed)
		wantNoCustomerCart(t, eu.first())
	})
}

func TestStandbyDoesNotCountTowardDurability(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		eu := startSingleRegion(t, 3)
		c, other := coldCart(t, eu), coldCart(t, eu)
		eu.db.forkStandby()
		eu.db.set(databaseDead)
		synctest.Sleep(outageNoticed)

		if r := c.request(addWith("", store.Default)); r.Reached.Database {
			t.Errorf("the write reached %v without a primary", r.Reached)
		}
		_, err := c.try(addWith("", store.Database))
		wantReason(t, err, rules.NotDurable)

		eu.nodes[2].kill()
		eu.nodes[1].kill()
		other.want("A=1")
		other.wantError(rules.NotDurable, addN("B", 1))
	})
}

func TestStandaloneNodeReadsNoStandby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newRegionDatabase()
		link := db.connect()
		s := New(Options{Store: link, Shared: link, DatabaseLag: meshLag})
		defer closeWithoutWaiting(t, s)
		x := newPeerCart(t, time.Now(), 1)
		db.put(x.id, x.states[1])
		db.forkStandby()
		db.set(databaseDead)
		synctest.Sleep(outageNoticed)

		_, err := s.Read(t.Context(), x.id, Access{Trusted: true}, nil)
		wantReason(t, err, rules.Unavailable)
		if reads := db.standbyReads.Load(); reads > 0 {
			t.Errorf("the standby was read %d times", reads)
		}
	})
}
