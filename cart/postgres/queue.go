package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/pg"
)

// An entry of a review queue is a row of the fragments table, so that it needs no migration, like a note. The id names
// the queue, the checksum is the entry's key, and the delta is the cart's id. Entries are only inserted and deleted, so
// commits never wait for each other because of them.

const (
	// enqueueWritten is a WITH query for followedBy. It adds each entry if the upsert has written the entry's cause.
	enqueueWritten = `, enqueued AS (INSERT INTO fragments (id, checksum, delta) SELECT queue, key, cart
		FROM unnest($%d::BYTEA[], $%d::BIGINT[], $%d::BYTEA[], $%d::BYTEA[]) AS e (queue, key, cart, cause)
		WHERE cause IN (SELECT id FROM written))`

	insertEntries = `INSERT INTO fragments (id, checksum, delta)
		SELECT $1, key, cart FROM unnest($2::BIGINT[], $3::BYTEA[]) AS e (key, cart) ON CONFLICT (id, checksum) DO NOTHING`
	selectEntries = "SELECT checksum, delta FROM fragments WHERE id = $1 AND checksum > $2 ORDER BY checksum LIMIT $3"
	// deleteEntries does not wait for a standby. A failover that loses the deletion only repeats the review.
	deleteEntries = "DELETE FROM fragments WHERE id = $1 AND checksum = ANY($2) AND " + pg.SkipStandby

	selectInRange = "SELECT id FROM carts WHERE id > $1 AND id <= $2"
	// selectReviewable compares the kind in a form that keeps the planner from using the label indexes.
	selectReviewable = selectInRange + " AND (kind + 0 <> $3 OR " + isUnlabeled + ")"
)

// queueID returns the id of a queue's rows: 15 zero bytes or fewer. It sorts before all cart ids, where no release looks
// for fragments to fold.
func queueID(q store.Queue) []byte { return make([]byte, len(rules.ID{})-1-int(q)) }

// queueQueries returns the WITH query that enqueues the reviews of writes, and args with its arguments appended. The
// query is empty if there are none.
func queueQueries(writes []write, args []any) (string, []any) {
	var queues, carts, causes [][]byte
	var keys []int64
	for i := range writes {
		w := &writes[i]
		for j := range w.reviews {
			r := &w.reviews[j]
			queues, keys = append(queues, queueID(r.Queue)), append(keys, stored.NewQueueKey())
			carts, causes = append(carts, r.ID[:]), append(causes, w.p.id[:])
		}
	}
	if len(keys) == 0 {
		return "", args
	}
	n := len(args)
	return fmt.Sprintf(enqueueWritten, n+1, n+2, n+3, n+4), append(args, queues, keys, carts, causes)
}

// Queued implements [store.ReviewQueues].
func (s *Store) Queued(ctx context.Context, q store.Queue, after int64, limit int) (entries []store.QueueEntry, err error) {
	err = s.read(ctx, func(ctx context.Context, c querier) error {
		rows, err := c.Query(ctx, selectEntries, queueID(q), after, limit)
		if err != nil {
			return err
		}
		entries, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (e store.QueueEntry, _ error) {
			var id []byte
			err := row.Scan(&e.Key, &id)
			copy(e.ID[:], id)
			return e, err
		})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("postgres: read a review queue: %w", err)
	}
	return entries, nil
}

// Enqueue implements [store.ReviewQueues].
func (s *Store) Enqueue(ctx context.Context, q store.Queue, ids []rules.ID) error {
	keys := make([]int64, len(ids))
	for i := range keys {
		keys[i] = stored.NewQueueKey()
	}
	if _, err := s.execute(ctx, insertEntries, queueID(q), keys, bytesOf(ids)); err != nil {
		return fmt.Errorf("postgres: add to a review queue: %w", err)
	}
	s.enqueued[q].Add(int64(len(ids)))
	return nil
}

// Dequeue implements [store.ReviewQueues].
func (s *Store) Dequeue(ctx context.Context, q store.Queue, entries []store.QueueEntry) error {
	keys := make([]int64, len(entries))
	for i, e := range entries {
		keys[i] = e.Key
	}
	if _, err := s.execute(ctx, deleteEntries, queueID(q), keys); err != nil {
		return fmt.Errorf("postgres: remove from a review queue: %w", err)
	}
	return nil
}

// Enqueued implements [store.ReviewQueues].
func (s *Store) Enqueued(q store.Queue) int64 { return s.enqueued[q].Load() }

// Reviewable implements [store.ReviewQueues]. It includes all rows without a current label.
func (s *Store) Reviewable(ctx context.Context, after, last rules.ID) (ids []rules.ID, err error) {
	labels := s.hasLabelColumns.Load()
	if labels {
		ids, err = s.queryIDs(ctx, selectReviewable, after[:], last[:], int(rules.GuestCart))
	}
	if !labels || pg.IsMissingColumn(err) {
		ids, err = s.queryIDs(ctx, selectInRange, after[:], last[:])
	}
	if err != nil {
		return nil, fmt.Errorf("postgres: find the carts to review: %w", err)
	}
	return ids, nil
}
