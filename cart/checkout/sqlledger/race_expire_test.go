package sqlledger_test

import "cartd/cart/checkout/ledgertest"

var expiryRaces = races{
	"the checkout is sold": func(a arena, o ledgertest.Offer) {
		a.race(expiry(a.opened(o)), sale(o)).want("0 expired")
	},
	"the checkout is canceled": func(a arena, o ledgertest.Offer) {
		a.race(expiry(a.opened(o)), cancellation(o)).want("0 expired")
	},
	"the checkout is extended": func(a arena, o ledgertest.Offer) {
		a.race(expiry(a.opened(o)), reopening(repeated(o, nearExpiry))).want("0 expired")
	},
	"another node expires it": func(a arena, o ledgertest.Offer) {
		a.race(expiry(a.opened(o)), expiry(o)).want("0 expired")
	},
	"an attempt is tried after another checkout has bought": func(a arena, o ledgertest.Offer) {
		a.Open(o)
		a.Buy(o.Rival())
		a.race(expiry(o), attempt(at(o, o.Row.ExpiresAt))).want("1 expired", "checkouts")
	},
}
