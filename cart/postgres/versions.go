package postgres

import (
	"context"
	"fmt"

	"cartd/cart/rules"
	"cartd/cart/store"
)

const selectVersions = "SELECT id, version FROM carts WHERE id > $1 AND id <= $2 ORDER BY id LIMIT $3"

// Versions returns the versions of up to limit carts with ids in (after, last], in id order. It ignores fragments, and
// so omits carts without a snapshot. It is interrupted if ctx is done.
func (s *Store) Versions(ctx context.Context, after, last rules.ID, limit int) ([]store.StoredVersion, error) {
	var all []store.StoredVersion
	err := s.read(ctx, func(ctx context.Context, c querier) (err error) {
		all, err = queryVersions(ctx, c, selectVersions, after[:], last[:], limit)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("postgres: versions: %w", err)
	}
	return all, nil
}

func queryVersions(ctx context.Context, c querier, statement string, args ...any) ([]store.StoredVersion, error) {
	rows, err := c.Query(ctx, statement, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var all []store.StoredVersion
	for rows.Next() {
		var id []byte
		var version int64
		if err := rows.Scan(&id, &version); err != nil {
			return nil, err
		}
		v := store.StoredVersion{Version: uint64(version)}
		copy(v.ID[:], id)
		all = append(all, v)
	}
	return all, rows.Err()
}
