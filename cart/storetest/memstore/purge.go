package memstore

import (
	"context"
	"slices"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/crdt"
)

// Purge implements [store.Purger].
func (s *Store) Purge(ctx context.Context, expiredBefore crdt.Timestamp) (int, error) {
	if err := s.begin(ctx, "Purge"); err != nil {
		return 0, err
	}
	defer s.Unlock()

	before := len(s.Carts)
	for id := range s.Carts {
		if s.expiredLocked(id, expiredBefore) {
			delete(s.Carts, id)
		}
	}
	for id := range s.Fragments {
		if s.expiredLocked(id, expiredBefore) {
			delete(s.Fragments, id)
		}
	}
	return before - len(s.Carts), nil
}

// Expired implements [store.Purger].
func (s *Store) Expired(ctx context.Context, expiredBefore crdt.Timestamp) (expired, all int, _ error) {
	if err := s.begin(ctx, "Expired"); err != nil {
		return 0, 0, err
	}
	defer s.Unlock()

	for id := range s.Carts {
		if s.expiredLocked(id, expiredBefore) {
			expired++
		}
	}
	return expired, len(s.Carts), nil
}

func (db *Database) expiredLocked(id rules.ID, before crdt.Timestamp) bool {
	return stored.Expired(db.Carts[id], db.Fragments[id], before.Time().UnixMilli())
}

// Scrub implements [store.Purger]. An erasure or a purge leaves no remnants in memory.
func (s *Store) Scrub(ctx context.Context) error {
	if err := s.begin(ctx, "Scrub"); err != nil {
		return err
	}
	defer s.Unlock()
	return nil
}

// PurgeTimers implements [store.Purger].
func (s *Store) PurgeTimers(ctx context.Context) ([]byte, error) {
	if err := s.begin(ctx, "PurgeTimers"); err != nil {
		return nil, err
	}
	defer s.Unlock()
	return slices.Clone(s.Timers), nil
}

// PutPurgeTimers implements [store.Purger].
func (s *Store) PutPurgeTimers(ctx context.Context, timers []byte) error {
	if err := s.begin(ctx, "PutPurgeTimers"); err != nil {
		return err
	}
	defer s.Unlock()
	s.Timers = slices.Clone(timers)
	return nil
}
