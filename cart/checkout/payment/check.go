package payment

import (
	"context"
	"errors"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// statusWindow is how long after reading a pending attempt a call for its status must be over. It must stay below the quiet
// period.
const statusWindow = CallTimeout + 2*time.Second

// checker runs the checks of one checkout, for one request or lease. It is not safe for concurrent use.
type checker struct {
	*Service
	id      checkout.ID
	shopper bool // the caller has no API key, so its calls are paced, and errors do not show their cause
	hasSlot bool // the pacer has already admitted the next call

	checkout *checkout.Checkout // nil if the ledger does not have it
	readAt   time.Time
	stale    bool // the checker has waited since it read the checkout

	replies      map[int]Reply // the latest for each attempt
	reviewIsOver bool          // a withheld refund has been reported for checkout.RefundReviewPeriod
}

// newChecker reads a checkout with the caller's rights. It returns the checker even with an error.
func (s *Service) newChecker(ctx context.Context, id checkout.ID, a cart.Access) (k *checker, err error) {
	k = &checker{Service: s, id: id, shopper: !a.Trusted, readAt: time.Now(), replies: make(map[int]Reply)}
	k.checkout, err = s.checkouts.Lookup(ctx, id, a)
	return k, err
}

func (k *checker) read(ctx context.Context) error {
	readAt := time.Now()
	c, err := k.checkouts.Lookup(ctx, k.id, trusted)
	if err == nil {
		k.checkout, k.readAt, k.stale = c, readAt, false
	}
	return err
}

// attempt returns an attempt as it was last read, or nil if the ledger does not have it.
func (k *checker) attempt(number int) *checkout.Payment {
	if k.checkout == nil {
		return nil
	}
	return k.checkout.Attempt(number)
}

func (k *checker) hasState(attempt int, state checkout.PaymentState) bool {
	p := k.attempt(attempt)
	return p != nil && p.State == state
}

func (k *checker) isPending(attempt int) bool { return k.hasState(attempt, checkout.PaymentPending) }

func (k *checker) hasSold(attempt int) bool { return k.hasState(attempt, checkout.PaymentCompleted) }

// pendingAttempt returns the attempt that is pending, or nil.
func (k *checker) pendingAttempt() *checkout.Payment {
	if latest := k.checkout.Attempts.Started; k.isPending(latest) {
		return k.attempt(latest)
	}
	return nil
}

// purpose says what a check does with a pending payment.
type purpose int

const (
	keep    purpose = iota // it continues until the checkout expires
	replace                // it gives way to another payment, even if it cannot be canceled, unless it has been processing
	abandon                // it ends only if it can take no money
)

// check asks the endpoint about the payment of a watch, and acts on the reply. It reports whether the attempt had already
// ended, and its payment holds no money.
func (k *checker) check(ctx context.Context, w checkout.Watch, p purpose) (void bool, err error) {
	if w.Reference != "" && !k.hasSold(w.Attempt) {
		if err := k.awaitSlot(ctx); err != nil {
			return false, err
		}
	}
	if k.stale {
		if err := k.read(ctx); err != nil {
			return false, err
		}
	}
	if k.hasSold(w.Attempt) {
		return false, nil
	}
	pending := k.isPending(w.Attempt)
	if w.Reference == "" {
		if pending && k.wasInterrupted(w.Attempt) {
			return false, k.fail(ctx, w.Attempt)
		}
		return !pending, nil
	}
	action := Cancel
	if pending && p == keep && k.mayContinue(w) {
		action = Status
	}
	reply, err := k.call(ctx, k.newCall(action, w))
	// A restored watch has no hash, so the shopper may only be repeating a request.
	givesWay := pending && p == replace && w.FieldsHash != ""
	if err != nil && givesWay {
		return false, k.failWithoutReply(ctx, w.Attempt, err)
	}
	if err != nil {
		return false, err
	}
	if p == abandon && reply.State == Open {
		return false, nil
	}
	if err := k.apply(ctx, w, action, reply); err != nil {
		return false, err
	}
	// The latest reply may be that to a refund. An endpoint that keeps no record of a free order says "paid" again afterward.
	return k.replies[w.Attempt].State == Failed && !pending, nil
}

// mayContinue reports whether a pending payment should still be offered to the shopper. The order of an erased checkout would have
// no address, but a payment that has been processing is past the shopper's control.
func (k *checker) mayContinue(w checkout.Watch) bool {
	return k.checkout.State == checkout.Open && (!k.checkout.Erased() || w.Processing)
}

// wasInterrupted reports whether the request that started an attempt is over, and has stored no reference. It looks at the
// watch, because a back end can set the attempt's reference.
func (k *checker) wasInterrupted(attempt int) bool {
	w, _ := k.checkout.Watch(attempt)
	return w.Reference == "" && k.checkouts.Now().Sub(w.StartedAt) >= checkout.MinWatchInterval
}

// apply brings the ledger in line with a reply.
func (k *checker) apply(ctx context.Context, w checkout.Watch, action Action, reply Reply) error {
	givenUp := reply.State == Failed || (reply.State == Open && action == Cancel)
	unrecorded := (k.isPending(w.Attempt) && !w.Processing) || (w.RefundOwed && !w.Refunding)
	switch {
	case reply.State == Paid:
		return k.sell(ctx, w, reply.OrderID)
	case givenUp && k.isPending(w.Attempt) && k.checkout.Erased():
		return k.cancelErased(ctx)
	case givenUp && k.isPending(w.Attempt):
		return k.fail(ctx, w.Attempt)
	case reply.State == Processing && unrecorded:
		return k.recordProcessing(ctx, w.Attempt, w.RefundOwed)
	}
	return nil
}

func (k *checker) recordProcessing(ctx context.Context, attempt int, refunding bool) error {
	return k.callLedger(ctx, func(ctx context.Context) error {
		return k.ledger.RecordProcessing(ctx, k.id, attempt, refunding, k.checkouts.Now())
	})
}

func (k *checker) newCall(action Action, w checkout.Watch) Call {
	return Call{
		Action: action, CheckoutID: k.id, Attempt: w.Attempt, IdempotencyKey: checkout.PaymentKey(k.id.String(), w.Attempt),
		Reference: w.Reference,
	}
}

func (k *checker) call(ctx context.Context, call Call) (Reply, error) {
	if call.Action == Status {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, k.readAt.Add(statusWindow))
		defer cancel()
	}
	k.stale = true
	reply, err := k.endpoint.Call(ctx, call)
	if call.Action == Create {
		k.recordCreation(err)
	}
	if err != nil {
		delete(k.replies, call.Attempt)
		return Reply{}, k.endpointError(err)
	}
	k.replies[call.Attempt] = reply
	return reply, nil
}

