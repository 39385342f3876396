package cart

import (
	"context"
	"errors"

	"cartd/cart/internal/failover"
	"cartd/cart/internal/flush"
	"cartd/cart/internal/source"
	"cartd/crdt"
)

// ErrLeft is returned by [Service.Flush] if some changes remain unsaved but enough other nodes hold them.
var ErrLeft = errors.New("cart: some writes are not saved; other nodes hold them and will save them")

// ErrNotHandedOver is returned by [Service.Flush] if the local store has everything, but too few other nodes do.
var ErrNotHandedOver = errors.New("cart: too few other nodes hold the carts in this node's store")

// Flush prepares the node to stop by saving all unsaved changes. It returns when that is done or ctx ends. If the store
// has not committed for a while, or has failed, and enough other nodes hold everything, it returns [ErrLeft]. On a
// standalone node, saving is left to [Service.Close].
//
// If each node has its own store, Flush then waits until a write quorum of the remaining nodes holds each cart, unless too few
// remain for one. If ctx ends first, it returns [ErrNotHandedOver].
//
// Flush also hands the changes saved within [Options.DatabaseLag] to other nodes, unless the database's standbys have
// them.
func (s *Service) Flush(ctx context.Context) error {
	s.draining.Add(1)
	defer s.draining.Add(-1)
	if !s.env.Mode.Clustered() {
		s.flushStandalone(ctx)
		return nil
	}
	err := s.flushAll(ctx, s.table.MayLeave)
	if !s.env.Mode.SharesStore() && err == nil {
		err = s.awaitHandover(ctx)
	}
	if s.failover == nil {
		return err
	}
	s.failover.Relinquish(ctx, func() (saved bool) {
		err = s.flushAll(ctx, neverLeave) // no other node has these changes
		return err == nil
	})
	return err
}

// flushStandalone waits for the standbys to have the retained changes. Those that it cannot save again in time are left to Close.
func (s *Service) flushStandalone(ctx context.Context) {
	if s.failover == nil {
		return
	}
	ctx, cancel := s.env.Scheduler.WithTimeout(ctx, failover.ShortStandbyWait+failover.LongStandbyWait)
	defer cancel()
	s.failover.Relinquish(ctx, func() (saved bool) {
		return !s.env.Store.Unreachable() && s.flushAll(ctx, neverLeave) == nil
	})
}

// awaitHandover waits until the other nodes no longer need this node's local store.
func (s *Service) awaitHandover(ctx context.Context) error {
	for s.env.Peers.NeedsHandover() {
		if s.awaitFlushTick(ctx) != nil {
			return ErrNotHandedOver
		}
	}
	return nil
}

// awaitFlushTick sleeps briefly, and returns the error of ctx.
func (s *Service) awaitFlushTick(ctx context.Context) error {
	over, stop := s.env.Scheduler.After(flush.Tick)
	defer stop()
	s.env.Scheduler.Wait(over, ctx.Done(), nil)
	return ctx.Err()
}

// EachRetained yields payloads with the changes that were saved within [Options.DatabaseLag], until yield returns false.
func (s *Service) EachRetained(yield func(id [16]byte, payload []byte) bool) {
	for shard := range source.Shards {
		for _, c := range s.table.RecentChanges(shard) {
			if !yield(c.ID, crdt.AppendDelta(nil, c.Delta)) {
				return
			}
		}
	}
}

func neverLeave(int64) bool { return false }

// flushAll waits until all changes are saved. If the store makes no progress, it returns ErrLeft once mayLeave reports true.
func (s *Service) flushAll(ctx context.Context, mayLeave func(since int64) bool) error {
	began := s.env.Clock.Elapsed()
	for {
		s.table.FlushNow()
		if s.table.Drained() {
			return nil
		}
		if err := s.awaitFlushTick(ctx); err != nil {
			return errors.Join(err, s.Err())
		}
		if mayLeave(began) {
			return ErrLeft
		}
	}
}
