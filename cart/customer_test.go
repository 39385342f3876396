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

var annAccess = Access{Customer: "ann"}

// startWithCustomers starts a Service that serves customers. It also returns the cart id of the customer "ann".
func startWithCustomers(t *testing.T, db *fakeStore, o Options) (*Service, rules.ID) {
	t.Helper()
	o.Store, o.CustomerKey = db, func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil }
	return start(t, o), new(rules.CustomerKey).CartID("ann", "EUR", 0)
}

func executeAsAnn(t *testing.T, s *Service, id rules.ID, commands ...rules.Command) {
	t.Helper()
	if _, err := s.Execute(t.Context(), &Request{Cart: id, Access: annAccess, Steps: stepsOf(commands)}); err != nil {
		t.Error(err)
	}
}

func wantAnnCart(t *testing.T, s *Service, id rules.ID, lines string) {
	t.Helper()
	if state, err := s.Read(t.Context(), id, annAccess, nil); err != nil {
		t.Fatal(err)
	} else if got := linesOf(state); got != lines {
		t.Fatalf("the customer's cart shows %q, want %q", got, lines)
	}
}

func mergeIntoAnnCart(t *testing.T, s *Service, guest *client) {
	t.Helper()
	if _, err := s.Merge(t.Context(), MergeRequest{Customer: "ann", Guest: guest.id, Token: &guest.token}); err != nil {
		t.Fatal(err)
	}
}

func TestFirstWriteCreatesCustomerCart(t *testing.T) {
	db := newFakeStore()
	s, id := startWithCustomers(t, db, Options{})
	wantAnnCart(t, s, id, "")
	executeAsAnn(t, s, id, rules.Clear{})
	guest := create(t, s, addN("B", 1))
	preview, err := s.Merge(t.Context(), MergeRequest{Customer: "ann", Guest: guest.id, Token: &guest.token, DryRun: true})
	if err != nil || linesOf(preview.State) != "B=1" {
		t.Fatalf("dry run: got %+v, %v; want B=1", preview, err)
	}
	_, err = s.Execute(t.Context(), &Request{Cart: id, Access: Access{Customer: "bob", Trusted: true}, Steps: stepsOf([]rules.Command{addN("A", 1)})})
	guest.want("B=1")
	if !isNotFound(err) || db.state(id) != nil || s.UsedCustomerKey() {
		t.Fatalf("the customer's cart was created before its first real write; error: %v", err)
	}
	var writers sync.WaitGroup
	for range 20 {
		writers.Go(func() { executeAsAnn(t, s, id, addN("A", 1)) })
	}
	writers.Wait()
	wantAnnCart(t, s, id, "A=20")
	if _, err := s.Erase(t.Context(), &Request{Cart: id, Access: Access{Trusted: true}}); err != nil {
		t.Fatal(err)
	}
	wantAnnCart(t, s, id, "")
}

// A cart that stays in memory for months must be compacted too, although it is never loaded again.
func TestResidentCustomerCartIsCompacted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var days atomic.Int64
		var reported sync.Map
		var guests []rules.ID
		db, started := newFakeStore(), time.Now()
		now := func() time.Time { return time.Now().Add(time.Duration(days.Load()) * 24 * time.Hour) }
		s, id := startWithCustomers(t, db, Options{
			Now: now, Elapsed: func() time.Duration { return now().Sub(started) },
			ForgettingGuests: func(_ context.Context, _ *crdt.State, guests []rules.ID) ([]rules.ID, error) {
				for _, id := range guests {
					reported.Store(id, true)
				}
				return nil, nil
			},
		})
		executeAsAnn(t, s, id, addN("A", 1))
		for days.Add(1) < 365 {
			guest := create(t, s, addN("B", 1))
			guests = append(guests, guest.id)
			mergeIntoAnnCart(t, s, guest)
			executeAsAnn(t, s, id, remove("B"))
			synctest.Sleep(time.Second)
		}
		wantAnnCart(t, s, id, "A=1")
		state := db.state(id)
		if state.VV.Exceeds(2 * 160) {
			t.Errorf("got %d vector entries, want those of five months", len(state.VV))
		}
		for _, guest := range guests {
			_, kept := rules.LoginTime(state, guest)
			if _, ok := reported.Load(guest); !ok && !kept {
				t.Fatalf("the guest cart %v was dropped without a report", guest)
			}
		}
	})
}

func TestFirstLoginWhileANodeHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		peers.fetch = func(rules.ID) ([][]byte, bool) { return nil, false }
		s, id := startWithCustomers(t, db, sharedOptions(db, peers))
		wantAnnCart(t, s, id, "")
		mergeIntoAnnCart(t, s, create(t, s, addN("A", 1)))
		wantAnnCart(t, s, id, "A=1")
		if _, err := s.EraseCustomer(t.Context(), "ann", store.Default); err != nil {
			t.Error(err)
		}
	})
}

