package checkout_test

import (
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/internal/testutil"
)

// newRegionOnSQLite returns a region that has a real ledger with webhooks, which nobody sends.
func newRegionOnSQLite(t *testing.T, queue *erasureQueue) (*region, *sqlledger.Ledger) {
	l := must(sqlite.Open(t.Context(), t.TempDir(), sqlledger.Options{Webhooks: true}))
	t.Cleanup(func() { must(0, l.Close()) })
	w := newShop(t)
	w.catalog = pricedAB
	w.eu.restart(func() {
		w.eu.queue = queue
		w.eu.wrapLedger = func(checkout.Ledger) checkout.Ledger { return l }
	})
	return w.eu, l
}

func (r *region) hasEmail(id checkout.ID) bool { return must(r.Get(r.ctx, id, backEnd)).Email != nil }

func TestShoppersDeletionKeepsTheOrderUntilTheShopHasIt(t *testing.T) {
	testutil.SkipUnlessLong(t)
	for name, c := range map[string]struct {
		queue    *erasureQueue
		erasedIn time.Duration
	}{
		"with an erasure queue": {new(erasureQueue), 30 * time.Second},
		"with reviews":          {nil, 61 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			r, l := newRegionOnSQLite(t, c.queue)
			h := r.guest(add("A", 1), giveEmail)
			id := r.open(h)
			must(r.pay(id))
			equal(t, "deleting", r.erase(h.cart, h.access), "")
			r.w.sleep(time.Minute)
			r.restart(func() {})
			r.w.sleep(time.Minute)
			equal(t, "the response of the completion has the email", must(r.complete(id)).Email != nil, true)
			r.w.sleep(time.Minute)
			equal(t, "the email is kept for the webhook", r.hasEmail(id), true)

			must(0, l.Discard(t.Context(), "checkout_completed_"+id.String()))
			r.w.sleep(c.erasedIn)
			equal(t, "the email is kept after the webhook", r.hasEmail(id), false)
			if c.queue != nil {
				equal(t, "entries in the queue", len(c.queue.entries), 0)
			}
		})
	}
}

func TestBackEndsErasureDoesNotWait(t *testing.T) {
	r, _ := newRegionOnSQLite(t, new(erasureQueue))
	direct, deleted := r.guest(add("A", 1), giveEmail), r.guest(add("A", 1), giveEmail)
	ids := []checkout.ID{r.open(direct), r.open(deleted)}
	for _, id := range ids {
		must(r.pay(id))
	}
	r.erase(deleted.cart, deleted.access)
	r.w.sleep(time.Minute)
	r.erase(direct.cart, backEnd)
	r.erase(deleted.cart, backEnd)
	r.w.sleep(2 * time.Second)
	for _, id := range ids {
		equal(t, "the email is kept", r.hasEmail(id), false)
	}
}
