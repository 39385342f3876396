package payment

import (
	"cmp"
	"context"

	"cartd/cart/checkout"
)

// refund returns the money of a payment that can never complete its checkout. Later checks follow the refund until its
// watch ends.
func (k *checker) refund(ctx context.Context, w checkout.Watch) error {
	began := k.checkouts.Now()
	var r checkout.Refund
	var owed bool
	err := k.callLedger(ctx, func(ctx context.Context) (err error) {
		r, owed, err = k.ledger.RecordRefund(ctx, k.id, w.Attempt, began)
		return err
	})
	if err != nil || !owed {
		return err
	}
	log := k.log.With("checkout", k.id.String(), "attempt", w.Attempt)
	if r.Withheld {
		k.reviewIsOver = began.Sub(r.Since) > checkout.RefundReviewPeriod
		if r.Since.Equal(began) {
			k.refundsWithheld.Add(1)
			log.Error("withholding the refund of a payment that may have paid for an order; check your orders, and refund it at the provider if it did not")
		}
		return nil
	}
	if err := k.awaitSlot(ctx); err != nil {
		return err
	}
	reply, err := k.call(ctx, k.newCall(Refund, w))
	if err != nil {
		k.refundsFailed.Add(1)
		log.Warn("cannot refund a payment that bought nothing; retrying", "error", err)
	}
	if reply.State == Failed {
		return nil // it is refunded, and a later check ends the watch
	}
	if refunding := reply.State == Processing; refunding != r.Processing {
		err = cmp.Or(err, k.recordProcessing(ctx, w.Attempt, refunding))
	}
	return err
}
