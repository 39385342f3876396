package sqlledger_test

import (
	"fmt"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
)

// retry fails an offer's latest attempt, and starts the next one with the given reference.
func (s shop) retry(o ledgertest.Offer, reference string) {
	s.Helper()
	s.FailPayment(o, s.Get(o).Attempts.Started)
	s.SetReference(o, s.StartPayment(o).Head.Attempts.Started, reference)
}

// payments describes a checkout's payment, followed by its other payments.
func (s shop) payments(o ledgertest.Offer) (all []string) {
	s.Helper()
	c, err := s.Get(o).Checkout()
	s.Check(err)
	for _, p := range append([]checkout.Payment{*c.Payment}, c.OtherPayments...) {
		s.Equal("start of an attempt", p.StartedAt, o.Sale.Now)
		all = append(all, fmt.Sprint(p.Attempt, " ", p.State, " ", p.Reference))
	}
	return all
}

func TestCompletedCheckoutShowsThePaymentThatPaid(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		o := s.Reserve(ledgertest.Fresh("")) // attempt 1 gets no reference
		s.retry(o, " pi 2 é ")
		s.retry(o, "pi_3")
		s.retry(o, "pi_4")
		s.StartPayment(o) // a repeat
		s.Equal("while paying", s.payments(o), []string{"4 pending pi_4", "2 failed  pi 2 é ", "3 failed pi_3"})
		o.Sale.Attempt = 3
		s.Sell(o)
		want := []string{"3 completed pi_3", "2 failed  pi 2 é ", "4 cancelled pi_4"}
		s.Equal("after a late success", s.payments(o), want)
		s.Erase("", o.Row.Cart)
		s.Equal("after an erasure, for refunds", s.payments(o), want)
	})
}

func TestJoinOfEarlierAttempts(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		live, backup := one(t), other(t)
		o := live.Reserve(ledgertest.Fresh(""))
		backup.join(live) // before the reference
		live.SetReference(o, 1, "pi_1")
		want := []string{"12 pending pi_12", "1 failed pi_1"}
		for attempt := 2; attempt <= 12; attempt++ {
			live.retry(o, fmt.Sprint("pi_", attempt))
			want = append(want, fmt.Sprintf("%d failed pi_%[1]d", attempt))
		}
		live.join(backup)
		backup.join(live)
		for _, s := range []shop{live, backup} {
			s.Equal("payments", s.payments(o), want[:12])
		}
	})
}

func TestEarlierAttemptsGoWithTheirCheckout(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		live, backup := one(t), other(t)
		erased, purged := live.Reserve(ledgertest.Fresh("ann")), live.Reserve(ledgertest.Fresh(""))
		for _, o := range []ledgertest.Offer{erased, purged} {
			live.SetReference(o, 1, "pi_1")
			live.retry(o, "pi_2")
			live.FailPayment(o, 2)
		}
		backup.join(live)
		live.Erase("ann")
		live.join(backup)
		// A new checkout under the same id shows the rows that were left behind.
		erased.Row.Cart = ledgertest.NewID()
		live.Equal("after an erasure", live.Open(erased).Row.EarlierAttempts, []checkout.Payment(nil))

		_, err := live.l.Purge(t.Context(), time.Now().Add(checkout.Retention+time.Hour), 99)
		live.Check(err)
		live.Equal("after the purge", live.Open(purged).Row.EarlierAttempts, []checkout.Payment(nil))
	})
}
