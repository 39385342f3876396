package checkout

import (
	"context"
	"time"

	"cartd/cart"
)

// firstPurgeInterval is how often a new process checks whether the carts were purged.
const firstPurgeInterval = 10 * time.Second

// purger is an optional interface of [Carts] that reports the time of the last cart purge. [cart.Service] implements it
// with timers that survive restarts.
type purger interface {
	PurgedAsOf() (time.Time, bool)
}

var _ purger = (*cart.Service)(nil)

// firstPurge returns a job that purges the ledger once, after the carts were purged. Without it, nodes that restart
// within purgePause would keep checkouts forever.
func (s *Service) firstPurge() job {
	carts, pending := s.carts.(purger)
	return job{"first purge", firstPurgeInterval, func(ctx context.Context) error {
		if !pending {
			return nil
		}
		asOf, ok := carts.PurgedAsOf()
		if !ok {
			return nil
		}
		if now := s.purgeTime(); now.Before(asOf) {
			asOf = now
		}
		err := s.purgeAsOf(ctx, asOf)
		pending = err != nil
		return err
	}}
}

func (s *Service) purge(ctx context.Context) error { return s.purgeAsOf(ctx, s.purgeTime()) }

// purgeTime returns the current time minus the clock's forward jumps, because a jump does not make a sale older.
func (s *Service) purgeTime() time.Time {
	now := s.earliestNow()
	if slow := s.carts.Moment().Slow; len(slow) > 0 {
		now = now.Add(-slow[0].Behind)
	}
	return now
}

func (s *Service) purgeAsOf(ctx context.Context, now time.Time) (err error) {
	for more := true; more && err == nil; {
		err = s.callLedger(ctx, batchTimeout, func(ctx context.Context) error {
			more, err = s.ledger.Purge(ctx, now, batchSize)
			return err
		})
	}
	return err
}
