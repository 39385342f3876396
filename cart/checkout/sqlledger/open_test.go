package sqlledger_test

import (
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
)

// reopen opens the same offer again after some time, and returns by how much the checkout's expiry has moved.
func (s shop) reopen(o ledgertest.Offer, after time.Duration) time.Duration {
	s.Helper()
	again := earlier(o, -after)
	again.Row.ID = ledgertest.NewID()
	opened := s.Open(again).Row
	s.Equal("the reopened checkout", opened.Head, s.Get(o).Head)
	return opened.ExpiresAt.Sub(o.Row.ExpiresAt)
}

func TestReopeningExtendsACheckout(t *testing.T) {
	const half, late = checkout.DefaultTTL / 2, checkout.DefaultTTL - time.Second
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		s, backup, o := one(t), other(t), ledgertest.Fresh("")
		o.Key = ledgertest.NewID()
		s.Open(o)
		s.Equal("a replay", s.reopen(o, late), time.Duration(0))
		o.Key = checkout.Hash{}
		s.Equal("with half of the time left", s.reopen(o, half), time.Duration(0))
		s.StartPayment(o)
		s.Equal("during a payment", s.reopen(o, late), time.Duration(0))
		backup.join(s)
		s.FailPayment(o, 1)
		o.Key = ledgertest.NewID()
		s.Equal("after a decline", s.reopen(o, late), late)
		s.Equal("its replay", s.reopen(o, 2*late), late)

		o.Sale.Now = o.Row.ExpiresAt.Add(time.Minute)
		expired, err := s.l.Expire(t.Context(), o.Sale.Now, 9)
		s.Check(err)
		s.Equal("expired at the original time", expired, 0)
		s.Equal("a payment starts after the original time", s.StartPayment(o).Started, true)

		s.join(backup)
		backup.join(s)
		for _, s := range []shop{s, backup} {
			s.Equal("expiry after a join", s.Get(o).ExpiresAt, o.Row.ExpiresAt.Add(late))
			s.WantBlocked(earlier(o.Rival(), -checkout.LatePayment-checkout.DefaultTTL-half), o, 2)
		}
	})
}
