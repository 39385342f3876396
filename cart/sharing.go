package cart

import (
	"context"
	"time"

	"cartd/cart/internal/lease"
	"cartd/cart/rules"
)

// initLease prepares the heartbeats of a standalone node that shares its store or, in a cluster, the watch for them.
func (s *Service) initLease() {
	env := s.env
	if !env.Mode.SharesStore() {
		return
	}
	if env.Mode.Clustered() {
		s.watcher = lease.NewWatcher(env.Store.Shared, env.Tasks, env.Log)
		return
	}
	s.lease = lease.New(lease.Options{
		Store: env.Store.Shared, Tasks: env.Tasks, Elapsed: env.Clock.Elapsed, Logger: env.Log,
		HasCarts: func(ctx context.Context) (bool, error) {
			some, err := env.Store.Versions(ctx, rules.ID{}, rules.LastID, 1)
			return len(some) > 0, err
		},
		OnAlone: func() { s.table.RevisitSlots() }, // starts a review, because the others may have left late writes behind
	})
}

// releaseTimeout limits how long a stopping node tries to give up its lease.
const releaseTimeout = 500 * time.Millisecond

// releaseLease gives up the lease. The Service's tasks must have stopped.
func (s *Service) releaseLease(ctx context.Context) {
	if s.lease != nil {
		ctx, cancel := s.env.Scheduler.WithTimeout(ctx, releaseTimeout)
		defer cancel()
		s.lease.Release(ctx)
	}
}

// storeIsMixed reports whether a standalone node and a region both use the store.
func (s *Service) storeIsMixed() bool {
	if s.lease != nil {
		return s.lease.BesideRegion()
	}
	return s.watcher != nil && s.watcher.Standalone()
}

// AwaitAdmission waits until a standalone node may acknowledge writes to a shared store. That takes up to a second if
// another node is running, and three if its predecessor was killed. It returns early if the store is unavailable.
// Calling it is optional, because writes wait too.
func (s *Service) AwaitAdmission(ctx context.Context) {
	if s.lease != nil {
		s.lease.AwaitAdmission(ctx)
	}
}

// SharedWithin reports whether another standalone node may have used this node's store within the last d.
func (s *Service) SharedWithin(d time.Duration) bool {
	return s.lease != nil && s.lease.SharedWithin(d)
}
