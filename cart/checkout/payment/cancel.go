package payment

import (
	"context"
	"errors"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
)

// abandonTimeout is short, because clients give a cancellation as little as 4 s. If the endpoint cancels the payment later, the next
// check ends its attempt.
const abandonTimeout = 3 * time.Second

// Cancel is like [checkout.Service.Cancel], but also lets a shopper give up a pending payment that a node started. The error
// remains a [checkout.PaymentPendingError] unless the endpoint confirms that the payment has ended.
func (s *Service) Cancel(ctx context.Context, id checkout.ID, a cart.Access) (*checkout.Checkout, error) {
	c, err := s.checkouts.Cancel(ctx, id, a)
	pending, ok := errors.AsType[*checkout.PaymentPendingError](err)
	if !ok {
		return c, err
	}
	ctx, cancel := detach(ctx)
	defer cancel()
	if !s.abandon(ctx, pending, a) {
		return nil, pending
	}
	return s.checkouts.Cancel(ctx, id, a)
}

// abandon asks the endpoint to cancel the payment of an attempt, and reports whether the attempt has ended.
func (s *Service) abandon(ctx context.Context, pending *checkout.PaymentPendingError, a cart.Access) bool {
	ctx, cancel := context.WithTimeout(ctx, abandonTimeout)
	defer cancel()
	k, err := s.newChecker(ctx, pending.Checkout, a)
	if err != nil {
		return false
	}
	w, watched := k.checkout.Watch(pending.Attempt)
	if !watched {
		return false
	}
	_, err = k.check(ctx, w, abandon)
	return err == nil && !k.isPending(pending.Attempt)
}
