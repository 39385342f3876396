package postgres

import (
	"context"
	"fmt"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/crdt"
)

const selectSample = "SELECT id, coalesce(expires_at < $1, FALSE) FROM carts WHERE id > $2 ORDER BY id LIMIT $3"

// Expired estimates how many carts Purge would delete now, and how many carts there are in total. It samples large
// tables, so its cost does not depend on the table's size.
func (s *Store) Expired(ctx context.Context, expiredBefore crdt.Timestamp) (expired, all int, err error) {
	before := expiredBefore.Time().UnixMilli()
	expired, all, err = stored.Estimate(func(after rules.ID, limit int) (found stored.Sample, err error) {
		err = s.read(ctx, func(ctx context.Context, c querier) (err error) {
			found, err = readSample(ctx, c, before, after, limit)
			return err
		})
		return found, err
	})
	if err != nil {
		return 0, 0, fmt.Errorf("postgres: count expired carts: %w", err)
	}
	return expired, all, nil
}

func readSample(ctx context.Context, c querier, before int64, after rules.ID, limit int) (found stored.Sample, err error) {
	rows, err := c.Query(ctx, selectSample, before, after[:], limit)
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
