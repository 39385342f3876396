package checkout

import (
	"context"

	"cartd/cart"
	"cartd/cart/rules"
)

var (
	errAlreadySold  = &rules.Error{Reason: Conflict, Detail: "another checkout of this cart was completed after this one was opened, so this one cannot be completed"}
	errCancelled    = &rules.Error{Reason: Closed, Detail: "the checkout was canceled and cannot be completed"}
	errCompleted    = &rules.Error{Reason: Closed, Detail: "the checkout is already completed and cannot be canceled"}
	errAnotherOrder = &rules.Error{Reason: Closed, Detail: "the checkout was already completed with a different order_id"}
	errTooLate      = &rules.Error{Reason: Closed, Detail: "the checkout expired more than 7 days ago and can no longer be completed"}
)

// Complete records the sale of a checkout and removes the sold units from the cart. Only a back end may call it; other
// callers get [ErrNotFound]. orderID is optional, and the call may be repeated with the same order id or with none.
//
// It returns a [ConflictError] if a competing checkout was completed first, and an error with the reason [Closed] if
// the checkout was canceled, has another order id, or expired more than [LatePayment] ago. The sale stands even if the
// cart cannot be cleared immediately; [Service.Run] clears it later.
func (s *Service) Complete(ctx context.Context, id ID, a cart.Access, orderID string) (_ *Checkout, err error) {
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
	if err == nil && !c.State.final() {
		c.Head, err = s.sell(ctx, c, orderID)
	}
	switch {
	case err != nil:
		return nil, err
	case c.State == Cancelled:
		return nil, errCancelled
	case orderID != "" && orderID != c.OrderID:
		return nil, errAnotherOrder
	}
	s.clearAfterSale(ctx, c)
	return c, nil
}

// sell asks the ledger to complete c. Unless it returns an error, the returned head is completed or, if a cancellation
// came first, canceled. It fails if a competing checkout was completed first, or if c expired more than [LatePayment]
// ago.
func (s *Service) sell(ctx context.Context, c *Checkout, orderID string) (head Head, err error) {
	sale := Sale{ID: c.ID, OrderID: orderID, Keys: c.claim.Keys, Turns: c.turns, Now: s.now()}
	if sale.Now.After(c.ExpiresAt.Add(LatePayment)) {
		return Head{}, errTooLate
	}
	var soldBy ID
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		head, soldBy, err = s.ledger.Sell(ctx, sale)
		return err
	})
	if err == nil && soldBy != (ID{}) {
		return Head{}, &ConflictError{Err: errAlreadySold, SoldBy: soldBy}
	}
	if row, ok := s.readAfterFailure(ctx, c.ID, err); ok && row.State.final() {
		head, err = row.Head, nil
	}
	if err == nil && head.CompletedAt.Equal(sale.Now) {
		s.counts.completed.Add(1)
	}
	return head, err
}

// Cancel closes a checkout that will not be paid. Any caller that may read the checkout with [Service.Get] may cancel
// it, and the call may be repeated. For a completed checkout it returns an error with the reason [Closed].
func (s *Service) Cancel(ctx context.Context, id ID, a cart.Access) (_ *Checkout, err error) {
	defer s.counts.countOutcome(&err)
	c, err := s.get(ctx, id, a)
	if err == nil && !c.State.final() {
		c.Head, err = s.cancel(ctx, id)
	}
	switch {
	case err != nil:
		return nil, err
	case c.State == Completed:
		return nil, errCompleted
	}
	return c, nil
}

func (s *Service) cancel(ctx context.Context, id ID) (head Head, err error) {
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		head, err = s.ledger.Cancel(ctx, id, s.now())
		return err
	})
	if row, ok := s.readAfterFailure(ctx, id, err); ok && row.State.final() {
		head, err = row.Head, nil
	}
	if err == nil && head.State == Cancelled {
		s.counts.cancelled.Add(1)
	}
	return head, err
}
