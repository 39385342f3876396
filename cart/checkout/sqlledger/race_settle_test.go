package sqlledger_test

import (
	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
)

// settlementRaces are about the requests that follow the start of an attempt.
var settlementRaces = races{
	"a reference meets an erasure": func(a arena, o ledgertest.Offer) {
		a.race(referencing(a.declined(o)), erasure(o.Row.Cart)).want(notFound)
	},
	"a tentative reference meets an erasure": func(a arena, o ledgertest.Offer) {
		a.race(tentativeReferencing(a.declined(o)), erasure(o.Row.Cart)).want(notFound)
	},
	"a watched reference meets an erasure": func(a arena, o ledgertest.Offer) {
		a.race(watchedReferencing(a.declined(managed(o))), erasure(o.Row.Cart)).want(notFound, "watches")
	},
	"a reference meets the next attempt": func(a arena, o ledgertest.Offer) {
		a.race(referencing(a.declined(o)), attempt(o)).want("open")
	},
	"a reference meets its retry": func(a arena, o ledgertest.Offer) {
		a.race(referencing(a.Reserve(o)), referencing(o)).want("open")
	},
	"a tentative reference meets a loss": func(a arena, o ledgertest.Offer) {
		a.overtake(tentativeReferencing(a.Reserve(o)), loss(o)).want("open")
	},
	"a failure meets the sale": func(a arena, o ledgertest.Offer) {
		a.race(failure(a.Reserve(o)), sale(o)).want("completed")
	},
	"a failure meets a sale that ignores holds": func(a arena, o ledgertest.Offer) {
		a.race(failure(a.Reserve(o)), sale(withoutHolds(o))).want("completed")
	},
	"a failure meets the purge of its sale": func(a arena, o ledgertest.Offer) {
		purge := transaction(a.Buy(o), "DELETE FROM cartd_ledger_checkouts WHERE id = @id")
		a.race(failure(o), purge).want(notFound)
	},
	"a failure meets its retry": func(a arena, o ledgertest.Offer) {
		a.race(failure(a.Reserve(o)), failure(o)).want("open")
	},
	"a failure meets the next attempt": func(a arena, o ledgertest.Offer) {
		a.race(failure(a.declined(o)), attempt(o)).want("open")
	},
	"a failure meets a processing payment": func(a arena, o ledgertest.Offer) {
		a.race(failureUnlessProcessing(a.Reserve(managed(o))), processing(o)).want("open")
	},
	"a late processing payment meets another attempt": func(a arena, o ledgertest.Offer) {
		old := a.Reserve(managed(lapsed(o)))
		a.overtake(processing(at(old, o.Sale.Now)), attempt(a.opened(o.Rival()))).want("", "processing", "reservations")
	},
	"a refund meets the sale": func(a arena, o ledgertest.Offer) {
		o = a.Reserve(managed(o))
		a.race(refund(o), sale(o)).want("owed: false")
	},
	"a restarted watch meets the sale": func(a arena, o ledgertest.Offer) {
		o = a.Reserve(managed(o))
		a.race(watchRestart(o), sale(o)).want("")
	},
	"the end of a watch meets its restart": func(a arena, o ledgertest.Offer) {
		lease := a.onlyLease(a.declined(managed(o)))
		keepingDue := at(o, lease.Until.Add(-checkout.MinWatchInterval))
		a.race(watchEnd(lease), watchRestart(keepingDue)).want("")
	},
	"the end of a watch meets its next lease": func(a arena, o ledgertest.Offer) {
		lease := a.onlyLease(a.declined(managed(o)))
		a.race(watchEnd(lease), leasing(lease.Until)).want("")
	},
	"an erasure meets the end of a watch": func(a arena, o ledgertest.Offer) {
		lease := a.onlyLease(a.declined(managed(o)))
		a.race(erasure(o.Row.Cart), watchEnd(lease)).want("", "checkouts", "offers", "outbox", "watches")
		a.Equal("watches", len(a.query(nil, "SELECT 1 FROM cartd_ledger_watches")), 0)
	},
}
