package shop

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartd/api/client"
)

// A collector performs one call of [Payments] for one checkout. These rules make each step safe to repeat:
//
//   - A payment is confirmed only after its reference is stored in a pending attempt, so it can always be found again.
//   - An attempt is failed only when its payment can no longer take money.
//   - A payment is refunded only if it can no longer complete the checkout.
//   - A checkout is reported as unpaid only if it has no pending attempt.
//   - A managed attempt and its payment are left to cartd.
//
// cartd-client/server has the same helper in TypeScript. Both run the scenarios in testdata/payments.json.
type collector struct {
	*Payments
	carts    *client.ClientWithResponses
	provider Provider
	id       string
	checkout *client.Checkout // as last read
}

const (
	paymentPending  = "/problems/payment-pending"
	holdUnavailable = "/problems/hold-unavailable"
)

// errStartOver means that an earlier attempt has ended, so that the next can start.
var errStartOver = errors.New("the payment attempt has ended")

// pay makes one attempt.
func (c *collector) pay(ctx context.Context) (Result, error) {
	switch total := c.checkout.Total; {
	case c.checkout.State == client.CheckoutStateCompleted:
		return c.resume(ctx, c.latest())
	case c.pending() && c.isManaged(c.latest()):
		return c.result(), nil
	case total == nil:
		return Result{}, fmt.Errorf("shop: checkout %s has no total, because a line has no price or the node's release is too old", c.id)
	case total.Amount == 0 && c.checkout.State != client.CheckoutStateOpen:
		// cartd completes an expired checkout for the sake of late payments, and a total of zero has none.
		return Result{Outcome: Closed, SoldBy: orZero(c.checkout.SoldBy)}, nil
	case total.Amount == 0:
		if err := c.complete(ctx, nil); err != nil {
			return c.unblock(ctx, err)
		}
		return c.result(), nil
	}
	if err := c.start(ctx); err != nil {
		return c.unblock(ctx, err)
	}
	p := c.latest()
	if c.isManaged(p) { // it has started since the checkout was read
		return c.result(), nil
	}
	status := Status{State: StateUnpaid}
	var err error
	if p.Reference == "" {
		p, err = c.create(ctx)
		if err != nil {
			return Result{}, err
		}
	} else {
		status, err = c.provider.Retrieve(ctx, p)
	}
	var result Result
	if err == nil {
		result, err = c.charge(ctx, p, status)
	}
	if err != nil && !errors.Is(err, errStartOver) {
		err = fmt.Errorf("shop: %w: %w", ErrUnknownOutcome, err)
	}
	return result, err
}

// charge confirms the pending attempt's payment, unless an earlier call has done so.
func (c *collector) charge(ctx context.Context, p Payment, status Status) (Result, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), chargeTimeout)
	defer cancel()
	switch status.State {
	case StateActionRequired, StateDeclined, StateCanceled: // the shopper gave up on it, and may have chosen another card
		result, err := c.abandon(ctx, p)
		if err == nil && result.Outcome == Unpaid {
			err = errStartOver
		}
		return result, err
	case StateUnpaid:
		var err error
		status, err = c.provider.Confirm(ctx, p)
		if err != nil {
			// The response may have been lost. If the payment is still unpaid, the request may be in flight.
			var lookupErr error
			status, lookupErr = c.provider.Retrieve(ctx, p)
			if lookupErr != nil || status.State == StateUnpaid {
				return Result{}, errors.Join(err, lookupErr)
			}
		}
	}
	return c.settle(ctx, p, status)
}

// unblock handles cartd's rejection of a checkout that has taken no money in this call.
func (c *collector) unblock(ctx context.Context, rejection error) (Result, error) {
	problem := conflictIn(rejection)
	if problem == nil {
		return Result{}, rejection
	}
	if problem.Type == holdUnavailable {
		return Result{Outcome: Unavailable, Problem: problem}, nil
	}
	if problem.Type == paymentPending && problem.CheckoutID != nil {
		other, err := c.Cancel(ctx, *problem.CheckoutID, c.provider)
		if err != nil || other.Outcome == Processing {
			return other, err
		}
		return Result{}, errStartOver
	}
	// An expired checkout may still have a pending attempt, and another call may have completed this one.
	result, err := c.Cancel(ctx, c.id, c.provider)
	if result.Outcome == Unpaid {
		result = Result{Outcome: Closed, SoldBy: orZero(problem.SoldBy)}
	}
	return result, err
}

