package cart

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
)

// guestMisses is how many searches for guests' carts may miss at a node in a second, for each kind of caller.
const guestMisses = 250

// readInvented reads n invented carts at once, and returns how many were reported as not found. The others must be unavailable.
func readInvented(t *testing.T, s *Service, a Access, n int) (notFound int) {
	var readers sync.WaitGroup
	var denied atomic.Int64
	for range n {
		readers.Go(func() {
			switch _, err := s.Read(t.Context(), rules.NewID(), a, nil); {
			case errors.Is(err, rules.ErrNotFound):
				denied.Add(1)
			case !errors.Is(err, &rules.Error{Reason: rules.Unavailable}):
				t.Errorf("got %v, want not found or unavailable", err)
			}
		})
	}
	readers.Wait()
	return int(denied.Load())
}

// flood calls request often enough to use up a budget of s, and then faster than that is replaced.
func flood(t *testing.T, s *Service, request func()) (stop func()) {
	t.Helper()
	var requests sync.WaitGroup
	var over atomic.Bool
	refused := s.Stats().Searches.Refused
	requests.Go(func() {
		for n := 2 * guestMisses; !over.Load(); n = 2 {
			for range n {
				requests.Go(request)
			}
			time.Sleep(time.Millisecond)
		}
	})
	synctest.Sleep(20 * time.Millisecond)
	if s.Stats().Searches.Refused == refused {
		t.Error("the budget is not used up")
	}
	return func() {
		over.Store(true)
		requests.Wait()
	}
}

func TestInventedIDsDoNotOverloadOtherRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, eu, us, asia := startThreeRegions(t, 2)
		eu.db.set(databaseDead)
		synctest.Sleep(outageNoticed)
		const batches, batch, pause = 20, 100, 100 * time.Millisecond
		var readers sync.WaitGroup
		for range batches {
			readers.Go(func() { readInvented(t, eu.first(), Access{Token: &rules.Token{1}}, batch) })
			synctest.Sleep(pause)
		}
		readers.Wait()

		const limit = 4 * guestMisses // the initial budget, and up to three seconds
		for _, r := range []*meshRegion{us, asia} {
			if loads := r.db.allLoads(); loads < guestMisses || loads > limit {
				t.Errorf("%s has read %d carts, want %d to %d", r.name, loads, guestMisses, limit)
			}
		}
		searches := eu.first().Stats().Searches
		if searches.Found != 0 || searches.Missed != int64(us.db.allLoads()) || searches.Refused < batches*batch-limit {
			t.Errorf("got %+v after %d reads in us", searches, us.db.allLoads())
		}
	})
}

func TestInventedIDsLeaveTheBudgetsOfOtherShoppers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, eu, us, _ := startThreeRegions(t, 2)
		s := eu.first()
		x := newPeerCart(t, time.Now(), 1)
		us.db.put(x.id, x.states[1])
		c := x.client(t, s)
		eu.db.set(databaseDead)
		synctest.Sleep(outageNoticed)

		for _, a := range []Access{{Token: &rules.Token{1}}, {Trusted: true}} {
			defer flood(t, s, func() { readInvented(t, s, a, 1) })()
		}

		const oneSearch = meshRoundTrip + 20*time.Millisecond
		wantWithin(t, oneSearch, "a read with a context", func() {
			if _, err := s.Read(t.Context(), c.id, c.access(), c.contextOf(x.states[1])); err != nil {
				t.Error(err)
			}
		})
		wantAddAs(t, s, "ann", "A", "A=1")
	})
}

func TestSearchesThatFindTheirCartAreNotLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, eu, us, _ := startThreeRegions(t, 2)
		eu.db.set(databaseDead)
		synctest.Sleep(outageNoticed)
		const rounds, batch = 3, guestMisses * 4 / 5
		for range rounds {
			var readers sync.WaitGroup
			for range batch {
				c := coldCart(t, eu, us)
				readers.Go(func() {
					if _, err := c.s.Read(t.Context(), c.id, c.access(), nil); err != nil {
						t.Error(err)
					}
				})
			}
			readers.Wait()
		}
		if got, want := eu.first().Stats().Searches, (Searches{Found: rounds * batch}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestRefusedSearchDeniesNoCartWhileARegionIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		eu, us, asia := startPartialPartition(t)
		s, trusted := asia.first(), Access{Trusted: true}
		if notFound := readInvented(t, s, trusted, 2*guestMisses); notFound != guestMisses {
			t.Errorf("%d carts were not found, want only the %d that were searched for", notFound, guestMisses)
		}
		before := s.Stats().Searches.Missed
		notFound := readInvented(t, s, Access{Token: &rules.Token{1}}, 2*guestMisses)
		if searched := s.Stats().Searches.Missed - before; int64(notFound) > searched || searched >= 2*guestMisses {
			t.Errorf("with tokens, %d carts were not found after %d searches", notFound, searched)
		}

		synctest.Sleep(time.Second)
		if _, err := s.Read(t.Context(), coldCart(t, eu, us).id, trusted, nil); err != nil {
			t.Errorf("after the budget was replaced: %v", err)
		}
	})
}

func TestRefusedSearchIsNotFoundWhileNoRegionIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, eu, _, _ := startThreeRegions(t, 1)
		const reads = 2 * guestMisses
		if notFound := readInvented(t, eu.first(), Access{Token: &rules.Token{1}}, reads); notFound != reads {
			t.Errorf("%d carts were not found, want all %d", notFound, reads)
		}
	})
}

func TestInventedContextsLeaveTheBudgetOfCustomers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, eu, us, asia := startThreeRegions(t, 2)
		id := wantAddAs(t, us.first(), "ann", "A", "A=1")
		synctest.Sleep(meshSaves)
		eu.replaceNodes(us, asia)
		eu.db.set(databaseDead)
		synctest.Sleep(outageNoticed)

		s, seen := eu.first(), rules.ContextOf(us.db.state(id).VV)
		var flood sync.WaitGroup
		defer flood.Wait()
		for range 2 * guestMisses {
			flood.Go(func() { _, _ = s.Read(t.Context(), rules.NewID(), Access{}, seen) })
		}
		wantWithin(t, meshRoundTrip+20*time.Millisecond, "the customer's read", func() {
			synctest.Wait()
			if _, err := s.Read(t.Context(), id, Access{Customer: "ann"}, seen); err != nil {
				t.Error(err)
			}
		})
	})
}

// Without the store, no check can rule out an erasure marker.
func TestChecksForMarkersWaitForTheDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		eu := startSingleRegion(t, 3)
		standby := eu.db.forkStandby()
		eu.db.set(databaseDead)
		synctest.Sleep(outageNoticed)
		wantAddAs(t, eu.first(), "ann", "A", "A=1")
		before := standby.allLoads()
		synctest.Sleep(time.Minute)
		if loads := standby.allLoads() - before; loads > 0 {
			t.Errorf("the nodes have read the standby %d times without a request", loads)
		}
	})
}

func TestInventedContextsDoNotStopACustomerFromCatchingUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		eu, us, asia := startPartialPartition(t)
		s, elsewhere := asia.first(), newFakeStore()
		author, id := startWithCustomers(t, elsewhere, Options{})
		executeAsAnn(t, author, id, addN("A", 1))
		asia.db.put(id, elsewhere.state(id))
		wantAnnCart(t, s, id, "A=1")
		executeAsAnn(t, author, id, addN("A", 1))
		latest := elsewhere.state(id)
		eu.db.put(id, latest)
		us.db.put(id, latest)

		seen := rules.ContextOf(latest.VV)
		stop := flood(t, s, func() { _, _ = s.Read(t.Context(), rules.NewID(), Access{}, seen) })
		defer stop()
		state, err := s.Read(t.Context(), id, annAccess, seen)
		if err != nil || linesOf(state) != "A=2" {
			t.Errorf("got %s, %v; want A=2", dumpOf(state), err)
		}
	})
}
