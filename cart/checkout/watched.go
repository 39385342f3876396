package checkout

import (
	"context"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/hold"
	"cartd/cart/rules"
)

// The exported methods in this file are for package payment. Those that take a checkout from [Service.Lookup] check no access,
// need no read of their own, and update that checkout.

var errNoWatches = &rules.Error{
	Reason: Unavailable,
	Detail: "the ledger cannot store payments of the payment endpoint; run cartd migrate as the owner of its tables",
	Err:    ErrNoWatchTable,
}

// Watch returns the watch of an attempt. It reports false for an attempt that a back end started.
func (c *Checkout) Watch(attempt int) (Watch, bool) {
	i := slices.IndexFunc(c.Watches, func(w Watch) bool { return w.Attempt == attempt })
	if i < 0 {
		return Watch{}, false
	}
	return c.Watches[i], true
}

// Lookup is like [Service.Get] without [Checkout.SoldBy], which saves a round trip. It fails while payments must not change.
func (s *Service) Lookup(ctx context.Context, id ID, a cart.Access) (_ *Checkout, err error) {
	defer s.counts.countOutcome(&err)
	if err := s.checkGate(); err != nil {
		return nil, err
	}
	return s.get(ctx, id, a)
}

// StartWatched is like [Service.StartPayment], and gives the new attempt a watch in the same transaction. holds is the
// result of [Service.CheckAttempt].
func (s *Service) StartWatched(ctx context.Context, c *Checkout, holds []hold.Hold, fieldsHash string) (started bool, err error) {
	defer s.counts.countOutcome(&err)
	sale := c.sale(s.now())
	sale.Holds = holds
	sale.Watched, sale.FieldsHash = true, fieldsHash
	started, err = s.startPayment(ctx, c, sale)
	if started {
		w := Watch{Attempt: c.Attempts.Started, StartedAt: sale.Now, Live: true, FieldsHash: fieldsHash}
		c.Watches = append(slices.Clip(c.Watches), w)
		c.setPayments(sale.Now)
	}
	return started, err
}

// SetWatchedReference stores the provider's id of a payment with its attempt and its watch.
func (s *Service) SetWatchedReference(ctx context.Context, c *Checkout, attempt int, reference string) (err error) {
	defer s.counts.countOutcome(&err)
	if !ValidReference(reference) {
		return errBadReference
	}
	var head Head
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		head, err = s.ledger.SetWatchedReference(ctx, c.ID, attempt, reference, s.now())
		return err
	})
	if err == nil {
		c.setHead(head, s.now())
	}
	return err
}

// FailUnlessProcessing is like [Service.FailPayment], but leaves an attempt pending if its payment may have been processing.
func (s *Service) FailUnlessProcessing(ctx context.Context, c *Checkout, attempt int) (err error) {
	defer s.counts.countOutcome(&err)
	var head Head
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		head, err = s.ledger.FailUnlessProcessing(ctx, c.ID, attempt)
		return err
	})
	if err != nil {
		return err
	}
	c.setHead(head, s.now())
	if head.Attempts.Failed >= attempt {
		s.counts.paymentsFailed.Add(1)
		s.watchEnded(ctx, c, attempt)
	}
	return nil
}

// CompleteWatched is like [Service.Complete]. It accepts a sale by the same attempt that has another order id.
//
// If another checkout of the cart is being paid, CompleteWatched cancels c. That makes the rejection final, so that the
// payment can be refunded.
func (s *Service) CompleteWatched(ctx context.Context, c *Checkout, attempt int, orderID string) (err error) {
	defer s.counts.countOutcome(&err)
	if err := s.checkGate(); err != nil {
		return err
	}
	ctx = WithPriority(ctx, PriorityCompletion)
	err = s.complete(ctx, c, orderID, attempt)
	if isPaymentPending(err) {
		if err := s.cancel(ctx, c, keepPending); err != nil {
			return err
		}
		err = s.complete(ctx, c, orderID, attempt)
	}
	if err == nil {
		s.clearAfterSale(ctx, c)
	}
	return err
}

// Now returns the time by which the service dates changes: this node's clock, corrected if the other nodes outvote it. It has
// the ledger's precision.
func (s *Service) Now() time.Time { return s.now() }

// WatchesDue returns a channel that receives a value when [Service.Run] has found a watch that is due.
func (s *Service) WatchesDue() <-chan struct{} { return s.watchesDue }

func (s *Service) reportDueWatches() {
	// A clock that is ahead would postpone later checks, and cancel payments that have not expired.
	mayBeAhead := s.carts.Moment().Doubt < 0
	if mayBeAhead || s.checkGate() != nil {
		return
	}
	select {
	case s.watchesDue <- struct{}{}:
	default:
	}
}

// watchEnded has the payment of an attempt that has just ended checked soon, if it is watched.
func (s *Service) watchEnded(ctx context.Context, c *Checkout, attempt int) {
	if w, _ := c.Watch(attempt); !w.Live {
		return
	}
	// After a failure, the watch keeps its schedule, and its next check starts the quiet period.
	_ = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		return s.ledger.RestartWatches(ctx, c.ID, []int{attempt}, s.now())
	})
}
