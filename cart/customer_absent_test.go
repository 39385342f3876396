package cart

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// customerOperations look for the carts of the customer "ann" in all currencies.
var customerOperations = map[string]func(context.Context, *Service) error{
	"export": func(ctx context.Context, s *Service) error {
		_, err := s.CartsOf(ctx, "ann")
		return err
	},
	"list": func(ctx context.Context, s *Service) error {
		_, err := s.List(ctx, Search{Customer: "ann"})
		return err
	},
	"merge": func(ctx context.Context, s *Service) error {
		_, err := s.MergeCustomer(ctx, "ann", "bob", store.Default)
		return err
	},
	"erasure": func(ctx context.Context, s *Service) error {
		_, err := s.EraseCustomer(ctx, "ann", store.Default)
		return err
	},
	"tombstones": func(ctx context.Context, s *Service) error {
		_, err := s.Tombstones(ctx, "ann")
		return err
	},
}

// forEachCustomerOperation runs test in a synctest bubble for each operation, on a standalone node and in a cluster. o has the
// options of a node that shares db.
func forEachCustomerOperation(t *testing.T, test func(t *testing.T, db *fakeStore, o Options, operate func(context.Context, *Service) error)) {
	for name, operate := range customerOperations {
		inBubble(t, name+" on a standalone node", func(t *testing.T) {
			db := newFakeStore()
			test(t, db, Options{Shared: db, AuditRate: -1}, operate)
		})
		inBubble(t, name+" in a cluster", func(t *testing.T) {
			db, peers := newFakeStore(), newFakeReplicator()
			peers.setPeers(0)
			test(t, db, sharedOptions(db, peers), operate)
		})
	}
}

func TestMissingCurrenciesCostFewQueries(t *testing.T) {
	forEachCustomerOperation(t, func(t *testing.T, db *fakeStore, o Options, operate func(context.Context, *Service) error) {
		var queries atomic.Int64
		db.Before = func(_ context.Context, method string) error {
			if slices.Contains([]string{"Load", "RuleOut", "Absent"}, method) {
				queries.Add(1)
			}
			return nil
		}
		s, id := startWithCustomers(t, db, o)
		executeAsAnn(t, s, id, addN("A", 1))
		synctest.Sleep(time.Minute)

		for _, attempt := range []string{"the first call", "a repeated call"} {
			queries.Store(0)
			if err := operate(t.Context(), s); err != nil {
				t.Fatal(err)
			}
			if got, limit := int(queries.Load()), len(rules.Currencies())/10; got > limit {
				t.Errorf("%s made %d queries, want at most %d", attempt, got, limit)
			}
		}
	})
}

// The node learns of the loss only from the operation's own query.
func TestEmptiedStoreDoesNotHideCustomerCarts(t *testing.T) {
	forEachCustomerOperation(t, func(t *testing.T, db *fakeStore, o Options, operate func(context.Context, *Service) error) {
		db.Before = func(_ context.Context, method string) error {
			if method == "Absent" {
				db.Lost.Store(true)
			}
			return nil
		}
		s, _ := startWithCustomers(t, db, o)
		synctest.Wait()

		wantReason(t, operate(t.Context(), s), rules.Unavailable)
		wantReason(t, operate(t.Context(), s), rules.Unavailable)
	})
}

func wantCartsOfAnn(t *testing.T, s *Service, want ...rules.ID) {
	t.Helper()
	carts, err := s.CartsOf(t.Context(), "ann")
	if got := store.IDsOf(carts); err != nil || !slices.Equal(got, want) {
		t.Errorf("got the carts %v, %v; want %v", got, err, want)
	}
}

func TestCustomerCartIsFoundAlthoughTheStoreLacksIt(t *testing.T) {
	// setUp returns a clustered node that knows nothing of the cart, and the store of another node that has it.
	setUp := func(t *testing.T, db *fakeStore, peers *fakeReplicator) (s *Service, id rules.ID, elsewhere *fakeStore) {
		elsewhere = newFakeStore()
		creator, id := startWithCustomers(t, elsewhere, Options{})
		executeAsAnn(t, creator, id, addN("A", 1))
		s, _ = startWithCustomers(t, db, sharedOptions(db, peers))
		synctest.Wait()
		return s, id, elsewhere
	}

	inBubble(t, "only a peer has it", func(t *testing.T) {
		peers := newFakeReplicator()
		s, id, elsewhere := setUp(t, newFakeStore(), peers)
		peers.serveFetch(id, elsewhere.state(id))
		wantCartsOfAnn(t, s, id)
	})

	inBubble(t, "a peer saves and drops it during the search", func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s, id, elsewhere := setUp(t, db, peers)
		peers.mu.Lock()
		peers.fetch = func(rules.ID) ([][]byte, bool) {
			db.put(id, elsewhere.state(id))
			return nil, true
		}
		peers.mu.Unlock()
		wantCartsOfAnn(t, s, id)
	})

	inBubble(t, "only this node has it", func(t *testing.T) {
		db := newFakeStore()
		s, id := startWithCustomers(t, db, sharedOptions(db, newFakeReplicator()))
		executeAsAnn(t, s, id, addN("A", 1))
		synctest.Wait()
		db.rollBack(id, nil)
		wantCartsOfAnn(t, s, id)
	})

	inBubble(t, "this node only retains it", func(t *testing.T) {
		db := newFakeStore()
		s, id := startWithCustomers(t, db, Options{Shared: db, DatabaseLag: time.Minute})
		executeAsAnn(t, s, id, addN("A", 1))
		evict(t, s, id)
		db.rollBack(id, nil)
		wantCartsOfAnn(t, s, id)
	})
}
