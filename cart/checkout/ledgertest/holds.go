package ledgertest

import (
	"crypto/rand"
	"errors"
	"sync/atomic"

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

// CheckedOpening returns the request with which a service opens o. Unlike o.Opening, it is refused unless the holds fit.
func (o Offer) CheckedOpening() checkout.Opening {
	o.Holds, o.Carts = o.Sale.Holds, []rules.ID{o.Row.Cart}
	return o.Opening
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

func openingWithHolds(s Shop) {
	unit := hold.Hold{Key: rand.Text(), Quantity: 1, Limit: 1}
	open := func(o Offer) (checkout.Inserted, error) { return s.Ledger.Insert(s.Context(), o.CheckedOpening()) }
	wantOpened := func(what string, o Offer, want checkout.Inserted) {
		got, err := open(o)
		s.Check(err)
		s.Equal(what, got, want)
	}

	first := Fresh("").WithHolds(unit)
	first.Key = NewID()
	tab := first.again(0)
	tab.Key = NewID()
	wantOpened("the first opening", first, checkout.Inserted{Row: first.Row, Created: true})
	wantOpened("its retry", first.again(0), checkout.Inserted{Row: first.Row, Created: true, Replayed: true})
	wantOpened("the same offer", tab, checkout.Inserted{Row: first.Row})

	erased := Fresh("").WithHolds(unit)
	s.Erase("", erased.Row.Cart)
	_, err := open(erased)
	s.Equal("opening of an erased cart", err, checkout.ErrErased)

	s.StartPayment(first)
	own := NewOffer("", first.Sale.Turns[0], NewID()).WithHolds(unit)
	wantOpened("an opening during the cart's own attempt", own, checkout.Inserted{Row: own.Row, Created: true})

	late := Fresh("").WithHolds(unit)
	late.Key = NewID()
	_, err = open(late)
	s.Equal("a late opening", usageIn(err), &hold.Usage{Pending: 1})
	s.Equal("its row", s.Get(late), checkout.Row{})

	s.FailPayment(first, 1)
	wantOpened("its retry after the attempt has failed", late, checkout.Inserted{Row: late.Row, Created: true})
}

// sellOut lets more buyers open, pay and complete at once than there are units.
func sellOut(s Shop) {
	const buyersEach, limit = 10, 20
	unit := hold.Hold{Key: rand.Text(), Quantity: 1, Limit: limit}
	var sold atomic.Int64
	race(func(int) {
		for range buyersEach {
			o := Fresh("").WithHolds(unit)
			_, err := s.Ledger.Insert(s.Context(), o.CheckedOpening())
			if err == nil {
				_, err = s.Ledger.StartPayment(s.Context(), o.Sale)
			}
			if usageIn(err) != nil {
				continue
			}

			s.Check(err)
			if head, _ := s.Sell(o); head.State == checkout.Completed {
				sold.Add(1)
			}
		}
	})

	usage, err := s.Ledger.HoldUsage(s.Context(), hold.HashOf(unit.Key))
	s.Check(err)
	s.Equal("sales and usage", []any{sold.Load(), usage}, []any{int64(limit), hold.Usage{Sold: limit}})
}
