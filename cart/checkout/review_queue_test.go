package checkout_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/testutil"
)

// erasureQueue is the erasure queue of a database. Its other queues are always empty.
type erasureQueue struct {
	entries []store.QueueEntry
	lastKey int64
}

// queuingStore adds an erasureQueue to a store.
type queuingStore struct {
	timedStore
	*erasureQueue
}

func (s queuingStore) Commit(ctx context.Context, changes []store.Change) error {
	if err := s.timedStore.Commit(ctx, changes); err != nil {
		return err
	}
	for _, c := range changes {
		if s.database[c.ID].Erased {
			_ = s.Enqueue(ctx, store.ErasureQueue, []rules.ID{c.ID})
		}
	}
	return nil
}

func (e *erasureQueue) Queued(_ context.Context, q store.Queue, after int64, limit int) ([]store.QueueEntry, error) {
	page := slices.DeleteFunc(slices.Clone(e.entries), func(e store.QueueEntry) bool { return e.Key <= after || q != store.ErasureQueue })
	return page[:min(limit, len(page))], nil
}

func (e *erasureQueue) Enqueue(_ context.Context, _ store.Queue, ids []rules.ID) error {
	for _, id := range ids {
		e.lastKey++
		e.entries = append(e.entries, store.QueueEntry{Key: e.lastKey, ID: id})
	}
	return nil
}

func (e *erasureQueue) Dequeue(_ context.Context, _ store.Queue, entries []store.QueueEntry) error {
	e.entries = slices.DeleteFunc(e.entries, func(e store.QueueEntry) bool { return slices.Contains(entries, e) })
	return nil
}

func (*erasureQueue) Enqueued(store.Queue) int64 { return 0 }

func (*erasureQueue) Reviewable(context.Context, rules.ID, rules.ID) ([]rules.ID, error) {
	return nil, nil
}

// restart kills the region's node, calls meanwhile, and boots the node again.
func (r *region) restart(meanwhile func()) {
	r.kill()
	r.w.sleep(5 * time.Second)
	meanwhile()
	r.boot()
}

func newQueuingRegion(t *testing.T, o checkout.Options) *region {
	r := newWorld(t, 1, o).onSQLite().eu
	r.restart(func() { r.queue = new(erasureQueue) })
	return r
}

func TestQueuedErasureOutlivesACrash(t *testing.T) {
	r := newQueuingRegion(t, checkout.Options{})
	w := r.w
	for range 6000 { // more than a page
		_ = r.queue.Enqueue(r.ctx, store.ErasureQueue, []rules.ID{rules.NewID()})
	}
	h := r.guest(add("A", 1), giveEmail)
	sold := must(r.complete(r.open(h))).ID
	w.route = only("Erase", trip{request: never})
	equal(t, "erasing", r.erase(h.cart, h.access), "")
	r.restart(func() {})
	w.sleep(time.Minute)
	equal(t, "entries while the ledger hangs", len(r.queue.entries), 1)
	w.route = prompt
	w.sleep(time.Minute)
	equal(t, "the e-mail of the sale", must(r.Get(r.ctx, sold, backEnd)).Email, nil)
	equal(t, "erasures in the ledger", len(w.ledger.erased), 1)
	equal(t, "entries", len(r.queue.entries), 0)

	calls := 0
	r.restart(func() {
		w.route = func(method string) trip {
			if method == "Known" {
				calls++
			}
			return prompt(method)
		}
	})
	w.sleep(time.Minute)
	equal(t, "lookups of erased carts after another start", calls, 0)
}

// pickyLedger rejects every erasure that includes one cart.
type pickyLedger struct {
	routedLedger
	rejected rules.ID
}

func (l pickyLedger) EraseDeleted(ctx context.Context, carts []rules.ID, now time.Time) ([]rules.ID, error) {
	if slices.Contains(carts, l.rejected) {
		return nil, errDead
	}
	return l.routedLedger.EraseDeleted(ctx, carts, now)
}

func TestRejectedErasureDoesNotBlockOthers(t *testing.T) {
	r := newQueuingRegion(t, checkout.Options{})
	var ids []rules.ID
	for range 5 {
		h := r.guest(add("A", 1), giveEmail)
		r.open(h)
		ids = append(ids, h.cart)
	}
	r.kill()
	r.w.sleep(5 * time.Second)
	_ = r.queue.Enqueue(r.ctx, store.ErasureQueue, ids)
	picky := pickyLedger{r.options.Ledger.(routedLedger), ids[1]}
	r.wrapLedger = func(checkout.Ledger) checkout.Ledger { return picky }
	r.boot()
	r.w.sleep(time.Minute)
	equal(t, "erasures in the ledger", len(r.w.ledger.erased), 4)
	equal(t, "entries", len(r.queue.entries), 1)
}

// The purge that follows a sweep deletes the only link from a customer to a guest's order.
func TestCustomerCartIsSweptOnlyAfterItsGuestsAreAttributed(t *testing.T) {
	testutil.SkipUnlessLong(t)
	r := newQueuingRegion(t, checkout.Options{ShareGuestOrders: true})
	w, ada := r.w, customer("ada")
	h := r.guest(add("A", 1), giveEmail)
	sold := must(r.complete(r.open(h))).ID
	must(r.logIn(h, ada))
	sweptAfter := func(d time.Duration) bool {
		w.sleep(d)
		_, swept := rules.PurgeTime(r.database[ada.cart])
		return swept
	}
	w.us.kill()
	w.onlyEU, w.route = true, only("Attribute", trip{request: never})
	w.sleep(5 * time.Second)
	r.restart(func() { w.ahead, r.purgeTimers = rules.CustomerTimeToLive+rules.TimeToSweep+time.Hour, nil })
	equal(t, "swept while the ledger hangs", sweptAfter(65*time.Minute), false)
	w.route = prompt
	equal(t, "swept", sweptAfter(time.Hour), true)
	r.restart(func() { clear(r.database) })
	must(r.eraseCustomer("ada"))
	equal(t, "the e-mail of the sale", must(r.Get(r.ctx, sold, backEnd)).Email, nil)
}
