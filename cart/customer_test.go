package cart

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

var ann = Access{Customer: "ann"}

// onePage is a store that lists all carts of a kind at once, and purges none.
type onePage struct{ *fakeStore }

func (f onePage) List(_ context.Context, q store.Query) (carts []store.Listed, _ *store.Position, _ error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, state := range f.carts {
		if rules.KindOf(state) == q.Kind {
			carts = append(carts, store.Listed{ID: id, State: state})
		}
	}
	return carts, nil, nil
}

func (onePage) Purge(context.Context, crdt.Timestamp) (int, error)        { return 0, nil }
func (onePage) Expired(context.Context, crdt.Timestamp) (int, int, error) { return 0, 1, nil }

// serveAnn starts a Service with customers, and returns the id of Ann's cart.
func serveAnn(t *testing.T, db *fakeStore, o Options) (*Service, rules.ID) {
	t.Helper()
	o.Store, o.CustomerKey = onePage{db}, func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil }
	return start(t, o), new(rules.CustomerKey).CartID("ann", "EUR", 0)
}

func annDoes(t *testing.T, s *Service, id rules.ID, commands ...rules.Command) {
	t.Helper()
	if _, err := s.Execute(t.Context(), &Request{Cart: id, Access: ann, Steps: stepsOf(commands)}); err != nil {
		t.Error(err)
	}
}

func annSees(t *testing.T, s *Service, id rules.ID, lines string) {
	t.Helper()
	if state, err := s.Read(t.Context(), id, ann, nil); err != nil {
		t.Fatal(err)
	} else if got := linesOf(state); got != lines {
		t.Fatalf("she sees %q, want %q", got, lines)
	}
}

func annLogsIn(t *testing.T, s *Service, guest *client) {
	t.Helper()
	if _, err := s.Merge(t.Context(), MergeRequest{Customer: "ann", Guest: guest.id, Token: &guest.token}); err != nil {
		t.Fatal(err)
	}
}

func TestTheFirstWriteMakesHerCart(t *testing.T) {
	db := newFakeStore()
	s, id := serveAnn(t, db, Options{})
	annSees(t, s, id, "")
	annDoes(t, s, id, rules.Clear{})
	guest := create(t, s, addN("B", 1))
	preview, err := s.Merge(t.Context(), MergeRequest{Customer: "ann", Guest: guest.id, Token: &guest.token, DryRun: true})
	if err != nil || linesOf(preview.State) != "B=1" {
		t.Fatalf("a dry run: %+v, %v", preview, err)
	}
	_, err = s.Execute(t.Context(), &Request{Cart: id, Access: Access{Customer: "bob", Trusted: true}, Steps: stepsOf([]rules.Command{addN("A", 1)})})
	if guest.want("B=1"); !isNotFound(err) || db.state(id) != nil || s.UsedCustomerKey() {
		t.Fatalf("the cart was made: %v", err)
	}
	var writers sync.WaitGroup
	for range 20 {
		writers.Go(func() { annDoes(t, s, id, addN("A", 1)) })
	}
	writers.Wait()
	annSees(t, s, id, "A=20")
	if _, err := s.Erase(t.Context(), &Request{Cart: id, Access: Access{Trusted: true}}); err != nil {
		t.Fatal(err)
	}
	annSees(t, s, id, "")
}

func TestFirstLoginWhileANodeHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		peers.fetch = func(rules.ID) ([][]byte, bool) { return nil, false }
		s, id := serveAnn(t, db, peered(db, peers))
		annSees(t, s, id, "")
		annLogsIn(t, s, create(t, s, addN("A", 1)))
		annSees(t, s, id, "A=1")
		if _, err := s.EraseCustomer(t.Context(), "ann", store.Default); err != nil {
			t.Error(err)
		}
	})
}

func TestMergeAtANodeThatOwnsNeitherCart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		peers.setPeers(0)
		o := peered(db, peers)
		o.Placed = true
		s, id := serveAnn(t, db, o)
		annDoes(t, s, id, addN("A", 1))
		guest := create(t, s)
		guest.want("")
		db.put(id, author{t, 7, time.Now()}.apply(db.state(id), addN("A", 2)))
		db.put(guest.id, author{t, 8, time.Now()}.apply(db.state(guest.id), addN("A", 4)))
		annLogsIn(t, s, guest)
		annSees(t, s, id, "A=7")
	})
}

