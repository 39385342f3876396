package checkout

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"cartd/cart"
	"cartd/cart/rules"
)

// MaxReference is the maximum length of a payment's reference, in bytes.
const MaxReference = 255

// MaxAttempts is the number of payment attempts that one checkout may start. Each read of a checkout includes all of them.
const MaxAttempts = 50

// TooManyAttempts is the reason of the error for a checkout that has reached a limit on its payments or attempts.
const TooManyAttempts rules.Reason = "too-many-attempts"

var (
	errTooManyAttempts = &rules.Error{
		Reason: TooManyAttempts,
		Detail: fmt.Sprintf("the checkout has reached the limit of %d payment attempts; cancel it and open another", MaxAttempts),
	}
	errNoPayments = &rules.Error{
		Reason: Unavailable,
		Detail: "the ledger cannot store payment attempts; if it is in PostgreSQL, run cartd migrate as the owner of its tables",
		Err:    ErrNoPayments,
	}
	errNoTotal = &rules.Error{
		Reason: rules.Invalid,
		Detail: "the checkout has no total, because a line has no price; price the line and open the checkout again",
	}
	errNoAttempt  = &rules.Error{Reason: NotFound, Detail: "the checkout has no payment attempt with this number"}
	errPaid       = &rules.Error{Reason: Closed, Detail: "the payment attempt has completed the checkout and cannot be failed"}
	errSuperseded = &rules.Error{
		Reason: Closed,
		Detail: "the payment attempt has failed and a later one has started, so its reference can no longer be changed",
	}

	errBadReference = &rules.Error{
		Reason: rules.Invalid, Pointer: "/reference",
		Detail: fmt.Sprintf("the reference must be 1 to %d bytes of UTF-8 without control characters", MaxReference),
	}
)

// StartPayment starts a payment attempt, and returns the checkout with that attempt as its Payment. Until the attempt
// ends, no other checkout of the cart can be sold, so completing this checkout cannot be refused. If an attempt is
// already pending, StartPayment returns that one, and started is false. Only a back end may call it; other callers get
// [ErrNotFound].
//
// It returns a [ConflictError] if a competing checkout was completed, a [PaymentPendingError] if one is being paid,
// an error with the reason [Closed] if the checkout is not open, and one with the reason "hold-unavailable" if a hold does not
// fit. It also returns the errors of [Service.CheckAttempt].
func (s *Service) StartPayment(ctx context.Context, id ID, a cart.Access) (_ *Checkout, started bool, err error) {
	defer s.counts.countOutcome(&err)
	c, err := s.getForPayment(ctx, id, a)
	if err != nil {
		return nil, false, err
	}
	if c.Pending(s.now()) {
		return c, false, nil
	}

	holds, err := s.checkAttempt(ctx, c)
	if err != nil {
		return nil, false, err
	}

	sale := c.sale(s.now())
	sale.Holds = holds
	started, err = s.startPayment(ctx, c, sale)
	if err != nil {
		return nil, false, err
	}
	return c, started, nil
}

// startPayment asks the ledger to start an attempt, and updates c with the result.
func (s *Service) startPayment(ctx context.Context, c *Checkout, sale Sale) (started bool, err error) {
	if _, priced := c.Total(); !priced {
		return false, errNoTotal
	}
	var result Reserved
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) (err error) {
		result, err = s.ledger.StartPayment(ctx, sale)
		return err
	})
	if err != nil {
		return false, err
	}
	if result.SoldBy != (ID{}) {
		return false, &ConflictError{Err: errAlreadySold, SoldBy: result.SoldBy}
	}
	c.setHead(result.Head, sale.Now)
	if !c.Pending(sale.Now) {
		return false, &rules.Error{
			Reason: Closed,
			Detail: fmt.Sprintf("a payment can start only on an open checkout, and this one is %s", c.State),
		}
	}
	if result.Started {
		s.counts.paymentsStarted.Add(1)
	}
	return result.Started, nil
}

// ValidReference reports whether a payment's reference is 1 to [MaxReference] bytes of UTF-8 without control characters.
func ValidReference(reference string) bool {
	fits := reference != "" && len(reference) <= MaxReference
	return fits && utf8.ValidString(reference) && !strings.ContainsFunc(reference, unicode.IsControl)
}

