package cart

import (
	"context"
	"math"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// listWait limits how long a list waits for acknowledged writes to be saved. In a cluster, writes are acknowledged
// before the store has them.
const listWait = 1500 * time.Millisecond

// checkStoreComplete returns an error if this node's store may lack some of the region's carts.
func (s *Service) checkStoreComplete() error {
	switch {
	case s.storeCaps.Emptied():
		return &rules.Error{Reason: rules.Unavailable, Detail: "the database is being restored", Err: store.ErrEmptied}
	case s.mode.sharesStore():
	case !s.ownsAll():
		return &rules.Error{Reason: rules.Unavailable, Err: store.ErrUnlisted, Detail: "the file of this node has only a part of the carts: " +
			"a list of all needs a database for the region, or as many replicas as there are nodes"}
	case !s.replicator.Synced():
		return &rules.Error{Reason: rules.Unavailable, Detail: "this node is still getting carts from the others"}
	}
	return nil
}

// mayBeStale reports whether unsaved writes could add a cart to the page or change one that is on it.
func (s *Service) mayBeStale(f *filter, carts []store.Listed) bool {
	end := f.UpdatedBefore
	if len(carts) > f.Limit {
		end = carts[f.Limit].State.Lifetime.Updated.Time()
	}
	recent := maxPause
	if b := s.unsaved(); b.Carts > 0 {
		recent += time.Duration(s.clock.Elapsed() - b.Since)
	}
	return f.Stage != StageExpired && (end.IsZero() || f.now.Sub(end) < recent) ||
		slices.ContainsFunc(carts, func(c store.Listed) bool { return !s.Saved(c.ID) })
}

// awaitStored flushes this node's unsaved changes and waits until they are saved. It cannot make other nodes flush. If
// they own carts that this node does not, it waits as long as they need under low load.
func (s *Service) awaitStored(ctx context.Context) error {
	begin := s.clock.Elapsed()
	var minWait time.Duration
	if !s.ownsAll() {
		minWait = 2 * minPause
	}
	for {
		s.flusher.flushDue(math.MaxInt64) // in every iteration, because a cart that is being saved is rescheduled only afterward
		waited := time.Duration(s.clock.Elapsed() - begin)
		if waited >= minWait && s.storedUpTo(begin) {
			return nil
		}
		if waited > listWait || ctx.Err() != nil || !s.tasks.Sleep(flushTick) {
			return &rules.Error{Reason: rules.Unavailable, Detail: "the store lacks the latest writes", Err: ctx.Err()}
		}
	}
}

// storedUpTo reports whether all changes that this node held at the elapsed time at are saved, apart from quarantined
// carts.
func (s *Service) storedUpTo(at int64) bool {
	b := s.committer.Backlog()
	if s.mode.defersSaves() {
		b = s.flusher.backlog.upTo(at)
	}
	return b.Since > at || b.Carts <= len(s.committer.Rejections().Carts)
}