// create creates the pending attempt's payment, and stores its reference.
func (c *collector) create(ctx context.Context) (Payment, error) {
	p := c.latest()
	reference, err := c.provider.Create(ctx, p, orZero(c.checkout.Payment.IdempotencyKey))
	if err != nil {
		// A provider replays an error for the same key, so this attempt could block the cart for days. Without a
		// stored reference, nothing can have been confirmed.
		if readErr := c.read(ctx); readErr != nil {
			return p, errors.Join(err, readErr)
		}
		if latest := c.latest(); latest.Attempt == p.Attempt && latest.Reference != "" {
			return latest, nil
		}
		return p, errors.Join(err, c.fail(ctx, p))
	}
	p.Reference = reference
	stored, err := c.carts.UpdatePaymentWithResponse(ctx, c.id, p.Attempt, client.PaymentPatch{Reference: reference})
	ended := err == nil && orZero(stored.JSON200).State != client.PaymentStatePending
	if ended || conflictIn(err) != nil {
		err = errStartOver
	}
	return p, err
}

func (c *collector) resume(ctx context.Context, p Payment) (Result, error) {
	if c.isManaged(p) {
		return c.result(), nil
	}
	if p.Reference == "" {
		interrupted := c.pending() && c.latest().Reference == "" && c.overdue()
		if interrupted {
			return c.cancel(ctx)
		}
		return c.result(), nil
	}
	if c.stateOf(p) == client.PaymentStateCompleted && !c.captures() {
		return c.finish(ctx, p)
	}
	return c.retrieveAndSettle(ctx, p)
}

// captures reports whether the provider takes the money in a separate step.
func (c *collector) captures() bool {
	_, ok := c.provider.(Capturer)
	return ok
}

func (c *collector) retrieveAndSettle(ctx context.Context, p Payment) (Result, error) {
	status, err := c.provider.Retrieve(ctx, p)
	if err != nil {
		return Result{}, err
	}
	return c.settle(ctx, p, status)
}

func (c *collector) cancel(ctx context.Context) (Result, error) {
	p := c.latest()
	if c.isManaged(p) {
		return c.result(), nil
	}
	if c.stateOf(p) == client.PaymentStatePending && p.Reference == "" {
		// Another call may be between creating the payment and confirming it. The idempotency key finds that payment.
		var err error
		p, err = c.create(ctx)
		if err != nil {
			if c.read(ctx) != nil || c.stateOf(p) == client.PaymentStatePending {
				return Result{}, err
			}
			p = c.latest()
		}
	}
	if c.stateOf(p) != client.PaymentStatePending || p.Reference == "" {
		return c.resume(ctx, p)
	}
	return c.abandon(ctx, p)
}

// abandon cancels a payment at the provider, and acts on the result, which may be that it was too late.
func (c *collector) abandon(ctx context.Context, p Payment) (Result, error) {
	err := c.provider.Cancel(ctx, p)
	if err == nil {
		return c.settle(ctx, p, c.verify(ctx, p, StateCanceled, StatePaid, StateProcessing))
	}
	status, lookupErr := c.provider.Retrieve(ctx, p)
	if lookupErr != nil {
		return Result{}, errors.Join(err, lookupErr)
	}
	switch status.State {
	case StateCanceled, StatePaid, StateProcessing:
		return c.settle(ctx, p, status)
	case StateDeclined:
		// A declined capture may leave nothing to cancel. The payment is harmless, because only a capture takes money.
		if c.captures() {
			return c.settle(ctx, p, Status{State: StateCanceled})
		}
	}
	return Result{}, err
}

// verify returns the status of a payment after the provider has accepted a capture or cancellation. The provider's reads
// may lag or fail, so only one of the contrary states overrides the expected one.
func (c *collector) verify(ctx context.Context, p Payment, expected State, contrary ...State) Status {
	status, err := c.provider.Retrieve(ctx, p)
	if err == nil && slices.Contains(contrary, status.State) {
		return status
	}
	return Status{State: expected}
}

// settle brings the checkout in line with the status of one of its payments.
func (c *collector) settle(ctx context.Context, p Payment, status Status) (Result, error) {
	pending := c.stateOf(p) == client.PaymentStatePending
	switch status.State {
	case StatePaid:
		return c.collect(ctx, p)
	case StateAuthorized:
		if !pending && c.stateOf(p) != client.PaymentStateCompleted {
			return c.abandon(ctx, p)
		}
		return c.capture(ctx, p)
	case StateProcessing:
		return Result{Outcome: Processing, Checkout: c.checkout}, nil
	case StateCanceled:
		if pending {
			if err := c.fail(ctx, p); err != nil {
				return Result{}, err
			}
		}
		return c.result(), nil
	case StateUnpaid:
		// A confirmation may be in flight. Only a cancellation rules that out, but it would also stop a concurrent Pay.
		if pending && !c.overdue() {
			return Result{Outcome: Processing, Checkout: c.checkout}, nil
		}
		return c.abandon(ctx, p)
	case StateActionRequired:
		if !pending {
			return c.abandon(ctx, p)
		}
		return Result{Outcome: ActionRequired, URL: status.URL}, nil
	case StateDeclined:
		result, err := c.abandon(ctx, p)
		if result.Outcome == Unpaid {
			result = Result{Outcome: Declined, Message: status.Message}
		}
		return result, err
	}
	return Result{}, fmt.Errorf("the provider reported the unknown state %q for payment %s", status.State, p.Reference)
}

