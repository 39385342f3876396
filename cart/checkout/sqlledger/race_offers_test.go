package sqlledger_test

import (
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/internal/testutil/holdtest"
)

// repeated returns the same offer with a new id, opened later.
func repeated(o ledgertest.Offer, after time.Duration) ledgertest.Offer {
	o.Row.ID = ledgertest.NewID()
	o.Sale.ID = o.Row.ID
	return earlier(o, -after)
}

// sameCart returns another offer that needs the sale number of o, but none of its entries.
func sameCart(o ledgertest.Offer) ledgertest.Offer {
	return ledgertest.NewOffer(o.Row.Customer, o.Sale.Turns[0], ledgertest.NewID())
}

// at returns o with another time for its requests.
func at(o ledgertest.Offer, now time.Time) ledgertest.Offer {
	o.Sale.Now = now
	return o
}

// tooLate returns o with its requests after the period for late payments.
func tooLate(o ledgertest.Offer) ledgertest.Offer {
	return at(o, o.Row.ExpiresAt.Add(checkout.LatePayment+time.Second))
}

// managed returns o with watches for its attempts. Its sale names the first.
func managed(o ledgertest.Offer) ledgertest.Offer {
	o.Sale.Watched = true
	o.Sale.Attempt = 1
	return o
}

// withoutKey returns o without an idempotency key.
func withoutKey(o ledgertest.Offer) ledgertest.Offer {
	o.Key = checkout.Hash{}
	return o
}

// withoutHolds returns o as a release that does not know holds would pay or complete it.
func withoutHolds(o ledgertest.Offer) ledgertest.Offer {
	o.Sale.Holds = nil
	return o
}

// lapsed moves o so far into the past that its period for late payments has ended.
func lapsed(o ledgertest.Offer) ledgertest.Offer {
	return earlier(o, checkout.DefaultTTL+checkout.LatePayment+time.Hour)
}

// lastUnit returns an offer for a product of which there is only one.
func lastUnit() ledgertest.Offer { return holdtest.Fresh("", shoe(1, 1)) }

func (a arena) opened(o ledgertest.Offer) ledgertest.Offer {
	a.Helper()
	a.Open(o)
	return o
}

// slowlyPaid opens o long ago, with an attempt whose payment is processing.
func (a arena) slowlyPaid(o ledgertest.Offer) ledgertest.Offer {
	a.Helper()
	o = a.Reserve(managed(lapsed(o)))
	_, err := processing(o).run(a.Context(), a.l)
	a.Check(err)
	return o
}

// declined opens o, and starts and fails its first attempt.
func (a arena) declined(o ledgertest.Offer) ledgertest.Offer {
	a.Helper()
	a.FailPayment(a.Reserve(o), 1)
	return o
}

func (a arena) onlyLease(o ledgertest.Offer) checkout.WatchLease {
	a.Helper()
	leases := a.leaseWatches(o.Sale.Now.Add(checkout.MinWatchInterval))
	if len(leases) != 1 {
		a.Fatalf("got %d leases, want 1", len(leases))
	}
	return leases[0]
}
