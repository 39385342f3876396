package cart

import (
	"context"
	"math"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// This file is for lists in a region, where a write is acknowledged before a store has it.

// listWait is how long a list waits for the store to have what was acknowledged.
const listWait = 1500 * time.Millisecond

// storesAll returns why a list of this node's store would lack carts, or nil.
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

// mayBeStale reports whether writes that are on their way to the store could belong in a page, or change one of its carts.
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

// awaitStored has the store given what this node holds. Other nodes cannot be told to do so: where they own carts that this one
// does not, they get the time that they take unless they are busy.
func (s *Service) awaitStored(ctx context.Context) error {
	begin := s.clock.Elapsed()
	var minWait time.Duration
	if !s.ownsAll() {
		minWait = 2 * minPause
	}
	for {
		s.flusher.flushDue(math.MaxInt64) // each time: a cart that was being saved is not due before that is done
		waited := time.Duration(s.clock.Elapsed() - begin)
		if waited >= minWait && s.storedUpTo(begin) {
			return nil
		}
		if waited > listWait || ctx.Err() != nil || !s.tasks.Sleep(flushTick) {
			return &rules.Error{Reason: rules.Unavailable, Detail: "the store lacks the latest writes", Err: ctx.Err()}
		}
	}
}

// storedUpTo reports whether the store has what this node held at a time, but for the carts that it refuses.
func (s *Service) storedUpTo(at int64) bool {
	b := s.committer.Backlog()
	if s.mode.defersSaves() {
		b = s.flusher.backlog.upTo(at)
	}
	return b.Since > at || b.Carts <= len(s.committer.Rejections().Carts)
}