// capture takes the money of an authorized payment, and acts on the result. The pending attempt guarantees the sale. If
// the sale came first, a concurrent cancellation could leave it unpaid.
func (c *collector) capture(ctx context.Context, p Payment) (Result, error) {
	capturer, ok := c.provider.(Capturer)
	if !ok {
		return Result{}, errors.New("the provider reported an authorized payment, but has no Capture method")
	}
	err := capturer.Capture(ctx, p)
	if err == nil {
		return c.settle(ctx, p, c.verify(ctx, p, StatePaid, StateDeclined, StateCanceled, StateProcessing))
	}
	status, lookupErr := c.provider.Retrieve(ctx, p)
	if lookupErr != nil || status.State == StateAuthorized {
		return Result{}, errors.Join(err, lookupErr)
	}
	return c.settle(ctx, p, status)
}

// collect completes the checkout with a successful payment, or returns the money if that is no longer possible.
func (c *collector) collect(ctx context.Context, p Payment) (Result, error) {
	sold, err := c.sell(ctx, p)
	switch {
	case err != nil:
		return Result{}, err
	case !sold:
		return c.refund(ctx, p)
	}
	return c.finish(ctx, p)
}

// finish returns the result for a checkout that paying has completed, after it has canceled or refunded a later payment.
func (c *collector) finish(ctx context.Context, paying Payment) (Result, error) {
	latest := c.latest()
	if latest.Attempt > paying.Attempt && latest.Reference != "" && !c.isManaged(latest) {
		if _, err := c.retrieveAndSettle(ctx, latest); err != nil {
			return Result{}, err
		}
	}
	return c.result(), nil
}

// sell completes the checkout with p. If it returns false, p can never complete the checkout. It lets cartd decide even
// for an attempt that has ended, so that one call cannot refund a payment with which another completes the checkout.
func (c *collector) sell(ctx context.Context, p Payment) (sold bool, err error) {
	if c.isDuplicate(p) {
		return false, nil
	}
	if c.stateOf(p) == client.PaymentStateCompleted {
		return true, nil
	}
	err = c.complete(ctx, &p.Attempt)
	problem := conflictIn(err)
	if problem == nil {
		return err == nil, err
	}
	if orZero(problem.Refund) {
		return false, c.read(ctx)
	}
	if problem.Type == paymentPending { // the other payment may yet fail, so make the rejection final
		_, err = c.carts.CancelCheckoutWithResponse(ctx, c.id)
		if err != nil && conflictIn(err) == nil {
			return false, err
		}
	}
	// The attempt may have completed the checkout with another order ID, or just before the cancellation.
	err = c.sendCompletion(ctx, client.CheckoutCompletion{Attempt: &p.Attempt})
	problem = conflictIn(err)
	if problem == nil {
		return err == nil, err
	}
	if !orZero(problem.Refund) {
		return false, err
	}
	return false, c.read(ctx)
}

// refund returns the money of a payment that cannot complete the checkout.
func (c *collector) refund(ctx context.Context, p Payment) (Result, error) {
	if err := c.provider.Refund(ctx, p); err != nil {
		return Result{}, err
	}
	result := Result{Outcome: Closed, SoldBy: orZero(c.checkout.SoldBy), Refunded: true}
	if c.checkout.State == client.CheckoutStateCompleted {
		result.SoldBy = c.id
	}
	return result, nil
}

// result returns the result that follows from the checkout alone.
func (c *collector) result() Result {
	switch {
	case c.checkout.State == client.CheckoutStateCompleted:
		return Result{Outcome: Completed, Checkout: c.checkout}
	case c.pending():
		return Result{Outcome: Processing, Checkout: c.checkout}
	case c.checkout.State == client.CheckoutStateOpen && c.checkout.SoldBy == nil:
		return Result{Outcome: Unpaid}
	}
	return Result{Outcome: Closed, SoldBy: orZero(c.checkout.SoldBy)}
}
