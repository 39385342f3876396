package checkout

import (
	"cmp"
	"context"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// QueuedCarts is a [Carts] whose store may keep a durable queue of erased carts. With other carts, every node scans the
// store for them after each start. The methods are documented at [cart.Service].
type QueuedCarts interface {
	QueuedErasures(ctx context.Context, after int64, limit int) ([]store.QueueEntry, error)
	DequeueErasures(ctx context.Context, entries []store.QueueEntry) error
	QueuesSuffice() bool
	ReportsGuests() bool
}

var _ QueuedCarts = (*cart.Service)(nil)

const (
	queueEvery    = 30 * time.Second // the pause after a pass that has emptied the erasure queue
	queuePageSize = 10 * batchSize
	// queueDelay separates reading entries from processing them. A request that read a cart just before it was erased
	// may still be writing to the ledger.
	queueDelay = 5 * time.Second
)

// erasureQueueJob returns the job that completes the erasures that were deferred, or that a node failed to send to the
// ledger. A deferred erasure stays in the queue, so it also survives a failover of the ledger, and a rollback to a release
// that does not read the ledger's record of it.
func (s *Service) erasureQueueJob(carts QueuedCarts) job {
	return job{"erase queued carts", reviewSoon - queueDelay, func(ctx context.Context) (failure error) {
		drained := true
		for after, more := int64(0), true; more; {
			page, err := carts.QueuedErasures(ctx, after, queuePageSize)
			if err != nil {
				return err
			}
			if len(page) == 0 {
				break
			}
			if !s.sleep(ctx, queueDelay) {
				return nil
			}
			more = len(page) == queuePageSize
			if more {
				after = page[len(page)-1].Key
			}
			for entries := range slices.Chunk(page, batchSize) {
				ids := make([]rules.ID, len(entries))
				for i, e := range entries {
					ids[i] = e.ID
				}
				known, err := s.known(ctx, ids)
				if err != nil {
					return err
				}
				left, err := s.eraseEach(ctx, known)
				drained = drained && len(left) == 0
				entries = slices.DeleteFunc(entries, func(e store.QueueEntry) bool { return slices.Contains(left, e.ID) })
				dequeueErr := carts.DequeueErasures(ctx, entries)
				failure = cmp.Or(failure, err, dequeueErr)
			}
		}
		if drained && failure == nil {
			s.sleep(ctx, queueEvery)
		}
		return failure
	}}
}

// eraseEach erases the personal data of carts from the ledger. It returns the carts for which that failed or was
// deferred, with the first error. It bisects a failed batch, so that one cart cannot block the others.
func (s *Service) eraseEach(ctx context.Context, ids []rules.ID) (left []rules.ID, _ error) {
	if len(ids) == 0 {
		return nil, nil
	}
	deferred, err := s.eraseDeleted(ctx, ids)
	if err == nil {
		return deferred, nil
	}
	if len(ids) == 1 {
		return ids, err
	}
	if _, outage := s.known(ctx, ids[:1]); outage != nil {
		return ids, err
	}
	first, firstErr := s.eraseEach(ctx, ids[:len(ids)/2])
	second, secondErr := s.eraseEach(ctx, ids[len(ids)/2:])
	return slices.Concat(first, second), cmp.Or(firstErr, secondErr)
}
