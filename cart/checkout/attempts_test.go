package checkout_test

import (
	"fmt"
	"strings"
	"testing"

	"cartd/cart/checkout"
)

// atLastAttempt returns a checkout whose last permitted attempt is pending.
func (r *region) atLastAttempt(h owner) checkout.ID {
	id := r.open(h)
	for attempt := 1; attempt < checkout.MaxAttempts; attempt++ {
		must(r.pay(id))
		must(r.FailPayment(r.ctx, id, backEnd, attempt))
	}
	must(r.pay(id))
	return id
}

// Each read of a checkout includes all its attempts, so without a limit their cost would be quadratic.
func TestAttemptsAreLimited(t *testing.T) {
	r := newPricedShop(t).eu
	h := r.guest(add("A", 1))
	id := r.atLastAttempt(h)
	must(r.FailPayment(r.ctx, id, backEnd, checkout.MaxAttempts))

	calls := r.w.record()
	p, err := r.pay(id)
	equal(t, "another attempt", reason(p, err), checkout.TooManyAttempts)
	equal(t, "the refusal names the limit", strings.Contains(err.Error(), fmt.Sprint(checkout.MaxAttempts, " payment attempts")), true)
	equal(t, "the refusal writes", strings.Contains(calls.String(), "StartPayment"), false)

	must(r.Cancel(r.ctx, id, h.access))
	equal(t, "an attempt for the canceled checkout", reason(r.pay(id)), checkout.Closed)
	equal(t, "the attempt of a new checkout", must(r.pay(r.open(h))).Attempt, 1)
}

func TestLimitOfAttemptsRefusesNoPayment(t *testing.T) {
	r := newPricedShop(t).eu
	id := r.atLastAttempt(r.guest(add("A", 1)))
	equal(t, "a repeated start", must(r.pay(id)).Attempt, checkout.MaxAttempts)
	must(r.SetPaymentReference(r.ctx, id, backEnd, checkout.MaxAttempts, "pi_last"))
	equal(t, "the payment of the last attempt", must(r.complete(id)).Payment.Reference, "pi_last")

	for _, paidBy := range []int{0, 1, checkout.MaxAttempts} {
		id := r.atLastAttempt(r.guest(add("A", 1)))
		must(r.FailPayment(r.ctx, id, backEnd, checkout.MaxAttempts))
		equal(t, "another attempt", reason(r.pay(id)), checkout.TooManyAttempts)
		equal(t, "the attempt that paid late", must(r.Complete(r.ctx, id, backEnd, "", paidBy)).Attempts.PaidBy, paidBy)
	}
}

func TestLimitOfAttemptsNamesACompetingSale(t *testing.T) {
	r := newPricedShop(t).eu
	h := r.guest(add("A", 1))
	id := r.atLastAttempt(h)
	must(r.FailPayment(r.ctx, id, backEnd, checkout.MaxAttempts))

	sold := must(r.complete(r.open(r.do(h, add("B", 1))))).ID
	equal(t, "sold by", conflict(r.pay(id)).SoldBy, sold)
}
