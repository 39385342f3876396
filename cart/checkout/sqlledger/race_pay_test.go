package sqlledger_test

import "cartd/cart/checkout/ledgertest"

var paymentRaces = races{
	"the checkout is canceled": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		a.race(attempt(managed(o)), cancellation(o)).want("cancelled")
	},
	"the cart is deleted": func(a arena, _ ledgertest.Offer) {
		o := a.opened(ledgertest.Fresh(""))
		a.race(attempt(o), deletion(at(o, o.Row.ExpiresAt))).want(erased)
	},
	"the checkout is sold": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		a.race(attempt(o), sale(o)).want("completed")
	},
	"the checkout expires": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		a.race(attempt(o), expiry(o)).want("expired")
	},
	"another attempt starts": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		a.race(attempt(managed(o)), attempt(managed(o))).want("open")
	},
	"the previous attempt fails at the expiry time": func(a arena, o ledgertest.Offer) {
		a.Reserve(o)
		a.race(attempt(at(o, o.Row.ExpiresAt)), failure(o)).want("open")
	},
	"an entry is sold": func(a arena, o ledgertest.Offer) {
		a.race(attempt(a.opened(o)), sale(a.opened(o.Rival()))).want(sold)
	},
	"the cart is sold": func(a arena, o ledgertest.Offer) {
		a.race(attempt(a.opened(o)), sale(a.opened(sameCart(o)))).want(sold)
	},
	"an entry is reserved": func(a arena, o ledgertest.Offer) {
		a.race(attempt(a.opened(o)), attempt(a.opened(o.Rival()))).want(reserved)
	},
	"the cart is reserved": func(a arena, o ledgertest.Offer) {
		a.race(attempt(a.opened(o)), attempt(a.opened(sameCart(o)))).want(reserved)
	},
	"the keys of an overdue checkout are sold": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		rival := a.opened(ledgertest.NewOffer("", o.Sale.Turns[0], o.Sale.Keys...))
		a.overtake(attempt(at(o, o.Row.ExpiresAt)), sale(rival)).want("open")
	},
	"the keys of an overdue checkout are reserved": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		a.overtake(attempt(at(o, o.Row.ExpiresAt)), attempt(a.opened(o.Rival()))).want("open")
	},
	"the last unit is taken": func(a arena, _ ledgertest.Offer) {
		a.race(attempt(a.opened(lastUnit())), attempt(a.opened(lastUnit()))).want(soldOut)
	},
	"an older release fails the previous attempt and keeps its holds": func(a arena, o ledgertest.Offer) {
		fail := transaction(a.Reserve(o), "UPDATE cartd_ledger_payments SET failed = started", "DELETE FROM cartd_ledger_reservations")
		a.overtake(attempt(o), fail).want(started, "attempts", "payments", "reservations")
	},
	"a loss is noticed after the expiry time": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		a.overtake(attempt(at(o, o.Row.ExpiresAt)), loss(o)).want("open")
	},
	"a loss is noticed": func(a arena, o ledgertest.Offer) {
		a.overtake(attempt(a.opened(o)), loss(o)).want(paused)
	},
}
