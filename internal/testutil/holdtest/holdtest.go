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

// Fresh is like [ledgertest.Fresh], with holds.
func Fresh(customer string, holds ...hold.Hold) ledgertest.Offer {
	return ledgertest.Fresh(customer).WithHolds(holds...)
}
