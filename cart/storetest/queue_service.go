package storetest

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// countingStore counts the loads of a service, and stays open when the service closes.
type countingStore struct {
	store.Store
	loads atomic.Int64
}

func (s *countingStore) Close() error { return nil }

func (s *countingStore) Load(ctx context.Context, id rules.ID) (*crdt.State, error) {
	s.loads.Add(1)
	return s.Store.Load(ctx, id)
}

// serve runs a service on the store until done reports true, and returns how many carts it loaded.
func (q *queueTest) serve(key *rules.CustomerKey, done func() bool) (loads int64) {
	q.Helper()
	counting, began := &countingStore{Store: q.store}, time.Now()
	service := cart.New(cart.Options{
		Store:       counting,
		Now:         func() time.Time { return start.Add(time.Hour + time.Since(began)) },
		CustomerKey: func() (*rules.CustomerKey, error) { return key, nil },
	})
	poll := time.NewTicker(20 * time.Millisecond)
	defer poll.Stop()
	var err error
	for ; err == nil && !done(); <-poll.C {
		if time.Since(began) > time.Minute {
			err = errors.New("the service has not finished its reviews after a minute")
		}
	}
	if err := errors.Join(err, service.Close(q.Context())); err != nil {
		q.Fatal(err)
	}
	return counting.loads.Load()
}

// startAfterACrash checks that a service finishes the work that a crash interrupted, without loading the carts of
// earlier logins.
func startAfterACrash(t *testing.T, db Database) {
	const logins = 30
	q, key := newQueueTest(t, db), new(rules.CustomerKey)
	customer := newAuthor(key.CartID("anna", "EUR", 0), nil)
	changes := []store.Change{customer.beginCustomer(t, start, "apples")}
	var unaware *author // a replica of the last guest cart that has not seen the login
	for range logins {
		guest := newAuthor(rules.NewID(), nil)
		changes = append(changes, guest.beginGuest(t, start, "figs"))
		unaware = newAuthor(guest.id, guest.state)
		changes = append(changes, login(t, customer, guest)...)
	}
	q.commit(changes...)
	q.serve(key, func() bool {
		entries, err := q.store.Queued(t.Context(), store.CustomerQueue, 0, 1)
		return len(entries) == 0 && err == nil
	})
	stored := func(id rules.ID) *crdt.State {
		state, err := q.store.Load(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		return state
	}

	q.commit(deltaOnly(unaware.addAt(t, start, "plums")))
	if loads := q.serve(key, func() bool { return rules.Holds(stored(customer.id), unaware.state) }); loads > logins/3 {
		t.Errorf("a start with one late write loaded %d carts after %d logins", loads, logins)
	}

	// A cart in another currency arrives after the customer's erasure.
	stray := newAuthor(key.CartID("anna", "USD", 0), nil)
	made, err := stray.editor(start).Apply(t.Context(), rules.Blank("anna", "USD", start), rules.Request{Steps: adding("pears")})
	q.commit(newAuthor(key.MarkerID("anna", 0), nil).erase(t), customer.erase(t), stray.begin(t, made, err))
	q.serve(key, func() bool { return stored(stray.id).Erased && stored(unaware.id).Erased })
}