func TestWhoIsToldOfAMerge(t *testing.T) {
	s, id := serveAnn(t, newFakeStore(), Options{})
	guest := create(t, s, addN("A", 1))
	annLogsIn(t, s, guest)
	for name, test := range map[string]struct {
		access Access
		reason rules.Reason
		into   rules.ID
	}{
		"the token":               {guest.access(), rules.Merged, id},
		"she":                     {ann, rules.Merged, id},
		"another, with the token": {Access{Customer: "bob", Token: &guest.token}, rules.Merged, rules.ID{}},
		"another":                 {Access{Customer: "bob"}, rules.NotFound, rules.ID{}},
		"nobody":                  {Access{}, rules.NotFound, rules.ID{}},
	} {
		if _, err := s.Read(t.Context(), guest.id, test.access, nil); refusalOf(t, err, test.reason).MergedInto != test.into {
			t.Errorf("%s is told %#v", name, err)
		}
	}
}

// What a crash has left undone of a merged cart is found in the store.
func TestMergedCartsAreReviewedAtTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s, id := serveAnn(t, db, Options{})
		guest := create(t, s, addN("A", 1))
		annLogsIn(t, s, guest)
		time.Sleep(time.Second)
		db.put(guest.id, author{t, 7, time.Now()}.apply(db.state(guest.id), remove("A"), addN("B", 2)))
		s, _ = serveAnn(t, db, Options{})
		time.Sleep(time.Second)
		annSees(t, s, id, "B=2")

		var calls atomic.Int64
		db.put(id, &crdt.State{Erased: true})
		serveAnn(t, db, Options{GuestErased: func(context.Context, rules.ID) error {
			if calls.Add(1) == 1 {
				return errors.New("away")
			}
			return nil
		}})
		if time.Sleep(5 * time.Second); !db.state(guest.id).Erased || calls.Load() != 2 {
			t.Errorf("the guest's cart is %+v after %d calls", db.state(guest.id), calls.Load())
		}
	})
}

func TestSheRegistersAgainAfterAnErasure(t *testing.T) {
	db := newFakeStore()
	s, id := serveAnn(t, db, Options{})
	for number := range 3 {
		guest := create(t, s, addN("A", 1))
		annLogsIn(t, s, guest)
		annSees(t, s, id, "A=1")
		if carts, err := s.CartsOf(t.Context(), "ann"); err != nil || len(carts) != 2 {
			t.Fatalf("she has %v: %v", carts, err)
		}
		for range 2 { // a retry uses up no number
			if reached, err := s.EraseCustomer(t.Context(), "ann", store.Default); err != nil || !reached.Database || !db.state(guest.id).Erased {
				t.Fatalf("the erasure has reached %v: %v", reached, err)
			}
		}
		_, err := s.Read(t.Context(), id, ann, nil)
		wantReason(t, err, rules.CustomerErased)
		if id, err = s.CustomerCart(t.Context(), "ann", "EUR"); id != new(rules.CustomerKey).CartID("ann", "EUR", number+1) {
			t.Fatalf("her next cart is %v: %v", id, err)
		}
	}
}

func TestFollowingHerCartFromBeforeItsBeginningToItsExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := newClock()
		s, id := serveAnn(t, newFakeStore(), Options{Now: now.Now, Elapsed: now.elapsed})
		f, _, err := s.Follow(t.Context(), id, ann, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		next := func(want string) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if state, err := f.Next(ctx); err != nil || (state == nil) != (want == "nothing") || state != nil && linesOf(state) != want {
				t.Fatalf("got %+v, %v; want %q", state, err, want)
			}
		}
		next("nothing")
		annDoes(t, s, id, addN("A", 1))
		next("A=1")
		now.advance(rules.CustomerTimeToLive + time.Hour)
		next("")
		next("nothing")
		annDoes(t, s, id, addN("B", 1))
		next("B=1")
	})
}

func TestWhenHerCartIsSwept(t *testing.T) {
	const due = rules.CustomerTimeToLive + rules.TimeToSweep
	for name, test := range map[string]struct {
		purges []time.Duration // before each
		swept  bool
	}{
		"too early":           {[]time.Duration{due - time.Hour}, false},
		"in time":             {[]time.Duration{due + time.Hour}, true},
		"the clock may leap":  {[]time.Duration{2 * due, largePurgeDelay / 2}, false},
		"nobody has objected": {[]time.Duration{2 * due, largePurgeDelay}, true},
	} {
		now, db := newClock(), newFakeStore()
		s, id := serveAnn(t, db, Options{Now: now.Now, Elapsed: now.elapsed})
		annDoes(t, s, id, addN("A", 1))
		for _, after := range test.purges {
			now.advance(after)
			s.purger.purge()
		}
		if _, swept := rules.PurgeTime(db.state(id)); swept != test.swept {
			t.Errorf("%s: swept: %v", name, swept)
		}
	}
}
