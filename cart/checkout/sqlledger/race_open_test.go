package sqlledger_test

import (
	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
)

// nearExpiry is an age at which a repeated opening extends a checkout.
const nearExpiry = checkout.DefaultTTL * 3 / 4

var openingRaces = races{
	"the cart is erased": func(a arena, o ledgertest.Offer) {
		o.Key = ledgertest.NewID()
		a.race(opening(o), erasure(o.Row.Cart)).want(erased)
	},
	"the cart is erased before the second transaction": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		a.race(reopening(repeated(o, 0)), erasure(o.Row.Cart)).want(erased)
	},
	"the customer is erased": func(a arena, o ledgertest.Offer) {
		o.Marker = ledgertest.NewID()
		a.overtake(opening(o), erasure(o.Marker)).want(erased)
	},
	"an erasure is deferred": func(a arena, _ ledgertest.Offer) {
		paying := a.Reserve(ledgertest.Fresh(""))
		a.race(opening(sameCart(paying)), deletion(paying)).want(erased)
	},
	"the same offer is opened": func(a arena, o ledgertest.Offer) {
		a.race(opening(repeated(o, checkout.DefaultTTL/4)), opening(o)).want(existing)
	},
	"the key is used": func(a arena, o ledgertest.Offer) {
		o.Key = ledgertest.NewID()
		other := sameCart(o)
		other.Key = o.Key
		a.race(opening(o), opening(other)).want(replayed)
	},
	"the key is used before the second transaction": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		again, other := repeated(o, nearExpiry), sameCart(o)
		again.Key = ledgertest.NewID()
		other.Key = again.Key
		a.race(reopening(again), opening(other)).want(replayed)
	},
	"the key was used long ago": func(a arena, o ledgertest.Offer) {
		o.Key = ledgertest.NewID()
		old := earlier(sameCart(o), 2*checkout.KeyWindow)
		old.Key = o.Key
		a.race(opening(o), opening(old)).want(created, "checkouts", "offers", "openings", "outbox")
	},
	"a retry finds its checkout replaced": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		a.Cancel(o)
		o.Key = ledgertest.NewID()
		a.race(opening(o), opening(withoutKey(repeated(o, 0)))).want(existing, "openings")
	},
	"a retry finds its webhook delivered": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		a.overtake(opening(o), delivery("checkout_opened_"+o.Row.ID.String())).want(created)
	},
	"an attempt starts before an extension": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		a.race(reopening(repeated(o, nearExpiry)), attempt(o)).want(existing)
	},
	"an overdue predecessor is sold": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		a.race(reopening(repeated(o, checkout.DefaultTTL)), sale(o)).want(created, "checkouts", "offers", "outbox")
		a.Equal("state of the predecessor", a.Get(o).State, checkout.Completed)
	},
	"an overdue predecessor is canceled": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		a.race(reopening(repeated(o, checkout.DefaultTTL)), cancellation(o)).want(created, "checkouts", "offers", "outbox")
		a.Equal("state of the predecessor", a.Get(o).State, checkout.Cancelled)
	},
	"a node whose clock is ahead expires the predecessor": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		a.race(reopening(repeated(o, nearExpiry)), expiry(o)).want(created, "checkouts", "offers", "outbox")
	},
	"an overdue predecessor is extended": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		extension := reopening(repeated(o, nearExpiry))
		a.race(reopening(repeated(o, checkout.DefaultTTL)), extension).want(existing)
	},
}
