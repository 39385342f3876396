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

// enqueueErasures adds carts to the erasure queue of the region's database.
func (r *region) enqueueErasures(ids ...rules.ID) {
	must(0, r.stored.Open().Enqueue(context.Background(), store.ErasureQueue, ids))
}

// restart kills the region's node, calls meanwhile, and boots the node again.
func (r *region) restart(meanwhile func()) {
	r.kill()
	r.w.sleep(5 * time.Second)
	meanwhile()
	r.boot()
}

func TestQueuedErasureOutlivesACrash(t *testing.T) {
	r := newWorld(t, 1, checkout.Options{}).onSQLite().eu
	w := r.w
	for range 6000 { // more than a page
		r.enqueueErasures(rules.NewID())
	}
	h := r.guest(add("A", 1), giveEmail)
	sold := must(r.complete(r.open(h))).ID
	w.route = only("Erase", trip{request: never})
	equal(t, "erasing", r.erase(h.cart, h.access), "")
	r.restart(func() {})
	w.sleep(time.Minute)
	equal(t, "entries while the ledger hangs", len(r.stored.Queues[store.ErasureQueue]), 1)
	w.route = prompt
	w.sleep(time.Minute)
	equal(t, "the e-mail of the sale", must(r.Get(r.ctx, sold, backEnd)).Email, nil)
	equal(t, "erasures in the ledger", len(w.ledger.erased), 1)
	equal(t, "entries", len(r.stored.Queues[store.ErasureQueue]), 0)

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
	r := newWorld(t, 1, checkout.Options{}).onSQLite().eu
	var ids []rules.ID
	for range 5 {
		h := r.guest(add("A", 1), giveEmail)
		must(r.Cancel(r.ctx, r.open(h), backEnd))
		ids = append(ids, h.cart)
	}
	r.kill()
	r.w.sleep(5 * time.Second)
	r.enqueueErasures(ids...)
	picky := pickyLedger{r.options.Ledger.(routedLedger), ids[1]}
	r.wrapLedger = func(checkout.Ledger) checkout.Ledger { return picky }
	r.boot()
	r.w.sleep(time.Minute)
	equal(t, "erasures in the ledger", len(r.w.ledger.erased), 4)
	equal(t, "entries", len(r.stored.Queues[store.ErasureQueue]), 1)
}

// The purge that follows a sweep deletes the only link from a customer to a guest's order.
func TestCustomerCartIsSweptOnlyAfterItsGuestsAreAttributed(t *testing.T) {
	testutil.SkipUnlessLong(t)
	r := newWorld(t, 1, checkout.Options{ShareGuestOrders: true}).onSQLite().eu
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
	r.restart(func() {
		w.ahead, r.stored.Timers = rules.CustomerTimeToLive+rules.TimeToSweep+time.Hour, nil
		for range 10 { // so that the purge of the guest's cart is not unusually large, which would delay the sweep
			r.database[rules.NewID()] = &rules.State{Erased: true}
		}
	})
	equal(t, "swept while the ledger hangs", sweptAfter(65*time.Minute), false)
	w.route = prompt
	equal(t, "swept", sweptAfter(time.Hour), true)
	r.restart(func() { clear(r.database) })
	must(r.eraseAda())
	equal(t, "the e-mail of the sale", must(r.Get(r.ctx, sold, backEnd)).Email, nil)
}
