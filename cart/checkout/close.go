package checkout

import (
	"context"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

var (
	errAlreadySold = &rules.Error{
		Reason: Conflict,
		Detail: "another checkout of this cart was completed after this one was opened, so this one cannot be completed",
		Refund: true,
	}
	errCancelled    = &rules.Error{Reason: Closed, Detail: "the checkout was canceled and cannot be completed", Refund: true}
	errCompleted    = &rules.Error{Reason: Closed, Detail: "the checkout is already completed and cannot be canceled"}
	errAnotherOrder = &rules.Error{Reason: Closed, Detail: "the checkout was already completed with a different order_id"}
	errTooLate      = &rules.Error{Reason: Closed, Detail: "the checkout expired more than 7 days ago and can no longer be completed"}
	errAnotherPayer = &rules.Error{
		Reason: Closed,
		Detail: "the checkout was already completed, but not by this payment attempt; refund this payment",
		Refund: true,
	}
	errFarTooLate = &rules.Error{Reason: Closed, Detail: errTooLate.Detail, Refund: true}
)

// refundMargin is how long after [LatePayment] a rejection becomes final. Until then, a completion that is in flight, or
// a node whose clock is behind, may still sell the checkout.
const refundMargin = 5 * time.Minute

// Complete records the sale of a checkout and removes the sold units from the cart. Only a back end may call it; other
// callers get [ErrNotFound]. orderID is optional, and the call may be repeated with the same order id or with none.
//
// It returns a [ConflictError] if a competing checkout was completed first, a [PaymentPendingError] if one is being
// paid, and an error with the reason [Closed] if the checkout was canceled, has another order id, or expired more than
// [LatePayment] ago. The sale stands even if the cart cannot be cleared immediately; [Service.Run] clears it later.
//
// attempt is the payment attempt that took the money, or 0 if that is not known. If the checkout was completed by another
// attempt or by none, the reason is [Closed], and the shop must refund the payment. An attempt that took the money after it was
// failed can still complete the checkout, but has no reservation. If a hold no longer fits, the checkout is canceled instead,
// and the reason is [Closed].
//
// If attempt is 0, the sale is attributed to the pending attempt. If that attempt is managed, the error is a
// [PaymentPendingError] instead. Without a pending attempt, the sale must meet the catalog's current sales limits, and the reason
// is [Closed] if a product has got its limit since the opening.
func (s *Service) Complete(ctx context.Context, id ID, a cart.Access, orderID string, attempt int) (_ *Checkout, err error) {
	defer s.counts.countOutcome(&err)
	if !a.Trusted {
		return nil, ErrNotFound
	}
	if orderID != "" {
		if err := rules.CheckOrderID(orderID); err != nil {
			return nil, err
		}
	}
	if err := s.checkGate(); err != nil {
		return nil, err
	}
	ctx = WithPriority(ctx, PriorityCompletion)
	c, err := s.get(ctx, id, a)
	if err != nil {
		return nil, err
	}
	if err := s.complete(ctx, c, orderID, attempt); err != nil {
		return nil, err
	}
	if orderID != "" && orderID != c.OrderID {
		return nil, errAnotherOrder
	}
	s.clearAfterSale(ctx, c)
	return c, nil
}

// complete sells c if it is not final yet. It returns an error unless c is then completed, by the attempt if that is not 0.
func (s *Service) complete(ctx context.Context, c *Checkout, orderID string, attempt int) error {
	if attempt < 0 || attempt > c.Attempts.Started {
		return errNoAttempt
	}
	if err := s.sellOrCancel(ctx, c, orderID, attempt); err != nil {
		return err
	}
	switch {
	case c.State == Cancelled:
		return errCancelled
	case attempt != 0 && attempt != c.paidBy():
		return errAnotherPayer
	}
	return nil
}

// sell asks the ledger to complete c. Unless it returns an error, c is then completed or, if a cancellation came first,
// canceled. It fails if a competing checkout was completed first or is being paid, or if c is too old.
func (s *Service) sell(ctx context.Context, c *Checkout, orderID string, attempt int) (err error) {
	if err := c.checkAge(attempt, s.now()); err != nil {
		return err
	}
	holds, err := s.holdsForSale(ctx, c, attempt)
	if err != nil {
		return err
	}

	sale := c.sale(s.now())
	sale.OrderID, sale.Attempt, sale.Watched = orderID, attempt, len(c.Watches) > 0
	sale.Holds = holds
	var head Head
	var soldBy ID
	recordSale := s.quotes.BeginSale(c.Holds)
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		head, soldBy, err = s.ledger.Sell(ctx, sale)
		return err
	})
	if err == nil && soldBy != (ID{}) {
		return &ConflictError{Err: errAlreadySold, SoldBy: soldBy}
	}
	if row, ok := s.readAfterFailure(ctx, c.ID, err); ok && row.State.final() {
		head, err = row.Head, nil
	}
	if err != nil {
		return err
	}
	c.setHead(head, sale.Now)
	if head.CompletedAt.Equal(sale.Now) {
		recordSale()
		s.counts.completed.Add(1)
		if head.paidBy() != 0 {
			s.counts.paymentsCompleted.Add(1)
		}
	}
	return nil
}

