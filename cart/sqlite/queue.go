package sqlite

import (
	"context"
	"fmt"
	"slices"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// The table is not created by a migration, because 0.11.0 rejects an unknown schema version.
const (
	createReviews = `CREATE TABLE IF NOT EXISTS reviews (
		queue INTEGER NOT NULL, key INTEGER NOT NULL, id BLOB NOT NULL, PRIMARY KEY (queue, key)) WITHOUT ROWID`
	insertReview  = "INSERT INTO reviews (queue, key, id) VALUES (?, ?, ?)"
	deleteReview  = "DELETE FROM reviews WHERE queue = ? AND key = ?"
	selectReviews = "SELECT key, id FROM reviews WHERE queue = ? AND key > ? ORDER BY key LIMIT ?"

	selectReviewable = "SELECT 0, id FROM carts WHERE id > ? AND id <= ? AND (kind <> ? OR labelled IS NOT checksum)"
)

// Queued implements [store.ReviewQueues]. The first call runs a snapshot round if Open replayed any changes, so that
// the work that a crash interrupted resumes at once.
func (s *Store) Queued(ctx context.Context, q store.Queue, after int64, limit int) ([]store.QueueEntry, error) {
	if s.replayed.Swap(false) {
		_ = s.whileOpen(ctx, s.roundLocked) // the background goroutine repeats a failed round, and logs its error
	}
	entries, err := s.queryEntries(ctx, selectReviews, q, after, limit)
	if err != nil {
		return nil, fmt.Errorf("sqlite: read a review queue: %w", err)
	}
	return entries, nil
}

// Enqueue implements [store.ReviewQueues]. It waits for a running snapshot round.
func (s *Store) Enqueue(ctx context.Context, q store.Queue, ids []rules.ID) error {
	reviews := make([]store.Review, len(ids))
	for i, id := range ids {
		reviews[i] = store.Review{Queue: q, ID: id}
	}
	return s.whileOpen(ctx, func() error {
		enqueue := func() error { return s.writer.enqueueAll(reviews) }
		return s.transactLocked("adding to a review queue", enqueue, func() { s.enqueued.Count(reviews) })
	})
}

// enqueueAll adds entries in the current transaction.
func (b *writer) enqueueAll(reviews []store.Review) error {
	for _, r := range reviews {
		if _, err := b.enqueue.Exec(r.Queue, stored.NewQueueKey(), r.ID[:]); err != nil {
			return err
		}
	}
	return nil
}

// Dequeue implements [store.ReviewQueues]. It waits for a running snapshot round.
func (s *Store) Dequeue(ctx context.Context, q store.Queue, entries []store.QueueEntry) error {
	return s.whileOpen(ctx, func() error {
		return s.transactLocked("removing from a review queue", func() error {
			for _, e := range entries {
				if _, err := s.writer.dequeue.Exec(q, e.Key); err != nil {
					return err
				}
			}
			return nil
		}, func() {})
	})
}

// Enqueued implements [store.ReviewQueues].
func (s *Store) Enqueued(q store.Queue) int64 { return s.enqueued[q].Load() }

// Reviewable implements [store.ReviewQueues]. It includes all pending carts, and all rows without a current label.
func (s *Store) Reviewable(ctx context.Context, after, last rules.ID) ([]rules.ID, error) {
	pending := s.pendingIn(after, last) // before the rows, because a round may move changes from pending to a row
	rows, err := s.queryEntries(ctx, selectReviewable, after[:], last[:], rules.GuestCart)
	if err != nil {
		return nil, fmt.Errorf("sqlite: find the carts to review: %w", err)
	}
	for _, r := range rows {
		pending = append(pending, r.ID)
	}
	slices.SortFunc(pending, compareIDs)
	return slices.Compact(pending), nil
}

// queryEntries runs a statement that returns keys and cart ids.
func (s *Store) queryEntries(ctx context.Context, statement string, args ...any) (entries []store.QueueEntry, _ error) {
	rows, err := s.readers.QueryContext(ctx, statement, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var e store.QueueEntry
		var id []byte
		if err := rows.Scan(&e.Key, &id); err != nil {
			return nil, err
		}
		copy(e.ID[:], id)
		entries = append(entries, e)
	}
	return entries, rows.Err()
}
