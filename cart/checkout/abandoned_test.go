package checkout_test

import (
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
)

func TestAbandonedCarts(t *testing.T) {
	const day = 24 * time.Hour
	rendered := 0
	w := newWorld(t, 1, checkout.Options{AbandonedAfter: day, CartJSON: func(*cart.View) []byte {
		rendered++
		return nil
	}})
	r := w.eu
	merged, bought, ada := r.guest(add("A", 1), giveEmail), r.guest(add("A", 1), giveEmail), customer("ada")
	must(r.logIn(merged, ada))
	must(r.complete(r.open(bought)))
	quiet, left := []holder{merged, bought, r.guest(add("A", 1)), r.guest(giveEmail)}, []holder{ada}
	for range 120 { // more than a page
		left = append(left, r.guest(add("A", 1), giveEmail))
	}
	w.exchange()
	after := func(d time.Duration, events int, of ...holder) {
		t.Helper()
		w.skip(d)
		w.sleep(62 * time.Second)
		for _, h := range of {
			equal(t, "events", w.ledger.told(h.cart, "abandoned"), events)
		}
	}
	after(day-time.Hour, 0, left...)
	w.us.do(ada, add("B", 1)) // the regions disagree on her last write

	w.eu.kill()
	w.us.kill()
	w.skip(3 * day)
	w.eu.boot()
	w.us.boot()
	w.route = only("Abandon", trip{back: never})
	after(0, 0, quiet...)
	w.route = prompt
	after(time.Minute, 0, quiet...)
	after(0, 1, left...)
	before := rendered
	after(day, 1, left...)
	equal(t, "carts that were looked at again", rendered-before, 0)

	r.do(ada, add("C", 1))
	after(day, 2, ada)
}
