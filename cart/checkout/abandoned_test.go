package checkout_test

import (
	"maps"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

func TestAbandonedCarts(t *testing.T) {
	const day = 24 * time.Hour
	rendered := 0
	w := newWorld(t, 1, checkout.Options{AbandonedAfter: day, CartJSON: func(*rules.View) []byte {
		rendered++
		return nil
	}})
	r := w.eu
	merged, bought, ada := r.guest(add("A", 1), giveEmail), r.guest(add("A", 1), giveEmail), customer("ada")
	must(r.logIn(merged, ada))
	must(r.complete(r.open(bought)))
	quiet, left := []owner{merged, bought, r.guest(add("A", 1)), r.guest(giveEmail)}, []owner{ada}
	for range 120 { // more than a page
		left = append(left, r.guest(add("A", 1), giveEmail))
	}
	w.exchange()
	after := func(d time.Duration, events int, of ...owner) {
		t.Helper()
		w.skip(d)
		w.sleep(62 * time.Second)
		for _, h := range of {
			equal(t, "events", w.ledger.countEvents(h.cart, "abandoned"), events)
		}
	}
	after(day-time.Hour, 0, left...)
	w.us.do(ada, add("B", 1)) // the regions disagree on the customer's last write

	w.eu.kill()
	w.us.kill()
	w.skip(3 * day)
	w.eu.boot()
	w.us.boot()
	w.route = only("Abandon", trip{response: never})
	after(0, 0, quiet...)
	w.route = prompt
	after(time.Minute, 0, quiet...)
	after(0, 1, left...)
	before := rendered
	after(day, 1, left...)
	equal(t, "carts rendered again", rendered-before, 0)

	r.do(ada, add("C", 1))
	after(day, 2, ada)
}

func remindingWorld(t *testing.T) *world {
	return newWorld(t, 1, checkout.Options{AbandonedAfter: time.Hour, CartJSON: func(*rules.View) []byte { return nil }})
}

func TestOpenCheckoutDefersTheReminder(t *testing.T) {
	for name, restart := range map[string]bool{"running": false, "restarted": true} {
		t.Run(name, func(t *testing.T) {
			w := remindingWorld(t)
			r := w.eu
			left, bought, idle := r.guest(add("A", 1), giveEmail), r.guest(add("A", 1), giveEmail), r.guest(add("A", 1), giveEmail)
			w.skip(50 * time.Minute)
			r.open(left)
			paying := r.open(bought)
			reminders := func(d time.Duration, want [3]int) {
				t.Helper()
				w.skip(d)
				w.sleep(2 * time.Minute)
				count := func(h owner) int { return w.ledger.countEvents(h.cart, "abandoned") }
				equal(t, "reminders", [3]int{count(left), count(bought), count(idle)}, want)
			}
			reminders(20*time.Minute, [3]int{0, 0, 1})
			r.guest(add("A", 1), giveEmail) // the search moves on
			must(r.complete(paying))
			if restart {
				r.kill()
				w.sleep(5 * time.Second)
				r.boot()
			}
			reminders(20*time.Minute, [3]int{0, 0, 1})
			reminders(20*time.Minute, [3]int{1, 0, 1}) // the checkout has expired
		})
	}
}

func TestRestoredCartIsClearedInsteadOfReported(t *testing.T) {
	w := remindingWorld(t)
	r := w.eu
	h := r.guest(add("A", 1), giveEmail)
	w.sleep(10 * time.Second)
	backup := maps.Clone(r.database)
	must(r.complete(r.open(h)))
	w.sleep(10 * time.Second)
	r.kill()
	w.sleep(5 * time.Second)
	r.database = backup
	r.boot()
	r.shows(h, "A=1")

	w.skip(time.Hour)
	w.sleep(2 * time.Minute)
	equal(t, "reminders", w.ledger.countEvents(h.cart, "abandoned"), 0)
	r.shows(h, "")
}
