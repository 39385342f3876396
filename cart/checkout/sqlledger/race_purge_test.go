package sqlledger_test

import (
	"context"

	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

// These races are about holds that have lost their reservation.
var purgeRaces = races{
	"a new attempt needs the hold": func(a arena, o ledgertest.Offer) {
		a.race(holdPurge(a.unreserved(o)), attempt(o)).want("")
	},
	"the checkout is sold": func(a arena, o ledgertest.Offer) {
		a.race(holdPurge(a.unreserved(o)), sale(o)).want("")
	},
	"another node releases the hold": func(a arena, o ledgertest.Offer) {
		a.race(holdPurge(a.unreserved(o)), holdPurge(o)).want("")
	},
}

// holdPurge is a purge whose second transaction, which settles the holds, is contested.
func holdPurge(o ledgertest.Offer) request {
	return request{earlierWrites: 1, run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		_, err := l.Purge(ctx, o.Sale.Now, 10)
		return "", err
	}}
}

// unreserved opens o, and ends its attempt as a release that does not know holds would.
func (a arena) unreserved(o ledgertest.Offer) ledgertest.Offer {
	a.Helper()
	a.Reserve(o)
	_, err := transaction(o,
		"UPDATE cartd_ledger_payments SET failed = started WHERE checkout = @id",
		"DELETE FROM cartd_ledger_reservations WHERE checkout = @id",
	).run(a.Context(), a.l)
	a.Check(err)
	return o
}
