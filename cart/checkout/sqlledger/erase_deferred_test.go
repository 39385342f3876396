package sqlledger_test

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
	"cartd/internal/testutil"
)

// delete erases the cart of an offer as its shopper does, some time after the offer's sale. It reports whether the
// erasure was deferred.
func (s shop) delete(o ledgertest.Offer, after time.Duration) bool {
	s.Helper()
	deferred, err := s.l.EraseDeleted(s.Context(), []rules.ID{o.Row.Cart}, o.Sale.Now.Add(after))
	s.Check(err)
	return len(deferred) > 0
}

// wantDeferred checks whether the deletion of an offer's cart is deferred, and that the personal data agrees.
func (s shop) wantDeferred(when string, o ledgertest.Offer, after time.Duration, want bool) {
	s.Helper()
	deferred := s.delete(o, after)
	s.Equal("deferred, and has personal data, "+when, []bool{deferred, s.hasPersonalData(o)}, []bool{want, want})
}

func (s shop) hasPersonalData(o ledgertest.Offer) bool { return len(s.Get(o).Personal) > 0 }

func completionOf(o ledgertest.Offer) string { return "checkout_completed_" + o.Row.ID.String() }

func (s shop) deliverCompletion(o ledgertest.Offer) {
	s.Helper()
	s.Check(s.l.Settle(s.Context(), []sqlledger.Outcome{{ID: completionOf(o), Delivered: true}}))
}

func TestDeletionWaitsForTheOrder(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		o := s.Reserve(ledgertest.Fresh(""))
		s.Abandon(o)
		s.wantDeferred("during the payment", o, 0, true)
		s.Equal("events", s.eventsOf(o), []sqlledger.EventType{sqlledger.Opened})
		s.Equal("reported as abandoned again", s.Abandon(earlier(o, -time.Minute)), false)
		_, err := s.l.Insert(t.Context(), ledgertest.NewOffer("", o.Sale.Turns[0], ledgertest.NewID()).Opening)
		s.Equal("an opening in a partitioned region", err, checkout.ErrErased)

		s.wantDeferred("after the checkout's expiry", o, checkout.LatePayment, true)
		s.Sell(o)
		s.wantDeferred("before the webhook", o, time.Hour, true)
		s.deliverCompletion(o)
		s.wantDeferred("while the completion may be retried", o, 10*time.Second, true)
		s.wantDeferred("after the webhook", o, time.Minute, false)
		s.WantAnonymous(o)
	})
}

func TestDeletionWaitsNoLongerThanNeeded(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		paying := func() ledgertest.Offer {
			o := s.Reserve(ledgertest.Fresh(""))
			s.wantDeferred("during the payment", o, 0, true)
			return o
		}
		failed, cancelled, forgotten, dropped, byKey := paying(), paying(), paying(), paying(), paying()
		s.FailPayment(failed, 1)
		s.wantDeferred("between two cards", failed, 0, true)
		s.wantDeferred("once no attempt can start", failed, checkout.DefaultTTL, false)
		s.Cancel(cancelled)
		s.wantDeferred("after a cancellation", cancelled, 0, false)
		s.wantDeferred("after the period for late payments", forgotten, checkout.DefaultTTL+checkout.LatePayment, false)
		s.Sell(dropped)
		s.Check(s.l.Discard(t.Context(), completionOf(dropped)))
		s.wantDeferred("after the event was discarded", dropped, time.Minute, false)
		s.Erase("", byKey.Row.Cart)
		s.wantDeferred("after an erasure by a back end", byKey, 0, false)

		unpaid := ledgertest.Fresh("")
		s.Open(unpaid)
		s.wantDeferred("before the first attempt", unpaid, 0, true)
		s.wantDeferred("after an expiry without an attempt", unpaid, checkout.DefaultTTL, false)
		delivered := s.Buy(ledgertest.Fresh(""))
		s.deliverCompletion(delivered)
		s.wantDeferred("for an order that the shop has", delivered, 0, false)
		s.wantDeferred("for an erased customer", s.Reserve(ledgertest.Fresh("ann")), 0, false)
	})
}

func TestCancellationByAnErasureIsSentAfterIt(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		o := ledgertest.Fresh("")
		s.Open(o)
		_, err := s.l.CancelUnpaid(t.Context(), []checkout.ID{o.Row.ID}, o.Sale.Now)
		s.Check(err)

		isSent := func(after time.Duration) bool {
			now := o.Sale.Now.Add(after)
			events, err := s.l.Lease(t.Context(), now, now.Add(time.Hour), 10, 10)
			s.Check(err)
			return slices.ContainsFunc(events, func(e sqlledger.Event) bool { return e.Type == "checkout.cancelled" })
		}
		s.Equal("sent during the erasure", isSent(30*time.Second), false)
		s.Equal("sent later", isSent(time.Minute), true)
	})
}

func TestDeletionOfSeveralCarts(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		old, fresh, unpaid := s.Reserve(ledgertest.Fresh("")), s.Buy(ledgertest.Fresh("")), ledgertest.Fresh("")
		s.Open(unpaid)
		s.Cancel(unpaid)
		s.delete(old, 0)
		carts := []rules.ID{unpaid.Row.Cart, fresh.Row.Cart, old.Row.Cart, fresh.Row.Cart, rules.NewID()}
		deferred, err := s.l.EraseDeleted(t.Context(), carts, time.Now())
		s.Check(err)
		s.Equal("deferred", deferred, []rules.ID{old.Row.Cart, fresh.Row.Cart})
		s.Equal("personal data", []bool{s.hasPersonalData(old), s.hasPersonalData(fresh), s.hasPersonalData(unpaid)}, []bool{true, true, false})
	})
}

// An operator may resend an event long after the cart's tombstone was purged, or move the ledger meanwhile.
func TestPurgeCompletesADeferredErasure(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		live, moved := one(t), other(t)
		o := live.Buy(ledgertest.Fresh(""))
		live.Abandon(o)
		backup := one(t)
		backup.join(live)
		live.wantDeferred("before the webhook", o, 0, true)
		moved.join(live)
		moved.join(backup)
		moved.Equal("events", moved.eventsOf(o), []sqlledger.EventType{sqlledger.Completed, sqlledger.Opened})

		purge := func() {
			_, err := moved.l.Purge(t.Context(), time.Now().Add(100*24*time.Hour), 99)
			moved.Check(err)
		}
		purge()
		moved.Equal("personal data before the webhook", moved.hasPersonalData(o), true)
		moved.deliverCompletion(o)
		purge()
		moved.WantAnonymous(o)
		live.join(moved)
		live.WantAnonymous(o)
	})
}

func TestDeletionRacingWithAPayment(t *testing.T) {
	testutil.SkipUnlessLong(t)
	s := onPostgres(t)
	for range 30 {
		o := ledgertest.Fresh("")
		s.Open(o)
		var deferred bool
		var started checkout.Reserved
		var err error
		var racers sync.WaitGroup
		racers.Go(func() { deferred = s.delete(o, 0) })
		racers.Go(func() { started, err = s.l.StartPayment(s.Context(), o.Sale) })
		racers.Wait()

		if deferred || !errors.Is(err, checkout.ErrCheckoutErased) {
			s.Check(err)
		}
		s.Equal("an attempt started", started.Started, deferred)
		s.Equal("personal data", s.hasPersonalData(o), deferred)
	}
}
