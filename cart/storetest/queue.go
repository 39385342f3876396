package storetest

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// queueTest is a store that a test can crash.
type queueTest struct {
	*testing.T
	db    Database
	store store.Store
}

func newQueueTest(t *testing.T, db Database) *queueTest {
	q := &queueTest{T: t, db: db}
	q.open()
	return q
}

func (q *queueTest) open() {
	q.store = open(q.T, q.db)
}

// commit commits changes and crashes.
func (q *queueTest) commit(changes ...store.Change) {
	q.Helper()
	commit(q.T, q.store, changes...)
	q.db.Crash(q.T)
	q.open()
}

// want checks which carts a queue has, reading it in small pages, and returns the entries.
func (q *queueTest) want(queue store.Queue, want ...rules.ID) (entries []store.QueueEntry) {
	q.Helper()
	var got []rules.ID
	for after, more := int64(0), true; more; {
		page, err := q.store.Queued(q.Context(), queue, after, 2)
		if err != nil {
			q.Fatal(err)
		}
		for _, e := range page {
			if e.Key <= after {
				q.Fatalf("queue %d has the key %d after %d", queue, e.Key, after)
			}
			after, got = e.Key, append(got, e.ID)
		}
		entries, more = append(entries, page...), len(page) == 2
	}
	if !slices.Equal(sortedIDs(got), sortedIDs(want)) {
		q.Fatalf("queue %d has %v, want %v", queue, got, want)
	}
	return entries
}

func (q *queueTest) dequeue(queue store.Queue, entries []store.QueueEntry) {
	q.Helper()
	if err := q.store.Dequeue(q.Context(), queue, entries); err != nil {
		q.Fatal(err)
	}
}

func sortedIDs(ids []rules.ID) []rules.ID {
	return slices.SortedFunc(slices.Values(ids), func(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) })
}

// login merges a guest cart into a customer cart, and returns the changes of both.
func login(tb TB, customer, guest *author) []store.Change {
	tb.Helper()
	made, err := customer.editor(start.Add(time.Minute)).Merge(customer.state, guest.id, guest.state)
	if err != nil {
		tb.Fatalf("merge: %v", err)
	}
	return []store.Change{customer.change(tb, made.Delta), guest.change(tb, guest.editor(start).MarkMerged(guest.state, customer.id))}
}

// reviewQueues follows a customer from the first write to the erasure, with a crash after each commit.
func reviewQueues(t *testing.T, db Database) {
	q := newQueueTest(t, db)
	customer, guest, marker := newAuthor(rules.NewID(), nil), newAuthor(rules.NewID(), nil), newAuthor(rules.NewID(), nil)
	q.commit(deltaOnly(customer.beginCustomer(t, start, "apples")), guest.beginGuest(t, start, "figs"))
	q.dequeue(store.CustomerQueue, q.want(store.CustomerQueue, customer.id))

	q.commit(customer.addAt(t, start, "pears"), guest.addAt(t, start, "pears"))
	q.want(store.CustomerQueue)

	unaware := newAuthor(guest.id, guest.state)
	q.commit(login(t, customer, guest)...)
	reviewed := q.want(store.CustomerQueue, guest.id)

	// A late write does not show that the cart is merged. It arrives during the review of the login.
	late := deltaOnly(unaware.addAt(t, start, "plums"))
	q.commit(late)
	q.want(store.CustomerQueue, guest.id, guest.id)
	q.dequeue(store.CustomerQueue, reviewed)
	q.dequeue(store.CustomerQueue, reviewed)
	q.dequeue(store.CustomerQueue, q.want(store.CustomerQueue, guest.id))

	q.commit(late)
	q.want(store.CustomerQueue)
	q.want(store.ErasureQueue)

	erasure := customer.erase(t)
	q.commit(erasure, deltaOnly(marker.erase(t)))
	q.want(store.CustomerQueue, guest.id)
	wantPurge(t, q.store, start.AddDate(10, 0, 0), 1)
	q.dequeue(store.ErasureQueue, q.want(store.ErasureQueue, customer.id, marker.id))
	q.commit(erasure)
	q.want(store.ErasureQueue)
}

// reviewQueuesOfBusyCarts checks the entries of carts that one store writes repeatedly, and may therefore have cached.
func reviewQueuesOfBusyCarts(t *testing.T, db Database) {
	q := newQueueTest(t, db)
	snapshot := func(changes ...store.Change) {
		t.Helper()
		commit(t, q.store, changes...)
		wantPurge(t, q.store, start.AddDate(-1, 0, 0), 0) // writes the snapshots
	}
	customer, guest := newAuthor(rules.NewID(), nil), newAuthor(rules.NewID(), nil)
	snapshot(customer.beginCustomer(t, start, "apples"), guest.beginGuest(t, start, "figs"))
	before := q.store.Enqueued(store.CustomerQueue)
	snapshot(customer.addAt(t, start, "pears"), guest.addAt(t, start, "pears"))
	q.want(store.CustomerQueue, customer.id)
	if now := q.store.Enqueued(store.CustomerQueue); before == 0 || now != before {
		t.Errorf("Enqueued = %d after a new customer cart and %d after ordinary writes, want one positive number", before, now)
	}
	snapshot(login(t, customer, guest)...)
	snapshot(guest.addAt(t, start, "plums"), customer.addAt(t, start, "plums"))
	q.dequeue(store.CustomerQueue, q.want(store.CustomerQueue, customer.id, guest.id, guest.id))
	snapshot(customer.erase(t))
	q.want(store.CustomerQueue, guest.id)
	q.want(store.ErasureQueue, customer.id)
}

// reviewOfARange checks the methods that an audit uses.
func reviewOfARange(t *testing.T, db Database) {
	q := newQueueTest(t, db)
	customer, guest, beyond := newAuthor(rules.ID{1}, nil), newAuthor(rules.ID{2}, nil), newAuthor(rules.ID{3}, nil)
	commit(t, q.store, customer.beginCustomer(t, start, "apples"), guest.beginGuest(t, start, "figs"), beyond.beginCustomer(t, start, "figs"))
	commit(t, q.store, login(t, customer, guest)...)
	want := []rules.ID{customer.id, guest.id}
	for range 2 {
		if got, err := q.store.Reviewable(t.Context(), rules.ID{}, guest.id); err != nil || !slices.Equal(sortedIDs(got), want) {
			t.Fatalf("Reviewable = %v, %v; want %v", got, err, want)
		}
		wantPurge(t, q.store, start.AddDate(-1, 0, 0), 0) // writes the snapshots
	}
	if err := q.store.Enqueue(t.Context(), store.ErasureQueue, want); err != nil || q.store.Enqueued(store.ErasureQueue) == 0 {
		t.Fatalf("Enqueue = %v, and Enqueued = %d", err, q.store.Enqueued(store.ErasureQueue))
	}
	q.commit()
	q.want(store.ErasureQueue, want...)
}
