package memstore

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Bookmark implements [store.Bookmarker].
func (s *Store) Bookmark(ctx context.Context, name string) (store.Bookmark, error) {
	if err := s.begin(ctx, "Bookmark"); err != nil {
		return store.Bookmark{}, err
	}
	defer s.Unlock()
	return store.Bookmark{Name: name, Value: slices.Clone(s.Bookmarks[name]), Server: s.Server.Load()}, nil
}

// SwapBookmark implements [store.Bookmarker].
func (s *Store) SwapBookmark(ctx context.Context, old store.Bookmark, value []byte) (store.Bookmark, bool, error) {
	if err := s.begin(ctx, "SwapBookmark"); err != nil {
		return old, false, err
	}
	defer s.Unlock()

	if old.Server != s.Server.Load() || !bytes.Equal(old.Value, s.Bookmarks[old.Name]) {
		return old, false, nil
	}
	s.Bookmarks[old.Name] = slices.Clone(value)
	return store.Bookmark{Name: old.Name, Value: value, Server: old.Server}, true, nil
}

// Lease implements [store.Leases].
func (s *Store) Lease(ctx context.Context) ([]byte, error) {
	if err := s.begin(ctx, "Lease"); err != nil {
		return nil, err
	}
	defer s.Unlock()
	return slices.Clone(s.LeaseRecord), nil
}

// SwapLease implements [store.Leases].
func (s *Store) SwapLease(ctx context.Context, old, next []byte) (swapped bool, _ error) {
	if err := s.begin(ctx, "SwapLease"); err != nil {
		return false, err
	}
	defer s.Unlock()

	if !bytes.Equal(old, s.LeaseRecord) {
		return false, nil
	}
	s.LeaseRecord = slices.Clone(next)
	return true, nil
}

// RegionsNote implements [store.ChangeLog].
func (s *Store) RegionsNote(ctx context.Context) ([]byte, error) {
	if err := s.begin(ctx, "RegionsNote"); err != nil {
		return nil, err
	}
	defer s.Unlock()
	return slices.Clone(s.Note), nil
}

// Time implements [store.Server].
func (s *Store) Time(ctx context.Context) (time.Time, error) {
	if err := s.begin(ctx, "Time"); err != nil {
		return time.Time{}, err
	}
	defer s.Unlock()
	return s.Now(), nil
}

// Responsive implements [store.Server]. Nothing checks the database in the background, so the service sends its own
// probes, and notices the outages that a test simulates.
func (*Store) Responsive() bool { return false }

// Incarnation implements [store.Server].
func (s *Store) Incarnation() int64 { return s.Server.Load() }

// Emptied implements [store.Server].
func (s *Store) Emptied() bool { return s.Lost.Load() }

// RuleOut implements [store.Server].
func (s *Store) RuleOut(ctx context.Context, _ rules.ID) error {
	if s.Emptied() {
		return store.ErrEmptied
	}
	if err := s.begin(ctx, "RuleOut"); err != nil {
		return err
	}
	defer s.Unlock()
	return nil
}

// Absent implements [store.Server].
func (s *Store) Absent(ctx context.Context, ids []rules.ID) ([]rules.ID, error) {
	if err := s.begin(ctx, "Absent"); err != nil {
		return nil, err
	}
	defer s.Unlock()

	if s.Emptied() {
		return nil, store.ErrEmptied
	}
	isStored := func(id rules.ID) bool { return s.Carts[id] != nil || len(s.Fragments[id]) > 0 }
	return slices.DeleteFunc(slices.Clone(ids), isStored), nil
}

// Synchronous implements [store.Standbys]. A Database has no standby.
func (*Store) Synchronous() bool { return false }

// Replication implements [store.Standbys].
func (s *Store) Replication(ctx context.Context) (store.Replication, error) {
	if err := s.begin(ctx, "Replication"); err != nil {
		return store.Replication{}, err
	}
	defer s.Unlock()
	return store.Replication{Written: 1 + s.serial}, nil
}

// LoadFromStandby implements [store.Standbys].
func (*Store) LoadFromStandby(context.Context, rules.ID) (*crdt.State, error) {
	return nil, fmt.Errorf("%w: the database has no standby", store.ErrUnavailable)
}
