package ledgertest

import (
	"errors"

	"cartd/cart/checkout"
)

func watches(s Shop) {
	ctx := s.Context()
	o := Fresh("")
	o.Sale.Watched, o.Sale.FieldsHash = true, "fields"
	s.Reserve(o)
	want := checkout.Watch{Attempt: 1, StartedAt: o.Sale.Now, Live: true, FieldsHash: "fields"}
	s.Equal("watches after the start", s.Get(o).Watches, []checkout.Watch{want})

	due, err := s.Ledger.Due(ctx, o.Sale.Now.Add(checkout.MinWatchInterval), checkout.ID{}, 1)
	s.Check(err)
	s.Equal("a watch is due", due.Watches, true)

	head, err := s.Ledger.SetWatchedReference(ctx, o.Row.ID, 1, "pi_1", o.Sale.Now)
	s.Check(err)
	want.Reference = "pi_1"
	s.Equal("the attempt's reference", head.Attempts.Reference, "pi_1")
	s.Equal("watches with a reference", s.Get(o).Watches, []checkout.Watch{want})
	_, err = s.Ledger.SetWatchedReference(ctx, o.Row.ID, 2, "pi_2", o.Sale.Now)
	s.Equal("an attempt without a watch is rejected", errors.Is(err, checkout.ErrNoWatchTable), true)

	head, err = s.Ledger.FailUnlessProcessing(ctx, o.Row.ID, 1)
	s.Check(err)
	s.Equal("the failed attempt", head.Attempts.Failed, 1)

	s.StartPayment(o)
	o.Sale.Attempt = 2
	s.Sell(o)
	s.Check(s.Ledger.RestartWatches(ctx, o.Row.ID, []int{1, 2}, o.Sale.Now))
	s.Equal("watches after the sale", s.Get(o).Watches, []checkout.Watch{want, {Attempt: 2, StartedAt: o.Sale.Now}})
}
