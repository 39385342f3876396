package checkout_test

import (
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/privacy"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/testutil"
)

// newRegionOnSQLite returns a region that has a real ledger with webhooks, which nobody sends.
func newRegionOnSQLite(t *testing.T) (*region, *sqlledger.Ledger) {
	l := must(sqlite.Open(t.Context(), t.TempDir(), sqlledger.Options{Webhooks: true}))
	t.Cleanup(func() { must(0, l.Close()) })
	w := newShop(t)
	w.catalog = pricedAB
	w.eu.restart(func() {
		w.eu.wrapLedger = func(checkout.Ledger) checkout.Ledger { return l }
	})
	return w.eu, l
}

func (r *region) hasEmail(id checkout.ID) bool { return must(r.Get(r.ctx, id, backEnd)).Email != nil }

func TestShoppersDeletionKeepsTheOrderUntilTheShopHasIt(t *testing.T) {
	testutil.SkipUnlessLong(t)
	r, l := newRegionOnSQLite(t)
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
	r.w.sleep(30 * time.Second)
	equal(t, "the email is kept after the webhook", r.hasEmail(id), false)
	equal(t, "entries in the queue", len(r.stored.Queues[store.ErasureQueue]), 0)
}

func TestBackEndsDeletionKeepsTheOrderUntilTheShopHasIt(t *testing.T) {
	for name, purged := range map[string]bool{"stored cart": false, "purged cart": true} {
		t.Run(name, func(t *testing.T) {
			r, l := newRegionOnSQLite(t)
			paying, sold, unpaid := r.guest(add("A", 1), giveEmail), r.guest(add("A", 1), giveEmail), r.guest(add("A", 1), giveEmail)
			payingID, soldID, unpaidID := r.open(paying), r.open(sold), r.open(unpaid)
			must(r.pay(payingID))
			must(r.complete(soldID))
			if purged {
				r.restart(func() { clear(r.database) })
			}

			for _, h := range []owner{paying, sold, unpaid} {
				r.erase(h.cart, backEnd)
			}
			r.w.sleep(2 * time.Second)
			equal(t, "a pending payment keeps the email", r.hasEmail(payingID), true)
			equal(t, "an undelivered order keeps the email", r.hasEmail(soldID), true)
			equal(t, "an open checkout keeps the email", r.hasEmail(unpaidID), true)
			equal(t, "paying for it", reason(r.pay(unpaidID)), "")

			must(r.Cancel(r.ctx, unpaidID, backEnd))
			must(0, l.Discard(t.Context(), "checkout_completed_"+soldID.String()))
			r.w.sleep(time.Minute)
			if purged { // the store's queue has no entry for the cart
				must(l.Purge(t.Context(), r.Now(), 100))
			}
			r.w.sleep(time.Minute)
			equal(t, "the email is kept after the webhook", r.hasEmail(soldID), false)
			equal(t, "the email is kept after the cancellation", r.hasEmail(unpaidID), false)
			equal(t, "the payment still keeps the email", r.hasEmail(payingID), true)
		})
	}
}

func TestErasureOfAPersonDoesNotWait(t *testing.T) {
	r, _ := newRegionOnSQLite(t)
	h := r.guest(add("A", 1), giveEmail)
	id := r.open(h)
	must(r.pay(id))
	r.erase(h.cart, backEnd)
	r.w.sleep(2 * time.Second)

	must(0, r.EraseRecords(r.ctx, privacy.IDs{Carts: []rules.ID{h.cart}}))
	equal(t, "the email is kept", r.hasEmail(id), false)
	equal(t, "repeating the start of the payment", must(r.pay(id)).Attempt, 1)
	equal(t, "completing", reason(r.complete(id)), "")
}
