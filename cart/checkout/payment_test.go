package checkout_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

func newPricedShop(t *testing.T) *world {
	w := newShop(t)
	w.catalog = pricedAB
	return w
}

func pendingOn[T any](_ T, err error) (pending checkout.PaymentPendingError) {
	if e, ok := errors.AsType[*checkout.PaymentPendingError](err); ok && reason(e, err) == checkout.PaymentInProgress {
		return *e
	}
	return must(pending, err)
}

func TestSecondCardAfterADecline(t *testing.T) {
	r := newPricedShop(t).eu
	h := r.guest(add("A", 1))
	id := r.open(h)
	equal(t, "a shopper starts a payment", reason(r.SetPaymentReference(r.ctx, id, h.access, 1, "pi_1")), checkout.NotFound)
	equal(t, "an attempt that never started", reason(r.Complete(r.ctx, id, backEnd, "", 1)), checkout.NotFound)
	first := *must(r.pay(id))
	equal(t, "the key", first.IdempotencyKey, "cartd_"+id.String()+"_1")
	equal(t, "a repeat in another region", *must(r.w.us.pay(id)), first)
	for _, bad := range []string{"", "a\x00", "\xff", strings.Repeat("x", checkout.MaxReference+1)} {
		equal(t, "a bad reference", reason(r.SetPaymentReference(r.ctx, id, backEnd, 1, bad)), rules.Invalid)
	}
	equal(t, "reference", must(r.SetPaymentReference(r.ctx, id, backEnd, 1, "pi_1")).Payment.Reference, "pi_1")
	equal(t, "the shopper cancels", pendingOn(r.Cancel(r.ctx, id, h.access)), checkout.PaymentPendingError{Checkout: id, Attempt: 1})
	equal(t, "after a decline", must(r.FailPayment(r.ctx, id, backEnd, 1)).Payment.State, checkout.PaymentFailed)

	second := *must(r.pay(id))
	equal(t, "the second attempt", second, checkout.Payment{Attempt: 2, State: checkout.PaymentPending, IdempotencyKey: "cartd_" + id.String() + "_2", StartedAt: second.StartedAt})
	equal(t, "after a late failure of the first", *must(r.FailPayment(r.ctx, id, backEnd, 1)).Payment, second)
	equal(t, "a late reference of the first", reason(r.SetPaymentReference(r.ctx, id, backEnd, 1, "pi_0")), checkout.Closed)
	equal(t, "after the sale", must(r.complete(id)).Payment.State, checkout.PaymentCompleted)
	equal(t, "a repeat by the second", reason(r.Complete(r.ctx, id, backEnd, "", 2)), "")
	equal(t, "a completion by the first", reason(r.Complete(r.ctx, id, backEnd, "", 1)), checkout.Closed)
	equal(t, "failing the one that paid", reason(r.FailPayment(r.ctx, id, backEnd, 2)), checkout.Closed)
	equal(t, "paying again", reason(r.pay(id)), checkout.Closed)
	s := r.Stats()
	equal(t, "counters", [4]int64{s.PaymentsStarted, s.PaymentsFailed, s.PaymentsCompleted, s.PaymentPending}, [4]int64{2, 1, 1, 1})
}

func TestFailedAttemptTakesTheMoneyAfterAll(t *testing.T) {
	r := newPricedShop(t).eu
	id := r.open(r.guest(add("A", 1)))
	must(r.pay(id))
	must(r.FailPayment(r.ctx, id, backEnd, 1))
	must(r.pay(id))
	c := must(r.Complete(r.ctx, id, backEnd, "", 1))
	equal(t, "states", [2]checkout.PaymentState{c.Attempt(1).State, c.Attempt(2).State}, [2]checkout.PaymentState{checkout.PaymentCompleted, checkout.PaymentCancelled})
	equal(t, "a completion by the second", reason(r.Complete(r.ctx, id, backEnd, "", 2)), checkout.Closed)
}

func TestPaymentReservesAcrossRegionsAndLogins(t *testing.T) {
	w := newPricedShop(t)
	guest, ada := w.eu.guest(add("A", 1)), customer("ada")
	w.exchange()
	asGuest := w.eu.open(guest)
	must(w.eu.pay(asGuest))
	must(w.us.logIn(guest, ada))
	loggedIn := w.us.open(w.us.do(ada, set("A", 2))) // shares no entry with the guest's checkout
	want := checkout.PaymentPendingError{Checkout: asGuest, Attempt: 1}
	equal(t, "paying", pendingOn(w.us.pay(loggedIn)), want)
	equal(t, "completing", pendingOn(w.us.complete(loggedIn)), want)

	must(w.us.eraseAda())
	equal(t, "state after an erasure", must(w.eu.complete(asGuest)).State, checkout.Completed)
}

