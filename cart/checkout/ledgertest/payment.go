package ledgertest

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// StartPayment tries to start a payment attempt for an opened offer.
func (s Shop) StartPayment(o Offer) checkout.Reserved {
	s.Helper()
	result, err := s.Ledger.StartPayment(s.Context(), o.Sale)
	s.Check(err)
	return result
}

// Reserve opens an offer, starts a payment attempt, and returns the offer.
func (s Shop) Reserve(o Offer) Offer {
	s.Helper()
	s.Open(o)
	s.Equal("an attempt started", s.StartPayment(o).Started, true)
	return o
}

// FailPayment fails an attempt, and returns the checkout's attempts.
func (s Shop) FailPayment(o Offer, attempt int) checkout.Attempts {
	s.Helper()
	head, err := s.Ledger.FailPayment(s.Context(), o.Row.ID, attempt)
	s.Check(err)
	return head.Attempts
}

// SetReference sets the reference of an attempt, and returns the checkout's attempts.
func (s Shop) SetReference(o Offer, attempt int, reference string) checkout.Attempts {
	s.Helper()
	head, err := s.Ledger.SetPaymentReference(s.Context(), o.Row.ID, attempt, reference)
	s.Check(err)
	return head.Attempts
}

// WantBlocked opens o and checks that it can be neither paid nor completed, because of the given attempt of pending.
func (s Shop) WantBlocked(o, pending Offer, attempt int) {
	s.Helper()
	s.Open(o)
	_, errStart := s.Ledger.StartPayment(s.Context(), o.Sale)
	_, _, errSell := s.Ledger.Sell(s.Context(), o.Sale)
	for _, err := range []error{errStart, errSell} {
		got, _ := errors.AsType[*checkout.PaymentPendingError](err)
		s.Equal(fmt.Sprintf("the rejection (%v)", err), got, &checkout.PaymentPendingError{Checkout: pending.Row.ID, Attempt: attempt})
	}
	s.Equal("head of a blocked checkout", s.Get(o).Head, o.Row.Head)
}

func attempts(s Shop) {
	o := Fresh("")
	_, err := s.Ledger.StartPayment(s.Context(), o.Sale)
	s.Equal("not found", errors.Is(err, checkout.ErrNotFound), true)
	s.Open(o)
	want := o.Row.Head
	want.Attempts = checkout.Attempts{Started: 1, StartedAt: o.Sale.Now}
	s.Equal("first start", s.StartPayment(o), checkout.Reserved{Head: want, Started: true})
	o.Sale.Now = o.Sale.Now.Add(time.Minute)
	s.Equal("repeated start", s.StartPayment(o), checkout.Reserved{Head: want})

	want.Attempts.Reference, want.Attempts.Revision = " pi 1 é ", 1
	for range 2 {
		s.Equal("with a reference", s.SetReference(o, 1, " pi 1 é "), want.Attempts)
	}
	s.Equal("failing an unknown attempt", s.FailPayment(o, 2), want.Attempts)
	want.Attempts.Failed = 1
	s.Equal("failed", s.FailPayment(o, 1), want.Attempts)

	want.Attempts = checkout.Attempts{Started: 2, Failed: 1, StartedAt: o.Sale.Now}
	s.Equal("second start", s.StartPayment(o), checkout.Reserved{Head: want, Started: true})
	s.Equal("a late failure of the first", s.FailPayment(o, 1), want.Attempts)
	s.Equal("a late reference of the first", s.SetReference(o, 1, "late"), want.Attempts)
	s.WantBlocked(o.Rival(), o, 2)

	want.Attempts.PaidBy = 2
	head, _ := s.Sell(o)
	s.Equal("after the sale", head.Attempts, want.Attempts)
	s.Equal("a failure after the sale", s.FailPayment(o, 2), want.Attempts)
	o.Sale.Attempt = 1
	head, _ = s.Sell(o)
	s.Equal("after a sale by another attempt", head.Attempts, want.Attempts)

	for attempt, paidBy := range []int{0, 1} {
		late := s.Reserve(Fresh(""))
		s.FailPayment(late, 1)
		late.Sale.Attempt = attempt
		head, _ = s.Sell(late)
		s.Equal("the attempt that paid after a failure", head.Attempts.PaidBy, paidBy)
	}
}

func tryReference(s Shop) {
	o := s.Reserve(Fresh(""))
	for _, try := range []struct {
		attempt int
		changes bool
	}{{2, false}, {1, true}, {1, false}} {
		row, changed, err := s.Ledger.TryPaymentReference(s.Context(), o.Row.ID, try.attempt, "pi_1")
		s.Check(err)
		s.Equal("the reference has changed", changed, try.changes)
		s.Equal("the returned row", row, s.Get(o))
	}
	s.Equal("the reference", s.Get(o).Attempts.Reference, "pi_1")
}

