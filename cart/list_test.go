package cart

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// pagedStore counts the carts that it lists.
type pagedStore struct {
	*fakeStore
	returned int
}

func (f *pagedStore) List(ctx context.Context, q store.Query) ([]store.Listed, *store.Position, error) {
	carts, next, err := f.fakeStore.List(ctx, q)

	f.Lock()
	defer f.Unlock()
	f.returned += len(carts)
	return carts, next, err
}

// wantFound checks the results of a search twice: with one cart per page, and with the default page size.
func wantFound(t *testing.T, s *Service, q Search, want ...rules.ID) {
	t.Helper()
	for _, q.Limit = range []int{1, 0} {
		var got []rules.ID
		for more := true; more; more = q.Cursor != "" {
			page, err := s.List(t.Context(), q)
			if err != nil || len(page.Carts) == 0 && len(want) > 0 {
				t.Fatalf("%+v: got %+v, %v", q, page, err)
			}
			for _, c := range page.Carts {
				got = append(got, c.ID)
			}
			q.Cursor = page.Next
		}
		if !slices.Equal(got, want) {
			t.Errorf("%+v: got %v, want %v", q, got, want)
		}
	}
}

func TestList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		db, clock, key := &pagedStore{fakeStore: newFakeStore()}, newClock(), new(rules.CustomerKey)
		s := start(t, Options{Store: db, Now: clock.Now, Elapsed: clock.elapsed, CustomerKey: func() (*rules.CustomerKey, error) { return key, nil }})
		dormant, customerCart := key.CartID("ann", "USD", 0), key.CartID("ann", "EUR", 0)
		executeAsAnn(t, s, dormant, addN("A", 1))
		for range 20 { // due to be purged, but still stored
			create(t, s)
		}
		clock.advance(70 * day)
		expired := create(t, s).id
		clock.advance(time.Millisecond)
		active, created := create(t, s).id, clock.Now()
		clock.advance(day)
		merged := create(t, s, addN("B", 1))
		if _, err := s.Merge(t.Context(), MergeRequest{Customer: "ann", Guest: merged.id, Token: &merged.token}); err != nil {
			t.Fatal(err)
		}
		clock.advance(rules.TimeToLive - day)
		executeAsAnn(t, s, customerCart, addN("C", 1))

		wantFound(t, s, Search{Stage: StageActive}, active, customerCart)
		if db.returned >= 20 {
			t.Errorf("the store returned %d carts for a search that finds two", db.returned)
		}
		wantFound(t, s, Search{}, dormant, expired, active, merged.id, customerCart)
		wantFound(t, s, Search{Stage: StageExpired}, dormant, expired)
		wantFound(t, s, Search{Stage: StageMerged}, merged.id)
		wantFound(t, s, Search{UpdatedAfter: created, UpdatedBefore: clock.Now()}, merged.id)
		wantFound(t, s, Search{Customer: "ann"}, dormant, merged.id, customerCart)
		wantFound(t, s, Search{Customer: "ann", Stage: StageActive, UpdatedAfter: created}, customerCart)
		wantFound(t, s, Search{Customer: "bob"})

		page, _ := s.List(t.Context(), Search{Customer: "ann", Limit: 1})
		for _, q := range []Search{
			{Cursor: page.Next},
			{Cursor: page.Next, Customer: "bob"},
			{Cursor: page.Next, Customer: "ann", Stage: StageActive},
			{Cursor: page.Next, Customer: "ann", UpdatedAfter: created},
			{Cursor: page.Next, Customer: "ann", UpdatedBefore: created},
			{Cursor: "B" + page.Next[1:], Customer: "ann"},
			{Cursor: page.Next + "A", Customer: "ann"},
		} {
			if _, err := s.List(t.Context(), q); !errors.Is(err, ErrCursor) {
				t.Errorf("%+v: got %v, want ErrCursor", q, err)
			}
		}
		for _, q := range []Search{{Limit: -1}, {Limit: MaxPage + 1}, {Stage: "sold"}} {
			_, err := s.List(t.Context(), q)
			wantReason(t, err, rules.Invalid)
		}
	})
}

func TestListIncludesUnsavedWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &pagedStore{fakeStore: newFakeStore()}
		s := start(t, sharedOptions(db, newFakeReplicator()))
		old, fresh := newPeerCart(t, time.Now().Add(-time.Hour), 0), newPeerCart(t, time.Now(), 1)
		db.put(old.id, old.states[0])
		deliver(t, s, fresh.id, payload(fresh.deltas[0]))
		wantFound(t, s, Search{Local: true}, old.id)
		wantFound(t, s, Search{}, old.id, fresh.id)

		deliver(t, s, old.id, whole(&crdt.State{Erased: true}))
		wantFound(t, s, Search{UpdatedBefore: time.Now().Add(-time.Minute)})

		db.failCommits(store.ErrUnavailable)
		deliver(t, s, fresh.id, payload(fresh.deltas[1]))
		_, err := s.List(t.Context(), Search{})
		wantReason(t, err, rules.Unavailable)
	})
}

func TestListOfAPartialLocalStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, x := &pagedStore{fakeStore: newFakeStore()}, newPeerCart(t, time.Now(), 0)
		db.put(x.id, x.states[0])
		s := start(t, Options{Store: db, Replicator: newFakeReplicator()})
		wantFound(t, s, Search{}, x.id)
		some := slotsWhere(func(slot int) bool { return slot > 0 })
		s.Keep(some, some)
		if _, err := s.List(t.Context(), Search{}); !errors.Is(err, store.ErrUnlisted) {
			t.Errorf("got %v, want ErrUnlisted", err)
		}
		wantFound(t, s, Search{Local: true}, x.id)
	})
}

// startWithCurrencies gives the customer "ann" a cart in each of n currencies, and returns their ids in the order of their writes.
// The Service owns no cart, so it reads the store whenever it needs one.
func startWithCurrencies(t *testing.T, db *fakeStore, n int) (s *Service, ids []rules.ID) {
	t.Helper()
	peers := newFakeReplicator()
	peers.setPeers(0)
	o := sharedOptions(db, peers)
	o.Placed = true
	s, _ = startWithCustomers(t, db, o)

	for _, currency := range slices.Backward(rules.Currencies()[:n]) {
		id := new(rules.CustomerKey).CartID("ann", currency, 0)
		executeAsAnn(t, s, id, addN("A", 1))
		ids = append(ids, id)
		synctest.Sleep(10 * time.Millisecond)
	}
	synctest.Sleep(time.Second)
	return s, ids
}

func TestPageOfCustomerLoadsFewWholeCarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s, ids := startWithCurrencies(t, db, 40)

		before := db.allLoads()
		if _, err := s.CartsOf(t.Context(), "ann"); err != nil {
			t.Fatal(err)
		}
		forOutlines := db.allLoads() - before

		before = db.allLoads()
		if _, err := s.List(t.Context(), Search{Customer: "ann", Limit: 3}); err != nil {
			t.Fatal(err)
		}
		if whole := db.allLoads() - before - forOutlines; whole < 3 || whole > 8 {
			t.Errorf("a page of 3 carts loaded %d whole carts, want 3 to 8", whole)
		}

		wantFound(t, s, Search{Customer: "ann"}, ids...)
	})
}

// If a page ended with a cart that has just been written, its cursor would skip all older carts.
func TestPageOfCustomerSkipsNoCartAfterConcurrentWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s, ids := startWithCurrencies(t, db, 12)
		written, others := ids[:2], ids[2:]

		afterOutline := make(map[rules.ID]int)
		later := make(map[rules.ID]*crdt.State)
		for i, id := range written {
			afterOutline[id] = db.loadsOf(id) + 2
			later[id] = author{t, 7, time.Now().Add(time.Duration(i-2) * time.Millisecond)}.apply(db.state(id), addN("A", 1))
		}
		db.hookLoad(func(_ context.Context, id rules.ID) error {
			if db.loadsOf(id) == afterOutline[id] {
				db.put(id, later[id])
			}
			return nil
		})

		wantFound(t, s, Search{Customer: "ann"}, slices.Concat(others, written)...)
	})
}
