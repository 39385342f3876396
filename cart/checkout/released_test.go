package checkout_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/privacy"
	"cartd/cart/store"
)

func TestFallbacksOfAMinimalLedger(t *testing.T) {
	r := newShop(t).eu
	r.restart(func() {
		r.wrapLedger = func(l checkout.Ledger) checkout.Ledger { return struct{ checkout.Ledger }{l} }
	})
	deleted, merged := r.guest(add("A", 1), giveEmail), r.guest(add("A", 1), giveEmail)
	sales := []checkout.ID{must(r.complete(r.open(deleted))).ID, must(r.complete(r.open(merged))).ID}

	_, err := r.EraseCheckout(r.ctx, sales[0], privacy.EraseUnneededOptions)
	equal(t, "erasing a checkout is unsupported", strings.Contains(fmt.Sprint(err), "does not support erasing single checkouts"), true)
	_, err = r.HoldUsage(r.ctx, "sku:A")
	equal(t, "holds are unsupported", strings.Contains(fmt.Sprint(err), "cannot store holds"), true)
	equal(t, "reminders", len(must(r.Privacy().Reminders(r.ctx, "ada@example.com"))), 0)
	open := r.open(r.guest(add("A", 1)))
	equal(t, "an open checkout", must(r.Get(r.ctx, open, backEnd)).SoldBy, checkout.ID{})
	equal(t, "a canceled checkout", must(r.Cancel(r.ctx, open, backEnd)).State, checkout.Cancelled)

	equal(t, "deleting a cart", r.erase(deleted.cart, deleted.access), "")
	must(r.logIn(merged, customer("ada")))
	must(r.EraseCustomer(r.ctx, "ada", store.Default))
	r.w.sleep(time.Minute)
	for _, id := range sales {
		equal(t, "a sale has its email", r.hasEmail(id), false)
	}
}
