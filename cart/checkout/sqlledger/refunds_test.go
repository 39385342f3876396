package sqlledger_test

import (
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

// replacedDebit returns an offer whose first attempt has failed. Its clock is a day past the period for late payments.
func (s shop) replacedDebit() ledgertest.Offer {
	s.Helper()
	o := s.watched(ledgertest.Fresh(""))
	s.FailPayment(o, 1)
	o.Sale.Now = o.Row.ExpiresAt.Add(checkout.LatePayment + 24*time.Hour)
	return o
}

// payAt starts the next attempt of an open offer, which completes the checkout at the given time.
func (s shop) payAt(o ledgertest.Offer, at time.Time) {
	s.Helper()
	o.Sale.Now = o.Row.CreatedAt
	o.Sale.Attempt = s.StartPayment(o).Head.Attempts.Started
	s.sellAt(o, at)
}

func (s shop) sellAt(o ledgertest.Offer, at time.Time) {
	s.Helper()
	o.Sale.Now = at
	head, _ := s.Sell(o)
	s.Equal("state after the sale", head.State, checkout.Completed)
}

func TestLateRefundNeedsAnotherPayer(t *testing.T) {
	type offer = ledgertest.Offer
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		same := func(o offer) offer { return o }
		rival := func(o offer) offer {
			other := o.Rival()
			other.Row.ExpiresAt = o.Sale.Now // only the debit's own expiry counts
			s.Open(other)
			return other
		}
		declinedRival := func(o offer) offer {
			other := s.Reserve(o.Rival())
			s.FailPayment(other, 1)
			return other
		}
		otherLines := func(o offer) offer {
			other := ledgertest.NewOffer("", o.Sale.Turns[0], ledgertest.NewID())
			s.Open(other)
			return other
		}

		for name, c := range map[string]struct {
			sold     func(debit offer) offer
			complete func(offer, time.Time)
			delay    time.Duration // after the period for late payments
			want     string
		}{
			"next attempt":           {same, s.payAt, 0, "owed"},
			"rival":                  {rival, s.payAt, 0, "owed"},
			"late next attempt":      {same, s.payAt, time.Millisecond, "withheld"},
			"late rival":             {rival, s.payAt, time.Millisecond, "withheld"},
			"by hand":                {same, s.sellAt, 0, "withheld"},
			"rival by hand":          {rival, s.sellAt, 0, "withheld"},
			"declined rival by hand": {declinedRival, s.sellAt, 0, "withheld"},
			"other lines":            {otherLines, s.payAt, 0, "withheld"},
		} {
			debit := s.replacedDebit()
			c.complete(c.sold(debit), debit.Row.ExpiresAt.Add(checkout.LatePayment+c.delay))
			s.Equal(name, s.refund(debit, 1), c.want)

			debit.Sale.Now = debit.Sale.Now.Add(checkout.RefundReviewPeriod)
			s.Equal(name+", a month later", s.refund(debit, 1), c.want)
		}
	})
}

func TestRefundStaysWithheldDespiteAnotherPayer(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		listed := s.replacedDebit()
		s.payAt(listed, listed.Row.ExpiresAt)
		s.Equal("refund of the order's own payment", s.refund(listed, 2), "none")

		// Release 0.7.0 withholds every late refund.
		s.query(sqlledger.Args{"now": listed.Sale.Now.UnixMilli()},
			"UPDATE cartd_ledger_watches SET refund_since = @now, withheld = TRUE WHERE attempt = 1")
		s.Equal("refund during the review", s.refund(listed, 1), "withheld")

		listed.Sale.Now = listed.Sale.Now.Add(checkout.RefundReviewPeriod)
		s.endWatches(listed.Sale.Now)
		s.restart(listed, listed.Sale.Now, 1)
		s.Equal("refund after the review", s.refund(listed, 1), "withheld")

		older := ledgertest.Fresh("")
		older.Sale.Now = time.Now().Add(-time.Minute)
		s.FailPayment(s.watched(older), 1)
		s.payAt(older, older.Row.ExpiresAt)
		s.accept()
		older.Sale.Now = older.Row.ExpiresAt.Add(2 * checkout.LatePayment)
		s.Equal("refund after a loss", s.refund(older, 1), "withheld")
	})
}
