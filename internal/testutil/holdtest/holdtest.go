// Package holdtest adds holds to the offers of package ledgertest.
package holdtest

import (
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/hold"
)

// Of returns a function that makes holds on one key.
func Of(key string) func(quantity, limit int64) hold.Hold {
	return func(quantity, limit int64) hold.Hold { return hold.Hold{Key: key, Quantity: quantity, Limit: limit} }
}

// With returns o with the given holds.
func With(o ledgertest.Offer, holds ...hold.Hold) ledgertest.Offer {
	c, err := o.Row.Checkout()
	if err != nil {
		panic(err) // unreachable: ledgertest has encoded the row
	}
	c.Holds = hold.Merge(holds)
	o.Row = c.Row()
	o.Sale.Holds = c.Holds
	return o
}

// Fresh is like [ledgertest.Fresh], with holds.
func Fresh(customer string, holds ...hold.Hold) ledgertest.Offer {
	return With(ledgertest.Fresh(customer), holds...)
}