func reservation(s Shop) {
	o := s.Reserve(Fresh(""))
	s.Equal("findings while pending", s.survey(o), checkout.Findings{Turns: o.Sale.Turns})
	sameCart, sameEntry := NewOffer("", o.Sale.Turns[0], NewID()), o.Rival()
	s.WantBlocked(sameCart, o, 1)
	s.WantBlocked(sameEntry, o, 1)
	s.Buy(NewOffer("", NewCart(), checkout.Key(o.Row.Cart))) // an entry's key is not a cart

	s.FailPayment(o, 1)
	s.Equal("a rival starts after the failure", s.StartPayment(sameCart).Started, true)
	_, _, err := s.Ledger.Sell(s.Context(), o.Sale)
	s.Equal("the failed checkout is blocked", isPending(err), true)
	s.Buy(sameEntry)
	s.Equal("a sale counts before a reservation", s.StartPayment(o).SoldBy, sameEntry.Row.ID)
	s.Buy(sameCart)
	s.Buy(NewOffer("", checkout.Turn{Cart: o.Row.Cart, Number: 1}, NewID())) // the sale has ended the reservation
}

func isPending(err error) bool {
	_, ok := errors.AsType[*checkout.PaymentPendingError](err)
	return ok
}

func attemptNeedsAnOpenCheckout(s Shop) {
	sold, cancelled, overdue := s.Buy(Fresh("")), Fresh(""), Fresh("")
	s.Open(cancelled)
	s.Cancel(cancelled)
	s.Open(overdue)
	overdue.Sale.Now = overdue.Row.ExpiresAt
	for _, o := range []Offer{sold, cancelled, overdue} {
		before := s.Get(o).Head
		s.Equal("result", s.StartPayment(o), checkout.Reserved{Head: before})
	}
	s.Refuse(sold.Rival(), sold)
	s.Refuse(NewOffer("", sold.Sale.Turns[0], NewID()), sold)
	s.Buy(overdue.Rival())
}

func (s Shop) cancelUnlessPending(o Offer, now time.Time) checkout.State {
	s.Helper()
	head, err := s.Ledger.CancelUnlessPending(s.Context(), o.Row.ID, now)
	s.Check(err)
	return head.State
}

func cancelWhilePending(s Shop) {
	o := s.Reserve(Fresh(""))
	s.Equal("a shopper's cancellation", s.cancelUnlessPending(o, o.Sale.Now), checkout.Open)
	s.WantBlocked(o.Rival(), o, 1)
	s.Equal("a back end's cancellation", s.Cancel(o), checkout.Cancelled)
	next := s.Reserve(o.Rival())
	s.FailPayment(next, 1)
	s.Equal("a shopper's cancellation after a failure", s.cancelUnlessPending(next, o.Sale.Now), checkout.Cancelled)
}

func latePayment(s Shop) {
	paid, forgotten := s.Reserve(Fresh("")), s.Reserve(Fresh(""))
	const last = checkout.DefaultTTL + checkout.LatePayment - time.Minute
	beingPaid := func(after time.Duration, want []rules.ID) {
		got, err := s.Ledger.BeingPaid(s.Context(), []rules.ID{forgotten.Row.Cart}, time.Now().Add(after))
		s.Check(err)
		s.Equal("carts being paid", got, want)
	}
	_, errExpire := s.Ledger.Expire(s.Context(), time.Now().Add(last), 9)
	_, errPurge := s.Ledger.Purge(s.Context(), time.Now().Add(last), 9)
	s.Check(errors.Join(errExpire, errPurge))
	beingPaid(last, []rules.ID{forgotten.Row.Cart})
	s.WantBlocked(paid.Rival().again(last), paid, 1)
	paid.Sale.Now = paid.Sale.Now.Add(last)
	repeat := s.StartPayment(paid)
	s.Equal("a repeat after expiry", []any{repeat.Started, repeat.Head.Pending(paid.Sale.Now)}, []any{false, true})
	head, _ := s.Sell(paid)
	s.Equal("a late sale", head.State, checkout.Completed)

	const over = last + 2*time.Minute
	beingPaid(over, nil)
	s.Buy(s.Reserve(forgotten.Rival().again(over)))
	s.Equal("a shopper's cancellation after the period", s.cancelUnlessPending(forgotten, time.Now().Add(over)), checkout.Cancelled)
}

