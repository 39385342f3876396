package memstore

import (
	"context"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// Queued implements [store.ReviewQueues].
func (s *Store) Queued(ctx context.Context, q store.Queue, after int64, limit int) (page []store.QueueEntry, _ error) {
	if err := s.begin(ctx, "Queued"); err != nil {
		return nil, err
	}
	defer s.Unlock()

	for _, e := range s.Queues[q] {
		if e.Key > after && len(page) < limit {
			page = append(page, e)
		}
	}
	return page, nil
}

// Enqueue implements [store.ReviewQueues].
func (s *Store) Enqueue(ctx context.Context, q store.Queue, ids []rules.ID) error {
	if err := s.begin(ctx, "Enqueue"); err != nil {
		return err
	}
	defer s.Unlock()

	for _, id := range ids {
		s.enqueueLocked(q, id)
	}
	return nil
}

func (s *Store) enqueueLocked(q store.Queue, id rules.ID) {
	s.Queues[q] = append(s.Queues[q], store.QueueEntry{Key: s.nextSerialLocked(), ID: id})
	s.enqueued[q].Add(1)
}

// Dequeue implements [store.ReviewQueues].
func (s *Store) Dequeue(ctx context.Context, q store.Queue, entries []store.QueueEntry) error {
	if err := s.begin(ctx, "Dequeue"); err != nil {
		return err
	}
	defer s.Unlock()

	s.Queues[q] = slices.DeleteFunc(s.Queues[q], func(e store.QueueEntry) bool { return slices.Contains(entries, e) })
	return nil
}

// Enqueued implements [store.ReviewQueues].
func (s *Store) Enqueued(q store.Queue) int64 { return s.enqueued[q].Load() }

// Reviewable implements [store.ReviewQueues].
func (s *Store) Reviewable(ctx context.Context, after, last rules.ID) ([]rules.ID, error) {
	if err := s.begin(ctx, "Reviewable"); err != nil {
		return nil, err
	}
	defer s.Unlock()

	needsNoReview := func(id rules.ID) bool {
		state := s.Carts[id]
		return state.Erased || rules.KindOf(state) == rules.GuestCart
	}
	return slices.DeleteFunc(s.betweenLocked(after, last), needsNoReview), nil
}