// A guest's debit can be pending for 30 days, and reserves the guest's cart.
func TestCustomerCompetesWithTheGuestCartForAMonth(t *testing.T) {
	w := newPricedShop(t)
	guest, ada := w.eu.guest(add("A", 1)), customer("ada")
	must(w.eu.logIn(guest, ada))
	w.skip(30 * 24 * time.Hour)
	loggedIn := must(w.eu.Get(w.eu.ctx, w.eu.open(w.eu.do(ada, set("A", 2))), backEnd))
	equal(t, "claimed carts", len(must(loggedIn.Row().Sale()).Turns), 2)
}

func TestWhenAPaymentCannotStart(t *testing.T) {
	w := newShop(t)
	r := w.eu
	equal(t, "without a total", reason(r.pay(r.open(r.guest(add("A", 1))))), rules.Invalid)
	w.catalog = pricedAB
	h := r.guest(add("A", 1))
	beaten, overdue := r.open(h), r.open(r.guest(add("A", 1)))
	sold := must(r.complete(r.open(r.do(h, add("B", 1))))).ID
	equal(t, "after another sale", conflict(r.pay(beaten)).SoldBy, sold)
	w.skip(checkout.DefaultTTL)
	equal(t, "after expiry", reason(r.pay(overdue)), checkout.Closed)
}

func TestAttemptOutlivesExpiryButNotTheLatePeriod(t *testing.T) {
	w := remindingWorld(t)
	w.catalog = pricedAB
	r := w.eu
	h := r.guest(add("A", 1), giveEmail)
	id := r.open(h)
	first := *must(r.pay(id))
	w.skip(checkout.LatePayment)
	w.sleep(2 * time.Minute)
	equal(t, "a repeat after expiry", *must(r.pay(id)), first)
	equal(t, "reminders while pending", w.ledger.countEvents(h.cart, "abandoned"), 0)
	w.skip(checkout.DefaultTTL)
	w.sleep(2 * time.Minute)
	equal(t, "the attempt", must(r.Get(r.ctx, id, h.access)).Payment.State, checkout.PaymentExpired)
	equal(t, "reminders afterward", w.ledger.countEvents(h.cart, "abandoned"), 1)
	must(r.pay(r.open(h)))
}

func TestAttemptStartsWhileTheShopperCancels(t *testing.T) {
	w := newPricedShop(t)
	h := w.eu.guest(add("A", 1))
	id := w.eu.open(h)
	w.route = only("CancelUnlessPending", trip{request: 500 * time.Millisecond})
	var got checkout.PaymentPendingError
	join := w.start(func() { got = pendingOn(w.eu.Cancel(w.eu.ctx, id, h.access)) })
	w.sleep(100 * time.Millisecond)
	must(w.us.pay(id))
	join()
	equal(t, "the cancellation", got, checkout.PaymentPendingError{Checkout: id, Attempt: 1})
	equal(t, "after a back end's cancellation", must(w.eu.Cancel(w.eu.ctx, id, backEnd)).Payment.State, checkout.PaymentCancelled)
}

func TestListPagesByCompletionTime(t *testing.T) {
	r := newShop(t).eu
	early, late := r.open(r.guest(add("A", 1))), r.open(r.guest(add("A", 1)))
	must(r.complete(late))
	must(r.complete(early))
	q := checkout.Query{CompletedFrom: epoch, NewestFirst: true, Limit: 1}
	for _, want := range []checkout.ID{early, late} {
		page, next, err := r.List(r.ctx, q)
		equal(t, "checkout", must(page, err)[0].ID, want)
		q.After = next
	}
	equal(t, "cursor after the last page", q.After, nil)
}

// Releases up to 0.3.0 overwrote an attempt when the next one started.
func TestPayingAttemptThatWasNotKept(t *testing.T) {
	opened := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	attempts := checkout.Attempts{Started: 2, Failed: 1, PaidBy: 1, StartedAt: opened.Add(time.Minute), Reference: "pi_2"}
	stored := checkout.Checkout{Head: checkout.Head{State: checkout.Completed, CreatedAt: opened, Attempts: attempts}}
	c := must(stored.Row().Checkout())
	want := checkout.Payment{Attempt: 1, State: checkout.PaymentCompleted, IdempotencyKey: c.Attempt(1).IdempotencyKey, StartedAt: opened}
	equal(t, "the payment", *c.Payment, want)
	equal(t, "other payments", len(c.OtherPayments), 1)
	equal(t, "the other payment", c.OtherPayments[0], *c.Attempt(2))
	equal(t, "its state", c.Attempt(2).State, checkout.PaymentCancelled)
}
