package payment

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"cartd/cart/checkout"
)

// maxChecks is how many scheduled checks a node runs at once.
const maxChecks = 8

// Run runs scheduled checks until ctx is done. It makes no ledger call until the checkout service has found a watch that is due.
func (s *Service) Run(ctx context.Context) {
	r := runner{Service: s, busy: make(chan struct{}, maxChecks), warning: rate.Sometimes{Interval: time.Minute}}
	defer r.checks.Wait()
	for {
		select {
		case <-s.checkouts.WatchesDue():
			r.checkDue(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// runner holds the state of [Service.Run].
type runner struct {
	*Service
	busy    chan struct{} // has one element for each running check
	checks  sync.WaitGroup
	warning rate.Sometimes
}

// checkDue starts checks until no watch is due. It leases only as many as can start at once, and leaves the others to other nodes.
func (r *runner) checkDue(ctx context.Context) {
	for r.awaitCapacity(ctx) {
		free, leasedAt := maxChecks-len(r.busy), r.checkouts.Now()
		var leases []checkout.WatchLease
		err := r.callLedger(ctx, func(ctx context.Context) (err error) {
			leases, err = r.ledger.LeaseWatches(ctx, leasedAt, free)
			return err
		})
		r.report(ctx, err)
		for _, lease := range leases {
			r.busy <- struct{}{}
			r.checks.Go(func() {
				defer func() { <-r.busy }()
				r.report(ctx, r.checkLease(ctx, lease, leasedAt))
			})
		}
		if len(leases) < free {
			return
		}
	}
}

// awaitCapacity waits until another check can start. It reports false if ctx is done.
func (r *runner) awaitCapacity(ctx context.Context) bool {
	select {
	case r.busy <- struct{}{}:
		<-r.busy
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

func (r *runner) report(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil {
		r.warning.Do(func() { r.log.Warn("cannot check a payment; retrying", "error", err) })
	}
}

// checkLease runs a scheduled check, which is the only kind that can end a watch.
func (s *Service) checkLease(ctx context.Context, lease checkout.WatchLease, leasedAt time.Time) error {
	k, err := s.newChecker(ctx, lease.Checkout, trusted)
	if err != nil && !errors.Is(err, checkout.ErrNotFound) {
		return err
	}
	needless := k.hasSold(lease.Attempt)
	if !needless {
		void, err := k.check(ctx, lease.Watch, keep)
		if err != nil {
			return err
		}
		if void && lease.QuietSince.IsZero() {
			return s.restart(ctx, k.id, lease.Attempt)
		}
		quietPeriodOver := leasedAt.Sub(lease.QuietSince) >= checkout.MinWatchInterval
		needless = (void && quietPeriodOver) || k.reviewIsOver
	}
	if !needless {
		return nil
	}
	return s.end(ctx, lease)
}

// end ends a watch, and reports its refund. Calls for a refund can repeat or lose their replies, but a watch ends once.
func (s *Service) end(ctx context.Context, lease checkout.WatchLease) error {
	var refunded bool
	err := s.callLedger(ctx, func(ctx context.Context) (err error) {
		refunded, err = s.ledger.EndWatch(ctx, lease)
		return err
	})
	if refunded {
		s.refunded.Add(1)
		s.log.Info("refunded a payment that bought nothing", "checkout", lease.Checkout.String(), "attempt", lease.Attempt)
	}
	return err
}
