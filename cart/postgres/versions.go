package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/pg"
)

const selectVersions = "SELECT id, version FROM carts WHERE id > $1 AND id <= $2 ORDER BY id LIMIT $3"

// Versions returns the versions of up to limit carts with ids in (after, last], in id order. It ignores fragments, and
// so omits carts without a snapshot. It is interrupted if ctx is done. The error wraps [store.ErrDamaged] if a page is corrupt.
func (s *Store) Versions(ctx context.Context, after, last rules.ID, limit int) ([]store.StoredVersion, error) {
	var all []store.StoredVersion
	err := s.read(ctx, func(ctx context.Context, c querier) (err error) {
		all, err = queryVersions(ctx, c, selectVersions, after[:], last[:], limit)
		return err
	})
	if pg.IsCorrupt(err) {
		err = fmt.Errorf("%w: %w", store.ErrDamaged, err)
	}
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

// selectStates returns a row for each of the first ids in $1, until the snapshots add up to $2 bytes. The server knows a
// value's length without reading the value.
const selectStates = `SELECT state, coalesce(checksum, 0) FROM (
		SELECT n, state, checksum, sum(size) OVER (ORDER BY n ROWS UNBOUNDED PRECEDING) - size AS before
		FROM unnest($1::BYTEA[]) WITH ORDINALITY AS w (id, n)
		LEFT JOIN LATERAL (SELECT state, checksum FROM carts WHERE carts.id = w.id LIMIT 1) AS c ON TRUE,
		LATERAL (SELECT coalesce(length(state), 0)) AS s (size)
	) AS sized WHERE n = 1 OR before < $2::BIGINT ORDER BY n`

// Incomplete implements [store.Carts]. Every erasure reaches a shared store, so no cart needs to be listed.
func (*Store) Incomplete() []rules.ID { return nil }

// States implements [store.ChangeLog]. It ignores fragments. It may stop early before a cart on a corrupt page.
func (s *Store) States(ctx context.Context, ids []rules.ID, maxBytes int) (states []*crdt.State, err error) {
	if len(ids) == 0 {
		return nil, nil
	}
	err = s.read(ctx, func(ctx context.Context, c querier) error {
		rows, err := c.Query(ctx, selectStates, bytesOf(ids), maxBytes)
		if err != nil {
			return err
		}
		states = nil
		var encoded []byte
		var checksum int64
		_, err = pgx.ForEachRow(rows, []any{&encoded, &checksum}, func() error {
			var state *crdt.State
			if encoded != nil { // Load reports damaged and newer snapshots
				state, _ = stored.Decode(ids[len(states)], "snapshot", encoded, checksum, crdt.DecodeState)
			}
			states = append(states, state)
			return nil
		})
		return err
	})
	switch {
	case pg.IsCorrupt(err) && len(ids) > 1:
		return s.States(ctx, ids[:len(ids)/2], maxBytes)
	case pg.IsCorrupt(err):
		return []*crdt.State{nil}, nil
	case err != nil:
		return nil, fmt.Errorf("postgres: read states: %w", err)
	}
	return states, nil
}
