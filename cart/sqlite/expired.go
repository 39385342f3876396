package sqlite

import (
	"context"
	"fmt"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/crdt"
)

const selectSample = "SELECT id, coalesce(expires_at < ?, FALSE) FROM carts WHERE id > ? ORDER BY id LIMIT ?"

// Expired estimates how many carts Purge would delete now, and how many carts there are in total. It samples large
// tables, so its cost does not depend on the table's size.
func (s *Store) Expired(ctx context.Context, expiredBefore crdt.Timestamp) (expired, all int, err error) {
	if s.isClosed() {
		return 0, 0, ErrClosed
	}
	if err := s.round(); err != nil { // so that pending carts are counted too
		return 0, 0, err
	}
	before := expiredBefore.Time().UnixMilli()
	expired, all, err = stored.Estimate(func(after rules.ID, limit int) (stored.Sample, error) {
		return s.readSample(ctx, before, after, limit)
	})
	if err != nil {
		return 0, 0, fmt.Errorf("sqlite: count expired carts: %w", err)
	}
	return expired, all, nil
}

func (s *Store) readSample(ctx context.Context, before int64, after rules.ID, limit int) (found stored.Sample, err error) {
	rows, err := s.readers.QueryContext(ctx, selectSample, before, after[:], limit)
	if err != nil {
		return found, err
	}
	defer rows.Close()
	for rows.Next() {
		var id []byte
		var expired bool
		if err := rows.Scan(&id, &expired); err != nil {
			return found, err
		}
		found.Add(id, expired)
	}
	return found, rows.Err()
}