// SetPaymentReference stores the provider's id of a payment with the checkout's latest attempt, in any state, and
// replaces an earlier reference. For an earlier attempt it returns an error with the reason [Closed]. Only a back end
// may call it.
func (s *Service) SetPaymentReference(ctx context.Context, id ID, a cart.Access, attempt int, reference string) (_ *Checkout, err error) {
	defer s.counts.countOutcome(&err)
	if !ValidReference(reference) {
		return nil, errBadReference
	}
	if c, done, err := s.tryReference(ctx, id, a, attempt, reference); done || err != nil {
		return c, err
	}
	c, err := s.changeAttempt(ctx, id, a, attempt, func(ctx context.Context, _ Head) (Head, error) {
		return s.ledger.SetPaymentReference(ctx, id, attempt, reference)
	})
	if err == nil && c.Attempts.Started != attempt {
		return nil, errSuperseded
	}
	return c, err
}

// tryReference stores a new reference without reading the checkout first, if the caller may access all checkouts.
func (s *Service) tryReference(ctx context.Context, id ID, a cart.Access, attempt int, reference string) (*Checkout, bool, error) {
	if err := s.checkPayer(a); err != nil || a.Customer != "" {
		return nil, false, err
	}
	var row Row
	var changed bool
	err := s.callLedger(ctx, s.timeout, func(ctx context.Context) (err error) {
		row, changed, err = s.ledger.TryPaymentReference(ctx, id, attempt, reference)
		return err
	})
	if !changed {
		return nil, false, err
	}
	c, err := checkoutAt(row, s.now())
	return c, true, err
}

// FailPayment ends a payment attempt, so that the shopper can pay again or complete another checkout. The shop must
// call it only when the provider can no longer take the money. It does nothing if the attempt has already ended,
// except that it returns an error with the reason [Closed] for the attempt that completed the checkout. Only a back end
// may call it.
func (s *Service) FailPayment(ctx context.Context, id ID, a cart.Access, attempt int) (_ *Checkout, err error) {
	defer s.counts.countOutcome(&err)
	c, err := s.changeAttempt(ctx, id, a, attempt, func(ctx context.Context, before Head) (Head, error) {
		after, err := s.ledger.FailPayment(ctx, id, attempt)
		newlyFailed := before.Attempts.Failed < attempt && attempt <= after.Attempts.Failed
		if err == nil && newlyFailed {
			s.counts.paymentsFailed.Add(1)
		}
		return after, err
	})
	if err != nil {
		return nil, err
	}
	if c.paidBy() == attempt {
		return nil, errPaid
	}
	s.watchEnded(ctx, c, attempt)
	return c, nil
}

// changeAttempt calls change if the checkout has the given attempt, and returns the checkout with the resulting head.
func (s *Service) changeAttempt(
	ctx context.Context, id ID, a cart.Access, attempt int, change func(context.Context, Head) (Head, error),
) (*Checkout, error) {
	c, err := s.getForPayment(ctx, id, a)
	if err != nil {
		return nil, err
	}
	if attempt < 1 || attempt > c.Attempts.Started {
		return nil, errNoAttempt
	}
	var head Head
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) (err error) {
		head, err = change(ctx, c.Head)
		return err
	})
	if err != nil {
		return nil, err
	}
	c.setHead(head, s.now())
	return c, nil
}

// getForPayment returns a checkout whose payment the caller may change.
func (s *Service) getForPayment(ctx context.Context, id ID, a cart.Access) (*Checkout, error) {
	if err := s.checkPayer(a); err != nil {
		return nil, err
	}
	return s.get(ctx, id, a)
}

// checkPayer returns an error unless the caller may change payments now.
func (s *Service) checkPayer(a cart.Access) error {
	if !a.Trusted {
		return ErrNotFound
	}
	return s.checkGate()
}

// PaymentPendingError means that a request was rejected because a payment attempt is pending. It wraps a [rules.Error]
// with the reason [PaymentInProgress].
type PaymentPendingError struct {
	Checkout ID // the checkout that is being paid
	Attempt  int
}

func (e *PaymentPendingError) Error() string { return e.Unwrap().Error() }

func (e *PaymentPendingError) Unwrap() error {
	return &rules.Error{Reason: PaymentInProgress, Detail: fmt.Sprintf(
		"payment attempt %d of checkout %s is pending; wait for its result, or have the shop cancel that payment and fail the attempt",
		e.Attempt, e.Checkout)}
}

func isPaymentPending(err error) bool {
	_, ok := errors.AsType[*PaymentPendingError](err)
	return ok
}
