package sqlledger_test

import (
	"fmt"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

func (s shop) pendingPayments() int64 {
	s.Helper()
	stats, err := s.l.Stats(s.Context())
	s.Check(err)
	return stats.PendingPayments
}

func TestJoinOfPaymentAttempts(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		live, backup := one(t), other(t)
		fresh := func() ledgertest.Offer { return live.Reserve(ledgertest.Fresh("")) }
		pending, failed, retried, sold, cancelled := fresh(), fresh(), fresh(), fresh(), fresh()
		erasedPending, erasedFailed := live.Reserve(ledgertest.Fresh("eve")), live.Reserve(ledgertest.Fresh("eve"))
		all := []ledgertest.Offer{pending, failed, retried, sold, cancelled, erasedPending, erasedFailed}
		for _, o := range all {
			live.SetReference(o, 1, "first")
		}
		backup.Equal("copied", backup.join(live).Checkouts, len(all))
		backup.WantBlocked(pending.Rival(), pending, 1)

		live.SetReference(pending, 1, "corrected")
		live.FailPayment(failed, 1)
		live.FailPayment(retried, 1)
		live.StartPayment(retried)
		live.Sell(sold)
		live.Cancel(cancelled)
		live.FailPayment(erasedFailed, 1)
		live.Erase("eve")
		var want []checkout.Row
		for _, o := range all {
			want = append(want, live.Get(o))
		}
		live.join(backup)
		backup.join(live)
		for _, s := range []shop{live, backup} {
			for i, o := range all {
				s.Equal(fmt.Sprint("checkout ", i), s.Get(o), want[i])
			}
			n := s.pendingPayments()
			s.Equal("pending attempts", n, int64(3))
			s.WantBlocked(retried.Rival(), retried, 2)
			s.WantBlocked(erasedPending.Rival(), erasedPending, 1)
			s.Equal("the attempt after a failed one", s.StartPayment(failed).Head.Attempts.Started, 2)
			s.Buy(cancelled.Rival())
			s.Buy(erasedFailed.Rival())
		}
	})
}

func TestJoinOfConflictingAttempts(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		into, from := one(t), other(t)
		a := into.Reserve(ledgertest.Fresh(""))
		b, c := from.Reserve(a.Rival()), from.Reserve(ledgertest.NewOffer("", ledgertest.NewCart(), a.Sale.Keys[1]))
		into.join(from)
		into.FailPayment(b, 1)
		into.WantBlocked(a.Rival(), a, 1)
		head, _ := into.Sell(c)
		into.Equal("the first of two pending checkouts", head.State, checkout.Completed)
		_, soldBy := into.Sell(a)
		into.Equal("the second", soldBy, c.Row.ID)
	})
}

func TestPaymentStatsAndPurge(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		overdue := s.Reserve(earlier(ledgertest.Fresh(""), 2*checkout.DefaultTTL))
		s.Reserve(ledgertest.Fresh(""))
		s.Reserve(earlier(ledgertest.Fresh(""), 2*checkout.LatePayment))
		stats, err := s.l.Stats(t.Context())
		s.Check(err)
		s.Equal("statistics", []any{stats.PendingPayments, stats.OverduePayments, stats.OldestPayment}, []any{int64(2), int64(1), overdue.Sale.Now})

		_, err = s.l.Purge(t.Context(), time.Now().Add(checkout.Retention+time.Hour), 99)
		s.Check(err)
		pending := s.pendingPayments()
		s.Equal("pending attempts after a year", pending, int64(0))
		s.Equal("attempts of a checkout with the purged id", s.Open(overdue).Row.Attempts, checkout.Attempts{})
	})
}

func TestEventsCarryThePayment(t *testing.T) {
	s := onSQLite(t)
	o := s.Reserve(ledgertest.Fresh(""))
	s.SetReference(o, 1, "pi_1")
	later := time.Now().Add(2 * checkout.DefaultTTL)
	_, err := s.l.Expire(t.Context(), later, 1)
	s.Check(err)
	events, err := s.l.Lease(t.Context(), later, later.Add(time.Minute), 9, 9)
	s.Check(err)
	got := map[sqlledger.EventType]string{}
	for _, e := range events {
		data, err := e.Data(func(c *checkout.Checkout) []byte {
			if c.Payment == nil {
				return nil
			}
			return fmt.Append(nil, c.Payment.State, " ", c.Payment.Reference)
		})
		s.Check(err)
		got[e.Type] = string(data)
	}
	s.Equal("payments", got, map[sqlledger.EventType]string{sqlledger.Opened: "", sqlledger.Expired: "pending pi_1"})
}
