package sqlledger_test

import "cartd/cart/checkout/ledgertest"

// changedBySale returns the tables that every sale changes, and more.
func changedBySale(more ...string) []string {
	return append(more, "checkouts", "holds", "outbox", "sold", "turns", "uncleared")
}

var completionRaces = races{
	"the checkout is canceled": func(a arena, o ledgertest.Offer) {
		o = a.Reserve(managed(o))
		a.race(sale(o), cancellation(o)).want("cancelled")
	},
	"the checkout is sold": func(a arena, o ledgertest.Offer) {
		other := a.opened(o)
		other.Sale.OrderID = "another order"
		a.race(sale(o), sale(other)).want("completed")
	},
	"the checkout is sold without its holds": func(a arena, o ledgertest.Offer) {
		a.race(sale(a.Reserve(o)), sale(withoutHolds(o))).want("completed")
	},
	"a retry finds its watch resumed": func(a arena, o ledgertest.Offer) {
		o = a.Reserve(managed(o))
		a.Sell(o)
		a.race(sale(o), watchedReferencing(o)).want("completed")
	},
	"the checkout expires": func(a arena, o ledgertest.Offer) {
		a.race(sale(a.opened(o)), expiry(o)).want("completed", changedBySale("hold_counters")...)
	},
	"its attempt starts": func(a arena, o ledgertest.Offer) {
		a.race(sale(a.opened(o)), attempt(o)).want("completed", changedBySale("payments", "reservations")...)
		a.Equal("paid by", a.Get(o).Attempts.PaidBy, 1)
	},
	"its managed attempt starts": func(a arena, o ledgertest.Offer) {
		a.race(sale(a.opened(o)), attempt(managed(o))).want(reserved)
	},
	"its attempt fails": func(a arena, o ledgertest.Offer) {
		a.race(sale(a.Reserve(o)), failure(o)).want("completed", changedBySale("hold_counters")...)
	},
	"its payment is refunded": func(a arena, o ledgertest.Offer) {
		o = a.Reserve(managed(o))
		a.race(sale(o), refund(o)).want(refunded)
	},
	"an entry is sold": func(a arena, o ledgertest.Offer) {
		a.race(sale(a.opened(o)), sale(a.opened(o.Rival()))).want(sold)
	},
	"the cart is sold": func(a arena, o ledgertest.Offer) {
		a.race(sale(a.opened(o)), sale(a.opened(sameCart(o)))).want(sold)
	},
	"an entry is reserved": func(a arena, o ledgertest.Offer) {
		a.race(sale(a.opened(o)), attempt(a.opened(o.Rival()))).want(reserved)
	},
	"the cart is reserved": func(a arena, o ledgertest.Offer) {
		a.race(sale(a.opened(o)), attempt(a.opened(sameCart(o)))).want(reserved)
	},
	"a lapsed reservation is taken over": func(a arena, o ledgertest.Offer) {
		old := a.Reserve(lapsed(o))
		a.race(sale(at(old, o.Sale.Now)), attempt(a.opened(o.Rival()))).want(reserved)
	},
	"an entry is reserved by an attempt that has lapsed": func(a arena, o ledgertest.Offer) {
		old := a.opened(lapsed(o.Rival()))
		a.race(sale(a.opened(o)), attempt(old)).want("completed", changedBySale("hold_counters")...)
	},
	"an old attempt turns out to be processing": func(a arena, o ledgertest.Offer) {
		old := a.Reserve(managed(lapsed(o.Rival())))
		a.overtake(sale(a.opened(o)), processing(old)).want(reserved)
	},
	"an older release cancels the reserving checkout": func(a arena, o ledgertest.Offer) {
		cancelOnly := transaction(a.Reserve(o.Rival()), "UPDATE cartd_ledger_checkouts SET state = 'cancelled' WHERE id = @id")
		a.overtake(sale(a.opened(o)), cancelOnly).want("completed", changedBySale("hold_counters")...)
	},
	"a merge brings a second reservation": func(a arena, o ledgertest.Offer) {
		merge := sharing(a.opened(o.Rival()))
		a.overtake(sale(a.Reserve(o)), merge).want("completed", changedBySale("payments", "reservations")...)
	},
	"a merge brings a second slow payment": func(a arena, o ledgertest.Offer) {
		own, other := a.slowlyPaid(o), a.slowlyPaid(ledgertest.Fresh(""))
		a.overtake(sale(at(own, o.Sale.Now)), sharing(other)).want("completed", changedBySale("payments", "reservations", "watches")...)
	},
	"the last unit is sold": func(a arena, _ ledgertest.Offer) {
		a.race(sale(a.opened(lastUnit())), sale(a.opened(lastUnit()))).want(soldOut)
	},
	"the last unit is sold during an attempt without holds": func(a arena, _ ledgertest.Offer) {
		o := lastUnit()
		a.Reserve(withoutHolds(o))
		a.race(sale(o), sale(a.opened(lastUnit()))).want("completed", changedBySale("hold_counters", "payments", "reservations")...)
	},
	"the last unit is sold after an attempt without holds has lapsed": func(a arena, _ ledgertest.Offer) {
		o := lastUnit()
		a.Reserve(withoutHolds(o))
		a.race(sale(tooLate(o)), sale(a.opened(lastUnit()))).want(soldOut)
	},
	"a higher limit is used while a lapsed attempt keeps its unit": func(a arena, o ledgertest.Offer) {
		late := tooLate(a.Reserve(lastUnit()))
		a.overtake(sale(late), sale(a.opened(o))).want("completed", changedBySale("payments", "reservations")...)
	},
	"a loss is noticed": func(a arena, o ledgertest.Offer) {
		a.overtake(sale(a.opened(o)), loss(o)).want(paused)
	},
}
