package postgres

import (
	"context"
	"fmt"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/pg"
)

// Lease implements [store.Leases].
func (s *Store) Lease(ctx context.Context) (record []byte, err error) {
	record, err = s.readNote(ctx, leaseNote)
	if err != nil {
		return nil, fmt.Errorf("postgres: read the lease: %w", err)
	}
	return record, nil
}

// SwapLease implements [store.Leases]. It does not wait for a synchronous standby, so that a standby's outage blocks
// no more than it has to.
func (s *Store) SwapLease(ctx context.Context, old, next []byte) (swapped bool, err error) {
	swapped, err = s.swapNote(ctx, leaseNote, old, next, pg.SkipStandby)
	if err != nil {
		return false, fmt.Errorf("postgres: write the lease: %w", err)
	}
	return swapped, nil
}

// VersionsOf implements [store.ChangeLog].
func (s *Store) VersionsOf(ctx context.Context, ids []rules.ID) (all []store.StoredVersion, err error) {
	err = s.read(ctx, func(ctx context.Context, c querier) (err error) {
		all, err = queryVersions(ctx, c, "SELECT id, version FROM carts WHERE id = ANY($1)", bytesOf(ids))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("postgres: versions: %w", err)
	}
	return all, nil
}
