package sqlledger_test

import "cartd/cart/checkout/ledgertest"

var cancellationRaces = races{
	"the checkout is sold": func(a arena, o ledgertest.Offer) {
		a.race(cancellation(a.opened(o)), sale(o)).want("completed")
	},
	"the checkout is sold before the shopper cancels": func(a arena, o ledgertest.Offer) {
		a.race(shoppersCancellation(a.opened(o)), sale(o)).want("completed")
	},
	"the checkout is canceled": func(a arena, o ledgertest.Offer) {
		a.race(cancellation(a.Reserve(o)), cancellation(o)).want("cancelled")
	},
	// An attempt does not change the checkout's row, so an UPDATE that has waited for it does not check its condition again.
	"an attempt starts before the shopper cancels": func(a arena, o ledgertest.Offer) {
		a.race(shoppersCancellation(a.opened(o)), attempt(o)).want("open")
	},
	"an attempt starts before an erasure cancels": func(a arena, o ledgertest.Offer) {
		a.race(erasuresCancellation(a.opened(o)), attempt(o)).want("open")
	},
	"the checkout is sold before an erasure cancels": func(a arena, o ledgertest.Offer) {
		a.race(erasuresCancellation(a.opened(o)), sale(o)).want("completed")
	},
	"an attempt starts before a back end cancels": func(a arena, o ledgertest.Offer) {
		a.race(cancellation(a.opened(o)), attempt(o)).want("cancelled", "checkouts", "hold_counters", "holds", "outbox", "reservations")
	},
	"the attempt fails": func(a arena, o ledgertest.Offer) {
		a.race(shoppersCancellation(a.Reserve(o)), failure(o)).want("cancelled", "checkouts", "outbox")
	},
	"a checkout with a lapsed attempt expires": func(a arena, o ledgertest.Offer) {
		late := shoppersCancellation(tooLate(a.Reserve(o)))
		a.race(late, expiry(o)).want("cancelled", "checkouts", "hold_counters", "holds", "outbox", "reservations")
	},
	"a late payment turns out to be processing": func(a arena, o ledgertest.Offer) {
		late := shoppersCancellation(tooLate(a.Reserve(managed(o))))
		a.race(late, processing(o)).want("open")
	},
}
