package sim

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// enqueue adds an entry for each review. Keys are random, because they have no particular order.
func (d *database) enqueue(reviews []store.Review) {
	for _, review := range reviews {
		d.world.count["reviews"]++
		d.update(func(r *records) {
			entry := store.QueueEntry{Key: d.world.rand.Int64() | 1, ID: review.ID}
			r.queues[review.Queue] = append(slices.Clip(r.queues[review.Queue]), entry)
		})
	}
}

// enqueue is like database.enqueue, and counts the entries for Enqueued.
func (s *simStore) enqueue(reviews []store.Review) {
	s.database.enqueue(reviews)
	for _, review := range reviews {
		s.enqueued[review.Queue]++
	}
}

func (s *simStore) Queued(_ context.Context, q store.Queue, after int64, limit int) ([]store.QueueEntry, error) {
	return query(s, func() []store.QueueEntry {
		entries := slices.DeleteFunc(slices.Clone(s.records().queues[q]), func(e store.QueueEntry) bool { return e.Key <= after })
		slices.SortFunc(entries, func(a, b store.QueueEntry) int { return cmp.Compare(a.Key, b.Key) })
		return entries[:min(limit, len(entries))]
	})
}

func (s *simStore) Enqueue(_ context.Context, q store.Queue, ids []rules.ID) error {
	var reviews []store.Review
	for _, id := range ids {
		reviews = append(reviews, store.Review{Queue: q, ID: id})
	}
	return s.write("enqueue", func(transaction) { s.enqueue(reviews) })
}

func (s *simStore) Dequeue(_ context.Context, q store.Queue, entries []store.QueueEntry) error {
	entries = slices.Clone(entries)
	return s.write("dequeue", func(transaction) {
		for _, e := range entries {
			s.world.trace("%s dequeues %s", s.node.name(), s.world.label(e.ID))
		}
		s.update(func(r *records) {
			r.queues[q] = slices.DeleteFunc(slices.Clone(r.queues[q]), func(e store.QueueEntry) bool { return slices.Contains(entries, e) })
		})
	})
}

func (s *simStore) Enqueued(q store.Queue) int64 { return s.enqueued[q] }

// Reviewable returns all stored carts in the range.
func (s *simStore) Reviewable(_ context.Context, after, last rules.ID) ([]rules.ID, error) {
	return query(s, func() []rules.ID { return s.between(after, last) })
}

// between returns the sorted ids in (after, last] of the carts that have a stored state.
func (d *database) between(after, last rules.ID) (ids []rules.ID) {
	for id := range d.rows {
		if d.last(id).state != nil && bytes.Compare(id[:], after[:]) > 0 && bytes.Compare(id[:], last[:]) <= 0 {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, func(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) })
	return ids
}
