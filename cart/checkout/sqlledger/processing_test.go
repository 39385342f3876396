package sqlledger_test

import (
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/rules"
)

const tenDays = 10 * 24 * time.Hour

// oldDebit returns an offer whose payment has been processing for ten days.
func (s shop) oldDebit() ledgertest.Offer {
	o := s.watched(earlier(ledgertest.Fresh(""), tenDays))
	s.Check(s.l.RecordProcessing(s.Context(), o.Row.ID, 1, false, o.Sale.Now))
	o.Sale.Now = o.Sale.Now.Add(tenDays)
	return o
}

func (s shop) purgeNow() {
	_, err := s.l.Purge(s.Context(), time.Now(), 100)
	s.Check(err)
}

func TestProcessingAttemptStaysPending(t *testing.T) {
	onBoth(t, func(t *testing.T, open, other func(*testing.T) shop) {
		original, restored := open(t), other(t)
		o := original.oldDebit()
		_, err := restored.l.Join(t.Context(), original.l, nil)
		restored.Check(err)
		for _, s := range []shop{original, restored} {
			s.purgeNow()
			_, err := s.l.FailUnlessProcessing(t.Context(), o.Row.ID, 1)
			s.Check(err)
			head, err := s.l.CancelUnlessPending(t.Context(), o.Row.ID, o.Sale.Now)
			s.Check(err)
			s.Equal("pending", head.Pending(o.Sale.Now), true)
			s.WantBlocked(o.Rival(), o, 1)

			deferred, err := s.l.EraseDeleted(t.Context(), []rules.ID{o.Row.Cart}, o.Sale.Now)
			s.Check(err)
			s.Equal("deferred erasures", len(deferred), 1)
			stats, err := s.l.Stats(t.Context())
			s.Check(err)
			s.Equal("pending, overdue and slow", []int64{stats.PendingPayments, stats.OverduePayments, stats.SlowPayments}, []int64{1, 1, 1})

			s.Equal("state", s.sellLatest(o).State, checkout.Completed)
			s.purgeNow()
			s.Equal("rows after the purge", len(s.query(nil, "SELECT 1 FROM cartd_ledger_processing")), 0)
		}
	})
}

func TestLapsedReservationDoesNotReturn(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		o := s.watched(earlier(ledgertest.Fresh(""), tenDays))
		s.Check(s.l.RecordProcessing(t.Context(), o.Row.ID, 1, false, time.Now()))
		s.Equal("pending", s.Get(o).Pending(time.Now()), false)
		s.Buy(o.Rival())
	})
}

// Release 0.6.0 purges every reservation after a week.
func TestDebitWhoseReservationWasPurged(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		o := s.oldDebit()
		s.query(nil, "DELETE FROM cartd_ledger_reservations")
		s.Equal("pending", s.Get(o).Pending(o.Sale.Now), false)
		rival := s.Reserve(o.Rival())
		_, _, err := s.l.Sell(t.Context(), o.Sale)
		s.Equal("the sale", err, &checkout.PaymentPendingError{Checkout: rival.Row.ID, Attempt: 1})
		s.Equal("the refund", s.refund(o, 1), "withheld")
	})
}

func TestRefundThatWasDueInTimeStaysOwed(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		o := s.watched(ledgertest.Fresh(""))
		s.Cancel(o)
		s.Equal("at first", s.refund(o, 1), "owed")
		o.Sale.Now = o.Sale.Now.Add(tenDays)
		s.Equal("later", s.refund(o, 1), "owed")
	})
}

func TestDebitsOfMergedLedgersDoNotBlockEachOther(t *testing.T) {
	onBoth(t, func(t *testing.T, open, other func(*testing.T) shop) {
		s, second := open(t), other(t)
		o := s.oldDebit()
		rival := second.watched(earlier(o.Rival(), tenDays))
		second.Check(second.l.RecordProcessing(t.Context(), rival.Row.ID, 1, false, rival.Sale.Now))
		_, err := s.l.Join(t.Context(), second.l, nil)
		s.Check(err)
		s.Equal("state", s.sellLatest(o).State, checkout.Completed)
	})
}