func saleDuringManagedAttempt(s Shop) {
	// The returned sale is not marked as watched, like that of a caller that read the checkout before the attempt started.
	reserveManaged := func() Offer {
		o := Fresh("")
		watched := o
		watched.Sale.Watched = true
		s.Reserve(watched)
		return o
	}
	wantPaidBy := func(what string, o Offer, attempt int) {
		head, _ := s.Sell(o)
		s.Equal(what, []any{head.State, head.Attempts.PaidBy}, []any{checkout.Completed, attempt})
	}

	named := reserveManaged()
	before := s.Get(named)
	_, _, err := s.Ledger.Sell(s.Context(), named.Sale)
	got, _ := errors.AsType[*checkout.PaymentPendingError](err)
	s.Equal(fmt.Sprintf("the rejection (%v)", err), got, &checkout.PaymentPendingError{Checkout: named.Row.ID, Attempt: 1})
	s.Equal("the row after the rejection", s.Get(named), before)

	named.Sale.Attempt = 1
	wantPaidBy("a sale that names the attempt", named, 1)
	named.Sale.Attempt = 0
	wantPaidBy("a repeat that does not", named, 1)

	failed := reserveManaged()
	s.FailPayment(failed, 1)
	wantPaidBy("a sale after the attempt has failed", failed, 0)

	replaced := reserveManaged()
	s.FailPayment(replaced, 1)
	s.StartPayment(replaced)
	wantPaidBy("a sale during a back end's later attempt", replaced, 2)
}

func attemptAfterErasure(s Shop) {
	unpaid, pending := Fresh(""), s.Reserve(Fresh(""))
	s.Open(unpaid)
	s.Erase("", unpaid.Row.Cart, pending.Row.Cart)

	_, err := s.Ledger.StartPayment(s.Context(), unpaid.Sale)
	s.Equal(fmt.Sprintf("the attempt is refused (%v)", err), errors.Is(err, checkout.ErrCheckoutErased), true)
	s.Equal("attempts after the refusal", s.Get(unpaid).Attempts, checkout.Attempts{})
	s.Equal("a repeat finds the pending attempt", s.StartPayment(pending).Head.Pending(pending.Sale.Now), true)

	for _, o := range []Offer{unpaid, pending} {
		head, _ := s.Sell(o)
		s.Equal("state after a sale", head.State, checkout.Completed)
	}
}

func eraseWhilePending(s Shop) {
	pending, failed := s.Reserve(Fresh("ann")), s.Reserve(Fresh("ann"))
	s.FailPayment(failed, 1)
	for range 2 {
		s.Erase("ann", pending.Row.Cart)
	}
	s.Equal("the checkout whose attempt failed", s.Get(failed), checkout.Row{})
	row := s.Get(pending)
	s.Equal("customer and personal data", []any{row.Customer, len(row.Personal)}, []any{"", 0})
	s.WantBlocked(pending.Rival(), pending, 1)
	s.Sell(pending)
	s.WantAnonymous(pending)
}

// racingPayments pays for and completes offers of which any two share an entry. Either one of them is sold, or one
// attempt starts, and then that offer can be sold.
func racingPayments(s Shop) {
	for range 4 * rounds {
		shared := NewID()
		var offers [racers]Offer
		for i := range offers {
			offers[i] = NewOffer("", NewCart(), NewID(), shared, NewID())
			s.Open(offers[i])
		}
		var winners, winner atomic.Int32
		race(func(i int) {
			var result checkout.Reserved
			var err error
			if i%2 == 0 {
				result, err = s.Ledger.StartPayment(s.Context(), offers[i].Sale)
			} else {
				result.Head, _, err = s.Ledger.Sell(s.Context(), offers[i].Sale)
			}
			if result.Started || result.Head.State == checkout.Completed {
				winners.Add(1)
				winner.Store(int32(i))
			} else if !isPending(err) {
				s.Check(err)
			}
		})
		head, _ := s.Sell(offers[winner.Load()])
		s.Equal("winners, and the winner's state", []any{winners.Load(), head.State}, []any{int32(1), checkout.Completed})
	}
}

func racingCancellation(s Shop) {
	for range rounds {
		o := Fresh("")
		s.Open(o)
		var wins, cancellations atomic.Int32
		race(func(i int) {
			if i%2 == 0 && s.StartPayment(o).Started {
				wins.Add(1)
			} else if i%2 == 1 && s.cancelUnlessPending(o, o.Sale.Now) == checkout.Cancelled {
				cancellations.Store(1)
			}
		})
		s.Equal("started attempts plus cancellations", wins.Load()+cancellations.Load(), int32(1))
	}
}
