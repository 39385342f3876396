package payment

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/hold"
	"cartd/cart/rules"
)

// MaxPayments limits the attempts of a checkout that have a reference. It slows down card testing, and bounds the work of a
// settlement.
const MaxPayments = 10

var (
	// ErrOverQuota is returned if a request with [Request.OverQuota] would have to start an attempt.
	ErrOverQuota = errors.New("payment: the caller may not start another attempt")

	errTooManyAttempts = &rules.Error{
		Reason: checkout.TooManyAttempts,
		Detail: fmt.Sprintf("the checkout has had %d payments or %d attempts; cancel it and open another", MaxPayments, checkout.MaxAttempts),
	}
	errContended = &rules.Error{Reason: checkout.Unavailable, Detail: "other requests keep starting payments for this cart; retry later"}
)

// maxRounds limits how often a request starts over after an attempt has ended or started. Only concurrent requests need more
// than two rounds.
const maxRounds = 4

// Request asks [Service.Pay] to start or continue the payment of a checkout.
type Request struct {
	Checkout      checkout.ID
	Access        cart.Access
	Fields        map[string]string // the shop's own form fields, for the endpoint
	ClientAddress netip.Addr
	OverQuota     bool // the caller may continue a payment, but may not start one
}

// Pay starts a payment. If the checkout's pending payment has the same fields, Pay checks that one instead. It cancels a pending
// payment with other fields, or of another checkout of the cart, but not for an attempt that would be refused.
//
// If [checkout.Service.CheckAttempt] refuses the checkout, the outcome is [Closed]. While the page of its payment with other
// fields is open, Pay returns the refusal as an error instead, because that payment can still complete the checkout.
//
// It returns a [checkout.PaymentPendingError] if a back end's attempt is pending, or if another checkout's payment can no longer
// be canceled. Other errors are those of [checkout.Service.StartPayment], or have the reason [checkout.TooManyAttempts].
func (s *Service) Pay(ctx context.Context, q Request) (Result, error) {
	ctx, cancel := detach(ctx)
	defer cancel()
	k, err := s.newChecker(ctx, q.Checkout, q.Access)
	if err != nil {
		return Result{}, err
	}
	p := payer{checker: k, request: q}
	var r Result
	err = p.pay(ctx)
	if err == nil {
		r, err = k.result(ctx)
	}
	if p.refused && r.Outcome == Unpaid {
		r.Outcome, r.Message = Closed, ""
	}
	r.Started = p.started
	return r, err
}

// payer runs one call of [Service.Pay].
type payer struct {
	*checker
	request Request
	started bool
	refused bool // the checkout can start no attempt, although it may be open

	checked bool        // checkAttempt has succeeded
	holds   []hold.Hold // for the next attempt; valid if checked
}

func (p *payer) pay(ctx context.Context) error {
	for range maxRounds {
		if pending := p.pendingAttempt(); pending != nil {
			if err := p.checkPending(ctx, pending.Attempt); err != nil || p.isPending(pending.Attempt) {
				return err
			}
			continue
		}
		if p.checkout.State != checkout.Open {
			return nil
		}
		if again, err := p.start(ctx); !again {
			return err
		}
	}
	return errContended
}

// checkPending checks the checkout's pending attempt, or cancels it if it has other fields.
func (p *payer) checkPending(ctx context.Context, attempt int) error {
	w, watched := p.checkout.Watch(attempt)
	if !watched {
		return &checkout.PaymentPendingError{Checkout: p.id, Attempt: attempt}
	}
	purpose := keep
	var refusal error
	if !p.request.hasFields(w.FieldsHash) && p.checkout.State == checkout.Open {
		if err := p.checkLimits(p.checkout.Attempts.Started + 1); err != nil { // do not cancel a payment that cannot be replaced
			return err
		}
		refusal = p.checkReplacement(ctx)
		if refusal == nil {
			purpose = replace
		}
	}

	if _, err := p.check(ctx, w, purpose); err != nil {
		return err
	}
	if p.isPending(attempt) && p.replies[attempt].State == Open { // after a refusal, the page is for other fields
		return refusal
	}
	return nil
}