// checkAge returns an error if it is too late for an attempt to complete c. Age alone never rejects a managed attempt: its
// payment would be refunded, although this ledger may be an old copy of one that has the sale.
func (c *Checkout) checkAge(attempt int, now time.Time) error {
	_, managed := c.Watch(attempt)
	pending := c.Pending(now)
	// Erasures wait only for pending attempts, and may since have removed what the order needs.
	deliverable := !c.optionsErased && (pending || !c.erased)
	switch {
	case managed && deliverable, attempt == 0 && pending:
		return nil
	case c.tooLate(now.Add(-refundMargin)):
		return errFarTooLate
	case c.tooLate(now):
		return errTooLate
	}
	return nil
}

// Cancel closes a checkout that will not be paid. Any caller that may read the checkout with [Service.Get] may cancel
// it, and the call may be repeated. For a completed checkout it returns an error with the reason [Closed].
//
// While a payment attempt is pending, only a back end may cancel the checkout, which ends the attempt. Other callers
// get a [PaymentPendingError].
func (s *Service) Cancel(ctx context.Context, id ID, a cart.Access) (_ *Checkout, err error) {
	defer s.counts.countOutcome(&err)
	c, err := s.get(ctx, id, a)
	if err == nil && !c.State.final() {
		mayCancel := a.Trusted || !c.Pending(s.now())
		if mayCancel {
			err = s.cancel(ctx, c, pendingPolicy(a.Trusted))
		}
	}
	switch {
	case err != nil:
		return nil, err
	case c.State == Completed:
		return nil, errCompleted
	case c.State != Cancelled:
		return nil, &PaymentPendingError{Checkout: id, Attempt: c.Attempts.Started}
	}
	return c, nil
}

// pendingPolicy says whether a cancellation may end a pending payment attempt.
type pendingPolicy bool

const keepPending pendingPolicy = false

// cancel asks the ledger to cancel c, and updates c with the result.
func (s *Service) cancel(ctx context.Context, c *Checkout, policy pendingPolicy) (err error) {
	cancel := s.ledger.Cancel
	if policy == keepPending { // an attempt may have started since c was read
		cancel = s.ledger.CancelUnlessPending
	}
	var head Head
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		head, err = cancel(ctx, c.ID, s.now())
		return err
	})
	if row, ok := s.readAfterFailure(ctx, c.ID, err); ok && row.State.final() {
		head, err = row.Head, nil
	}
	if err != nil {
		return err
	}
	c.setHead(head, s.now())
	if head.State == Cancelled {
		s.counts.cancelled.Add(1)
		s.watchEnded(ctx, c, c.Attempts.Started)
	}
	return nil
}
