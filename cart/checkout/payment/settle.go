package payment

import (
	"cmp"
	"context"
	"slices"

	"cartd/cart"
	"cartd/cart/checkout"
)

// Settle checks the payments of a checkout's live watches, oldest first. It never starts a payment.
//
// For a back end, which may be passing on a provider's notification, Settle first resumes the watches that have ended. Its
// calls for other callers are a second apart; concurrent callers wait for the same call.
func (s *Service) Settle(ctx context.Context, id checkout.ID, a cart.Access) (Result, error) {
	ctx, cancel := detach(ctx)
	defer cancel()
	if a.Trusted { // like a back end's completion; any other caller may have made its token up
		ctx = checkout.WithPriority(ctx, checkout.PriorityCompletion)
	}
	k, err := s.newChecker(ctx, id, a)
	if err != nil {
		return Result{}, err
	}
	if !k.shopper {
		if err := k.resume(ctx); err != nil {
			return Result{}, err
		}
		return k.settle(ctx)
	}
	if !slices.ContainsFunc(k.checkout.Watches, k.needsCall) {
		return k.settle(ctx)
	}
	return k.settleTogether(ctx)
}

// needsCall reports whether a settlement calls the endpoint for w.
func (k *checker) needsCall(w checkout.Watch) bool {
	wanted := w.Live || !k.shopper
	return wanted && w.Reference != "" && !k.hasSold(w.Attempt)
}

// resume restarts the watches of the attempts that have ended. It includes live ones, so that a scheduled check that is in
// flight cannot end a watch with an older reply.
func (k *checker) resume(ctx context.Context) error {
	var attempts []int
	for _, w := range k.checkout.Watches {
		if k.needsCall(w) && !k.isPending(w.Attempt) {
			attempts = append(attempts, w.Attempt)
		}
	}
	if len(attempts) == 0 {
		return nil
	}
	return k.restart(ctx, k.id, attempts...)
}

// settle continues after an error, so that trouble with an earlier payment does not keep the latest from completing the checkout.
func (k *checker) settle(ctx context.Context) (Result, error) {
	earlier := ctx
	if k.shopper || k.pendingAttempt() != nil { // a provider that hangs must leave time for the latest attempt
		var cancel context.CancelFunc
		earlier, cancel = context.WithTimeout(ctx, CallTimeout)
		defer cancel()
	}
	var failure error
	for _, w := range k.checkout.Watches {
		switch {
		case !k.needsCall(w) && !k.isPending(w.Attempt):
		case w.Attempt < k.checkout.Attempts.Started:
			_, err := k.check(earlier, w, keep)
			// A shopper has replaced this payment, perhaps because its provider is down.
			if !k.shopper || k.replies[w.Attempt].State == Paid {
				failure = cmp.Or(failure, err)
			}
		default:
			_, err := k.check(ctx, w, keep)
			failure = cmp.Or(failure, err)
		}
	}
	// A shopper needs to know only that the order was placed. A back end must repeat its notification.
	ordered := k.shopper && k.checkout.State == checkout.Completed
	if failure != nil && !ordered {
		return Result{}, failure
	}
	return k.result(ctx)
}