// checkAttempt returns an error if the checkout may not start an attempt. A success lasts for the request, so that a change of
// the catalog cannot refuse the new payment after the old one was canceled for it.
func (p *payer) checkAttempt(ctx context.Context) (err error) {
	if p.checked {
		return nil
	}
	p.holds, err = p.checkouts.CheckAttempt(ctx, p.checkout)
	p.checked = err == nil
	return err
}

// checkReplacement returns an error if a new attempt would be refused even after the pending one had ended.
func (p *payer) checkReplacement(ctx context.Context) error {
	if err := p.checkAttempt(ctx); err != nil {
		return err
	}
	return p.checkouts.CheckReplacement(ctx, p.checkout, p.holds)
}

// checkLimits returns an error if the attempt with the given number may not have a payment.
func (p *payer) checkLimits(attempt int) error {
	payments := 0
	for _, w := range p.checkout.Watches {
		if w.Reference != "" {
			payments++
		}
	}
	switch {
	case payments >= MaxPayments, attempt > checkout.MaxAttempts:
		return errTooManyAttempts
	case p.request.OverQuota:
		return ErrOverQuota
	}
	return nil
}

// start starts an attempt and creates its payment. It reports true if another attempt was in the way, and the caller should try
// again.
func (p *payer) start(ctx context.Context) (again bool, err error) {
	next := p.checkout.Attempts.Started + 1
	if err := p.checkLimits(next); err != nil {
		return false, err
	}
	err = p.checkAttempt(ctx)
	if err == nil {
		p.started, err = p.checkouts.StartWatched(ctx, p.checkout, p.holds, p.request.fieldsHash())
	}
	if rival, ok := errors.AsType[*checkout.PaymentPendingError](err); ok {
		err = p.cancelRival(ctx, rival)
		return err == nil, err
	}
	switch {
	case hasReason(err, checkout.Conflict), hasReason(err, checkout.Closed):
		p.refused = true
		return false, nil
	case err != nil:
		return false, err
	case !p.started:
		err = p.read(ctx)
		return err == nil, err
	}
	attempt := p.checkout.Attempts.Started
	if attempt != next { // concurrent requests have used attempts meanwhile
		if err := errors.Join(p.read(ctx), p.checkLimits(attempt)); err != nil {
			return false, errors.Join(err, p.fail(ctx, attempt))
		}
	}
	return false, p.create(ctx, attempt)
}

// cancelRival ends the pending attempt of another checkout of the cart. It returns the rival as an error if the attempt stays pending.
func (p *payer) cancelRival(ctx context.Context, rival *checkout.PaymentPendingError) error {
	k, err := p.newChecker(ctx, rival.Checkout, trusted)
	if errors.Is(err, checkout.ErrNotFound) {
		return nil // its attempt has ended, and an erasure has deleted it
	}
	if err != nil {
		return err
	}
	k.shopper = p.shopper
	if w, watched := k.checkout.Watch(rival.Attempt); watched && k.isPending(rival.Attempt) {
		if err := p.checkReplacement(ctx); err != nil {
			return err
		}
		if _, err := k.check(ctx, w, replace); err != nil {
			return err
		}
	}
	if k.isPending(rival.Attempt) {
		return rival
	}
	return nil
}

// create creates the payment of a new attempt. No shopper has seen its page yet, so the attempt can fail without a reply.
func (p *payer) create(ctx context.Context, attempt int) error {
	w := checkout.Watch{Attempt: attempt}
	call := p.newCall(Create, w)
	call.Checkout, call.Fields, call.ClientAddress = p.checkout, p.request.Fields, p.request.ClientAddress
	reply, err := p.call(ctx, call)
	if err != nil || reply.State == Failed {
		return errors.Join(err, p.fail(ctx, attempt))
	}
	w.Reference = reply.Reference
	if err := p.checkouts.SetWatchedReference(ctx, p.checkout, attempt, w.Reference); err != nil {
		return err
	}
	return p.apply(ctx, w, Create, reply)
}