func (k *checker) endpointError(cause error) error {
	detail := "the shop's payment endpoint failed; retry later"
	if !k.shopper {
		detail = "the shop's payment endpoint failed: " + cause.Error()
	}
	return &rules.Error{Reason: checkout.Unavailable, Detail: detail, Err: cause}
}

// fail ends an attempt, which frees the cart and its units, and starts the quiet period.
func (k *checker) fail(ctx context.Context, attempt int) error {
	c, err := k.checkouts.FailPayment(ctx, k.id, trusted, attempt)
	switch {
	case hasReason(err, checkout.Closed): // another check has completed the checkout with this attempt
		return k.read(ctx)
	case err != nil:
		return err
	}
	k.checkout = c
	return nil
}

// cancelErased ends an erased checkout together with its attempt. If the payment takes money after all, it is then refunded.
func (k *checker) cancelErased(ctx context.Context) error {
	_, err := k.checkouts.Cancel(ctx, k.id, trusted)
	if err != nil && !hasReason(err, checkout.Closed) { // another check may have completed the checkout
		return err
	}
	return k.read(ctx)
}

// failWithoutReply ends an attempt that the endpoint has failed to cancel, so that one provider's outage does not block the other
// ways to pay. Its watch still sells or refunds the payment. If the attempt stays pending, failWithoutReply returns cause.
func (k *checker) failWithoutReply(ctx context.Context, attempt int, cause error) error {
	if err := k.checkouts.FailUnlessProcessing(ctx, k.checkout, attempt); err != nil {
		return err
	}
	if k.isPending(attempt) {
		return cause
	}
	return k.read(ctx) // another request may have started an attempt during the call
}

// sell completes the checkout with a payment that has taken money, or refunds the payment if that can never succeed.
func (k *checker) sell(ctx context.Context, w checkout.Watch, orderID string) error {
	if k.attempt(w.Attempt) == nil {
		return k.refund(ctx, w)
	}
	if other := k.pendingAttempt(); other != nil && !other.Managed {
		return nil // a sale would end the back end's attempt, so wait for its outcome
	}
	err := k.checkouts.CompleteWatched(ctx, k.checkout, w.Attempt, orderID)
	if rejection, ok := errors.AsType[*rules.Error](err); ok && rejection.Refund {
		return k.refund(ctx, w)
	}
	if hasReason(err, checkout.Closed) || hasReason(err, checkout.PaymentInProgress) {
		return nil // the rejection is not final yet, so a later check decides
	}
	return err
}

// result returns the outcome that follows from the checkout and the replies.
func (k *checker) result(ctx context.Context) (_ Result, err error) {
	if k.isUndecided() && k.pendingAttempt() == nil { // only then can another checkout have been sold
		k.checkout, err = k.checkouts.Get(ctx, k.id, trusted)
		if err != nil {
			return Result{}, err
		}
	}
	c := k.checkout
	r := Result{Checkout: c}
	pending, reply := k.pendingAttempt() != nil, k.replies[c.Attempts.Started]
	switch {
	case c.State == checkout.Completed:
		r.Outcome = Completed
	case k.awaitsProvider(): // comes before an open page, which would invite a second payment
		r.Outcome = InProgress
	case pending && reply.State == Open && reply.URL != "":
		r.Outcome, r.URL = ActionRequired, reply.URL
	case pending:
		r.Outcome = InProgress
	case c.State == checkout.Open && c.SoldBy == checkout.ID{}:
		r.Outcome, r.Message = Unpaid, reply.Message
	default:
		r.Outcome = Closed
	}
	return r, nil
}

func (k *checker) isUndecided() bool {
	return k.checkout.State == checkout.Open || k.checkout.State == checkout.Expired
}

// awaitsProvider reports whether the endpoint has answered "processing" for a payment that can still complete the checkout. The
// payment's attempt may have ended.
func (k *checker) awaitsProvider() bool {
	if !k.isUndecided() || k.checkout.SoldBy != (checkout.ID{}) {
		return false
	}
	return slices.ContainsFunc(k.checkout.Watches, func(w checkout.Watch) bool {
		return k.replies[w.Attempt].State == Processing && !w.RefundOwed
	})
}
