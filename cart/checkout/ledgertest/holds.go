package ledgertest

import (
	"crypto/rand"
	"errors"

	"cartd/cart/checkout"
	"cartd/cart/hold"
	"cartd/cart/rules"
)

// WithHolds returns o with the given holds.
func (o Offer) WithHolds(holds ...hold.Hold) Offer {
	c, err := o.Row.Checkout()
	if err != nil {
		panic(err) // unreachable: NewOffer has encoded the row
	}
	c.Holds = hold.Merge(holds)
	o.Row = c.Row()
	o.Sale.Holds = c.Holds
	return o
}

// usageIn returns the usage that err reports for a hold that does not fit, or nil if it reports none.
func usageIn(err error) *hold.Usage {
	refusal, ok := errors.AsType[*hold.UnavailableError](err)
	if !ok {
		return nil
	}
	return new(refusal.Cause().Usage)
}

func holds(s Shop) {
	ctx := s.Context()
	unit := hold.Hold{Key: rand.Text(), Quantity: 1, Limit: 2}
	key := hold.HashOf(unit.Key)
	wantUsage := func(what string, want hold.Usage) {
		usage, err := s.Ledger.HoldUsage(ctx, key)
		s.Check(err)
		s.Equal(what, usage, want)

		usages, err := s.Ledger.HoldUsages(ctx, []hold.Hash{key, NewID()})
		s.Check(err)
		s.Equal(what+", among others", usages, map[hold.Hash]hold.Usage{key: want})
	}

	late := Fresh("").WithHolds(unit)
	s.Open(late)
	paying := s.Reserve(Fresh("").WithHolds(unit))
	s.Buy(Fresh("").WithHolds(unit))
	full := hold.Usage{Sold: 1, Pending: 1}
	wantUsage("usage at the limit", full)

	s.Equal("a check", usageIn(s.Ledger.CheckHolds(ctx, late.Sale.Holds, nil)), &full)
	s.Check(s.Ledger.CheckHolds(ctx, late.Sale.Holds, []rules.ID{paying.Row.Cart}))
	_, err := s.Ledger.StartPayment(ctx, late.Sale)
	s.Equal("a late attempt", usageIn(err), &full)
	_, _, err = s.Ledger.Sell(ctx, late.Sale)
	s.Equal("a late sale", usageIn(err), &full)
	s.Equal("the late checkout", s.Get(late).Head, late.Row.Head)

	s.FailPayment(paying, 1)
	wantUsage("usage after a failure", hold.Usage{Sold: 1})
	s.Equal("an attempt after the failure", s.StartPayment(late).Started, true)
	head, _ := s.Sell(late)
	s.Equal("the sale of the last unit", head.State, checkout.Completed)
	wantUsage("usage after the sale", hold.Usage{Sold: 2})
}
