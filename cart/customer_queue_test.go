package cart

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/wire"
)

// queueStore is a fakeStore that counts the reads of its queues and lists. Its put method adds no entries, like an
// earlier release.
type queueStore struct {
	*fakeStore
	polls, lists atomic.Int64
}

func newQueueStore() *queueStore {
	q := &queueStore{fakeStore: newFakeStore()}
	q.Before = func(_ context.Context, method string) error {
		switch method {
		case "Queued":
			q.polls.Add(1)
		case "List":
			q.lists.Add(1)
		}
		return nil
	}
	return q
}

func (q *queueStore) length(queue store.Queue) int {
	q.Lock()
	defer q.Unlock()
	return len(q.Queues[queue])
}

// start starts a Service that serves customers. It runs no audit, which would make up for missing entries.
func (q *queueStore) start(t *testing.T, o Options) *Service {
	t.Helper()
	o.Store, o.CustomerKey = q, func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil }
	o.AuditRate = -1
	return start(t, o)
}

var annCart = new(rules.CustomerKey).CartID("ann", "EUR", 0)

// withLogins returns a store in which a node that has stopped merged n guest carts into annCart, and reviewed them.
func withLogins(t *testing.T, n int) (db *queueStore, guests []rules.ID) {
	t.Helper()
	db = newQueueStore()
	s := New(Options{Store: db, AuditRate: -1, CustomerKey: func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil }})
	for range n {
		guest := create(t, s, addN("A", 1))
		mergeIntoAnnCart(t, s, guest)
		guests = append(guests, guest.id)
	}
	synctest.Sleep(2 * time.Second)
	if err := s.Close(t.Context()); err != nil || db.length(store.CustomerQueue) > 0 {
		t.Fatalf("Close = %v with %d entries queued, want none", err, db.length(store.CustomerQueue))
	}
	return db, guests
}

func lateWrite(t *testing.T, db *queueStore, guest rules.ID) *crdt.State {
	return author{t, 7, time.Now()}.apply(db.state(guest), addN("B", 2))
}

func wantStoredLines(t *testing.T, db *queueStore, want string) {
	t.Helper()
	if got := linesOf(db.state(annCart)); got != want {
		t.Fatalf("the stored customer cart has %q, want %q", got, want)
	}
}

func TestStartDoesNotReviewSettledCarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, _ := withLogins(t, 20)
		var loads atomic.Int64
		db.onLoad = func(context.Context, rules.ID) error { loads.Add(1); return nil }
		db.polls.Store(0)
		began := time.Now()
		db.start(t, Options{Wire: func() uint64 { // a node does not know its peers' versions at first
			if time.Since(began) < 3*time.Second {
				return 1
			}
			return wire.Base
		}})
		synctest.Sleep(5 * time.Minute)
		if loads.Load() > 0 || db.lists.Load() > 0 || db.polls.Load() > 11 {
			t.Errorf("got %d loads, %d lists and %d polls, want only a poll every 30 s", loads.Load(), db.lists.Load(), db.polls.Load())
		}
	})
}

func TestQueuedLateWriteIsSavedBeforeItsEntryIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, guests := withLogins(t, 1)
		db.commitState(t, guests[0], lateWrite(t, db, guests[0]))
		var down atomic.Bool
		down.Store(true)
		db.onCommit = func(context.Context, []store.Change) error {
			if down.Load() {
				return store.ErrUnavailable
			}
			return nil
		}
		s := db.start(t, Options{Shared: db, Replicator: &promptPeers{fakeReplicator: newFakeReplicator()}})
		synctest.Sleep(time.Minute)
		wantAnnCart(t, s, annCart, "A=1 B=2")
		if n := db.length(store.CustomerQueue); n != 1 || s.Stats().PendingReviews != 1 {
			t.Errorf("got %d entries and %d pending reviews while only peers hold the repair, want 1", n, s.Stats().PendingReviews)
		}
		down.Store(false)
		synctest.Sleep(2 * time.Minute)
		wantStoredLines(t, db, "A=1 B=2")
		if n := db.length(store.CustomerQueue); n != 0 || s.Stats().PendingReviews != 0 {
			t.Errorf("got %d entries and %d pending reviews after the repair, want none", n, s.Stats().PendingReviews)
		}
	})
}

func TestQueuedLateWriteIsMissingFromTheCartInMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newQueueStore()
		s := db.start(t, Options{})
		guest := create(t, s, addN("A", 1))
		mergeIntoAnnCart(t, s, guest)
		synctest.Sleep(2 * time.Second)
		db.commitState(t, guest.id, lateWrite(t, db, guest.id))
		synctest.Sleep(2 * time.Second)
		wantStoredLines(t, db, "A=1 B=2")
	})
}

func TestFailingEntriesDoNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, guests := withLogins(t, 1)
		const failing = 300 // more than a page
		for range failing {
			_ = db.Enqueue(t.Context(), store.CustomerQueue, []rules.ID{rules.NewID()})
		}
		db.commitState(t, guests[0], lateWrite(t, db, guests[0]))
		var failures atomic.Int64
		db.onLoad = func(_ context.Context, id rules.ID) error {
			if db.state(id) == nil && id != new(rules.CustomerKey).MarkerID("ann", 0) {
				failures.Add(1)
				return errors.New("unreadable")
			}
			return nil
		}
		db.start(t, Options{})
		synctest.Sleep(time.Second)
		wantStoredLines(t, db, "A=1 B=2")
		synctest.Sleep(5 * time.Minute)
		if n, tries := db.length(store.CustomerQueue), failures.Load()/failing; n != failing || tries < 5 || tries > 12 {
			t.Errorf("got %d entries after %d tries each, want %d after about 10", n, tries, failing)
		}
	})
}

func TestQueuedCartsOfAnErasedCustomerAreErased(t *testing.T) {
	tombstone, marker := &crdt.State{Erased: true}, new(rules.CustomerKey).MarkerID("ann", 0)
	for name, arrive := range map[string]func(t *testing.T, from *queueStore, guest rules.ID) *queueStore{
		"the tombstone arrives last": func(t *testing.T, from *queueStore, _ rules.ID) *queueStore {
			from.commitState(t, annCart, tombstone)
			return from
		},
		"the merged cart arrives last": func(t *testing.T, from *queueStore, guest rules.ID) *queueStore {
			db := newQueueStore()
			db.commitState(t, annCart, tombstone)
			db.commitState(t, guest, from.state(guest))
			return db
		},
		"the customer cart arrives last": func(t *testing.T, from *queueStore, guest rules.ID) *queueStore {
			db := newQueueStore()
			db.put(guest, from.state(guest))
			db.commitState(t, marker, tombstone)
			db.commitState(t, annCart, from.state(annCart))
			return db
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				from, guests := withLogins(t, 1)
				db := arrive(t, from, guests[0])
				var calls atomic.Int64
				db.start(t, Options{GuestErased: func(context.Context, rules.ID) error {
					if calls.Add(1) == 1 {
						return errors.New("unreachable")
					}
					return nil
				}})
				synctest.Sleep(5 * time.Second)
				if customer, guest := db.state(annCart).Erased, db.state(guests[0]).Erased; !customer || !guest || db.length(store.CustomerQueue) > 0 {
					t.Errorf("customer cart erased: %v, guest cart erased: %v, entries left: %d", customer, guest, db.length(store.CustomerQueue))
				}
			})
		})
	}
}

func TestAuditFindsWorkThatWasNeverQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, guests := withLogins(t, 5)
		s := db.start(t, Options{})
		audit := func(queued int) {
			t.Helper()
			versions, _ := db.Versions(t.Context(), rules.ID{}, rules.LastID, 1000)
			if got, err := s.customers.Audit(t.Context(), rules.ID{}, rules.LastID, versions); err != nil || got.Queued != queued {
				t.Fatalf("Audit = %+v, %v; want %d queued", got, err, queued)
			}
			synctest.Sleep(3 * time.Second)
		}
		audit(0)
		db.put(guests[0], lateWrite(t, db, guests[0]))
		audit(1)
		wantStoredLines(t, db, "A=5 B=2")

		db, _ = withLogins(t, 1)
		marker := new(rules.CustomerKey).MarkerID("ann", 0)
		db.put(marker, &crdt.State{Erased: true})
		s = db.start(t, Options{})
		audit(1)
		erasures, err := s.QueuedErasures(t.Context(), 0, 10)
		if err != nil || !db.state(annCart).Erased || !slices.ContainsFunc(erasures, func(e store.QueueEntry) bool { return e.ID == marker }) {
			t.Errorf("got the cart %+v and the erasures %v, %v; want a tombstone and the marker", db.state(annCart), erasures, err)
		}
	})
}

func TestErasuresAreDiscardedOnlyWithoutALedger(t *testing.T) {
	for _, ledgers := range []int{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			db := newQueueStore()
			db.commitState(t, rules.NewID(), &crdt.State{Erased: true})
			if s := db.start(t, Options{}); ledgers > 0 {
				_, _ = s.QueuedErasures(t.Context(), 0, 1)
			}
			synctest.Sleep(61 * time.Minute)
			if db.length(store.ErasureQueue) != ledgers {
				t.Errorf("got %d entries with %d ledgers", db.length(store.ErasureQueue), ledgers)
			}
		})
	}
}