// In the first seconds of a partition, each search for a missing cart waits 400 ms for the other regions.
func TestFirstLoginAtTheStartOfAPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		peers.fetch = func(rules.ID) ([][]byte, bool) { time.Sleep(400 * time.Millisecond); return nil, true }
		s, id := startWithCustomers(t, db, sharedOptions(db, peers))
		guest, began := create(t, s, addN("A", 1)), time.Now()
		mergeIntoAnnCart(t, s, guest)
		if waited := time.Since(began); waited > 1500*time.Millisecond {
			t.Errorf("the login waited for %v, which leaves too little of a request's 2 s", waited)
		}
		wantAnnCart(t, s, id, "A=1")
	})
}

func TestMergeAtANodeThatOwnsNeitherCart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		peers.setPeers(0)
		o := sharedOptions(db, peers)
		o.Placed = true
		s, id := startWithCustomers(t, db, o)
		executeAsAnn(t, s, id, addN("A", 1))
		guest := create(t, s)
		guest.want("")
		db.put(id, author{t, 7, time.Now()}.apply(db.state(id), addN("A", 2)))
		db.put(guest.id, author{t, 8, time.Now()}.apply(db.state(guest.id), addN("A", 4)))
		mergeIntoAnnCart(t, s, guest)
		wantAnnCart(t, s, id, "A=7")
	})
}

// At startup, a node finds the late writes and erasures of merged carts that a crash left unprocessed.
func TestMergedCartsAreReviewedAtStartup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s, id := startWithCustomers(t, db, Options{})
		guest := create(t, s, addN("A", 1))
		mergeIntoAnnCart(t, s, guest)
		synctest.Sleep(2 * time.Second)
		s.env.Tasks.Stop() // as in a crash, so that only the next Service finds the entry
		db.commitState(t, guest.id, author{t, 7, time.Now()}.apply(db.state(guest.id), remove("A"), addN("B", 2)))
		s, _ = startWithCustomers(t, db, Options{})
		synctest.Sleep(time.Second)
		wantAnnCart(t, s, id, "B=2")

		var calls atomic.Int64
		s.env.Tasks.Stop()
		db.commitState(t, id, &crdt.State{Erased: true})
		startWithCustomers(t, db, Options{GuestErased: func(context.Context, rules.ID) error {
			if calls.Add(1) == 1 {
				return errors.New("unreachable")
			}
			return nil
		}})
		synctest.Sleep(5 * time.Second)
		if !db.state(guest.id).Erased || calls.Load() != 2 {
			t.Errorf("got the guest cart %+v after %d calls of GuestErased, want a tombstone after 2", db.state(guest.id), calls.Load())
		}
	})
}

func TestCustomerReturnsAfterErasure(t *testing.T) {
	db := newFakeStore()
	s, id := startWithCustomers(t, db, Options{})
	for number := range 3 {
		guest := create(t, s, addN("A", 1))
		mergeIntoAnnCart(t, s, guest)
		wantAnnCart(t, s, id, "A=1")
		if carts, err := s.CartsOf(t.Context(), "ann"); err != nil || len(carts) != 2 {
			t.Fatalf("CartsOf: got %v, %v; want two carts", carts, err)
		}
		for range 2 { // a retry does not use up a generation
			if reached, err := s.EraseCustomer(t.Context(), "ann", store.Default); err != nil || !reached.Database || !db.state(guest.id).Erased {
				t.Fatalf("EraseCustomer: got %v, %v; want database durability and an erased guest cart", reached, err)
			}
		}
		_, err := s.Read(t.Context(), id, annAccess, nil)
		wantReason(t, err, rules.CustomerErased)
		id, err = s.CustomerCart(t.Context(), "ann", "EUR")
		if id != new(rules.CustomerKey).CartID("ann", "EUR", number+1) {
			t.Fatalf("CustomerCart: got %v, %v; want the next generation's id", id, err)
		}
	}
}

func TestFollowCustomerCartFromCreationToExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := newClock()
		s, id := startWithCustomers(t, newFakeStore(), Options{Now: now.Now, Elapsed: now.elapsed})
		f, _, err := s.Follow(t.Context(), id, annAccess, nil)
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
		executeAsAnn(t, s, id, addN("A", 1))
		next("A=1")
		now.advance(rules.CustomerTimeToLive + time.Hour)
		next("")
		next("nothing")
		executeAsAnn(t, s, id, addN("B", 1))
		next("B=1")
	})
}

func TestCustomerCartIsSweptWhenDue(t *testing.T) {
	const due = rules.CustomerTimeToLive + rules.TimeToSweep
	for name, test := range map[string]struct {
		purges []time.Duration // the time that passes before each purge
		swept  bool
	}{
		"too early":                 {[]time.Duration{due - time.Hour}, false},
		"due":                       {[]time.Duration{due + time.Hour}, true},
		"overdue, during the delay": {[]time.Duration{2 * due, largePurgeDelay / 2}, false},
		"overdue, after the delay":  {[]time.Duration{2 * due, largePurgeDelay}, true},
	} {
		now, db := newClock(), newFakeStore()
		s, id := startWithCustomers(t, db, Options{Now: now.Now, Elapsed: now.elapsed})
		executeAsAnn(t, s, id, addN("A", 1))
		for _, after := range test.purges {
			now.advance(after)
			s.purge.Round()
		}
		if _, swept := rules.PurgeTime(db.state(id)); swept != test.swept {
			t.Errorf("%s: got swept = %v, want the opposite", name, swept)
		}
	}
}
