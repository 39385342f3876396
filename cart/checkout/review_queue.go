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
	queueEvery    = 30 * time.Second // the interval between passes over the erasure queue
	queuePageSize = 10 * batchSize
	// queueDelay separates reading entries from processing them. A request that read a cart just before it was erased
	// may still be writing to the ledger.
	queueDelay = 5 * time.Second
)

// erasureQueueJob returns the job that completes the erasures that a node failed to send to the ledger.
func (s *Service) erasureQueueJob(carts QueuedCarts) job {
	return job{"erase queued carts", reviewSoon - queueDelay, func(ctx context.Context) (failure error) {
		for after, more := int64(0), true; more; {
			page, err := carts.QueuedErasures(ctx, after, queuePageSize)
			if err != nil || len(page) > 0 && !s.sleep(ctx, queueDelay) {
				return err
			}
			if more = len(page) == queuePageSize; more {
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
				failed, err := s.eraseEach(ctx, known)
				entries = slices.DeleteFunc(entries, func(e store.QueueEntry) bool { return slices.Contains(failed, e.ID) })
				failure = cmp.Or(failure, err, carts.DequeueErasures(ctx, entries))
			}
		}
		if failure == nil {
			s.sleep(ctx, queueEvery)
		}
		return failure
	}}
}

// eraseEach erases the personal data of carts from the ledger, and returns the carts for which that failed, with the
// first error. It bisects a failed batch, so that one cart cannot block the others.
func (s *Service) eraseEach(ctx context.Context, ids []rules.ID) (failed []rules.ID, _ error) {
	if len(ids) == 0 {
		return nil, nil
	}
	err := s.callLedger(ctx, batchTimeout, func(ctx context.Context) error { return s.ledger.Erase(ctx, "", ids, s.now()) })
	if err == nil {
		return nil, nil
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
