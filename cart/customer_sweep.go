package cart

import (
	"context"
	"errors"
	"slices"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// This file empties customers' carts that have expired, so that they can be deleted.

const sweepPage = 200

// sweep empties the carts that are due at now minus gap, a time that is surely past. It is a part of a purge.
func (s *Service) sweep(ctx context.Context, now time.Time, gap time.Duration) (swept int, err error) {
	lister := s.storeCaps.lister
	if lister == nil || !s.AllKnow(rules.WireCustomers) {
		return 0, nil
	}
	now = now.Add(-rules.TimeToSweep)
	due := now.Add(-gap)
	q := store.Query{Kind: rules.CustomerCart, UpdatedBefore: due.Add(-rules.CustomerTimeToLive), Limit: sweepPage}
	for s.caughtUp() {
		var page []store.Listed
		if page, q.After, err = lister.List(ctx, q); err != nil {
			return swept, err
		}
		// Carts of other owners count here too, so that the timers of all nodes agree: a new node may continue any of them.
		if oldest := slices.IndexFunc(page, func(c store.Listed) bool { return unswept(c.State, due) }); oldest >= 0 {
			var may bool
			if gap, may = s.maySweep(page[oldest].State, due, gap); !may {
				break
			}
			due = now.Add(-gap)
		}
		page = slices.DeleteFunc(page, func(c store.Listed) bool {
			return !unswept(c.State, due) || s.lazy() && s.replicator.Rank(c.ID) > 0
		})
		errs := make([]error, len(page)) // one that fails holds up no other
		sched.ForEach(s.scheduler, sched.FanOut, len(page), func(i int) { errs[i] = s.sweepCart(ctx, page[i].ID, due) })
		errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
		if swept += len(page) - len(errs); len(errs) > 0 {
			s.log.Warn("customers' carts that expired are emptied later", "carts", len(errs), "error", errs[0])
		}
		if q.After == nil {
			s.purges.stop(&s.purges.overdue)
			break
		}
	}
	return swept, nil
}

func unswept(state *crdt.State, expiredBefore time.Time) bool {
	_, swept := rules.PurgeTime(state)
	return !swept && state.Lifetime.Expires < crdt.TimestampAt(expiredBefore)
}

// caughtUp reports whether no region can have a write that this node has not heard of, but those of the last moments.
func (s *Service) caughtUp() bool {
	if regions := s.replicatorCaps.catchUp; regions != nil {
		return regions.CaughtUp()
	}
	return s.replicator == nil || s.expectsNothing()
}

// maySweep is mayPurge for customers' carts, by the oldest: if it should have been emptied long ago, a clock may have leapt.
func (s *Service) maySweep(oldest *crdt.State, due time.Time, gap time.Duration) (time.Duration, bool) {
	if !unswept(oldest, due.Add(-patience)) {
		return gap, true
	}
	return s.await(&s.purges.overdue, gap, func() {
		s.log.Warn("customers' carts have expired longer ago than is usual: they are emptied in a day, unless a clock is found to be wrong")
	})
}

func (s *Service) sweepCart(ctx context.Context, id rules.ID, due time.Time) error {
	_, _, err := s.amend(ctx, id, store.Default, func(by rules.Editor, state *crdt.State) (*crdt.Delta, error) {
		if !unswept(state, due) { // the store was behind
			return nil, nil
		}
		return by.Sweep(state), nil
	})
	if errors.Is(err, rules.ErrNotFound) {
		return nil
	}
	return err
}
