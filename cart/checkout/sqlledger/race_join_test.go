package sqlledger_test

import (
	"context"
	"testing"

	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

var joinRaces = races{
	"a failure releases a hold that the other ledger has sold": func(a arena, o ledgertest.Offer) {
		other := onSQLite(a.TB.(*testing.T))
		other.Buy(o)
		soldHolds := request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
			return "", sqlledger.CopySoldHolds(l, ctx, other.l, func(int) {})
		}}

		a.race(failure(a.Reserve(o)), soldHolds).want("open", "payments", "reservations")
	},
}
