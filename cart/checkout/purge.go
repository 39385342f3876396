package checkout

import (
	"context"
	"time"

	"cartd/cart"
)

// firstPurgeInterval is how often a new process checks whether it has purged expired carts yet, which triggers its
// first purge of the ledger.
const firstPurgeInterval = 10 * time.Second

// purger is an optional interface of [Carts]. PurgedAsOf returns the time that this process's last cart purge treated
// as the current time, or false if this process has not purged yet. [cart.Service] schedules its purges with timers
// that survive restarts, so even a short-lived process may purge.
type purger interface {
	PurgedAsOf() (time.Time, bool)
}

var _ purger = (*cart.Service)(nil)

// firstPurge returns a job that deletes old ledger data once, as soon as this process has purged expired carts. Without
// it, nodes that restart within purgePause would keep checkouts forever. The job does nothing if s.carts is not a
// purger.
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

// purgeTime returns the time against which the age of ledger data is measured. It is earliestNow minus the large
// forward jumps of this process's clock, because a jump does not make a sale older.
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
