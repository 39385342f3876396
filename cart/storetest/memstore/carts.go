package memstore

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Load implements [store.Carts]. Like a real store, it returns a freshly decoded copy.
func (s *Store) Load(ctx context.Context, id rules.ID) (*crdt.State, error) {
	if err := s.begin(ctx, "Load"); err != nil {
		return nil, err
	}
	defer s.Unlock()

	if state := s.Carts[id]; state != nil {
		return crdt.DecodeState(crdt.AppendState(nil, state))
	}
	if fragments := s.Fragments[id]; len(fragments) > 0 {
		return nil, store.IncompleteError{Lifetime: stored.LifetimeOf(fragments)}
	}
	return nil, rules.ErrNotFound
}

// Commit implements [store.Carts].
func (s *Store) Commit(ctx context.Context, changes []store.Change) error {
	if err := s.begin(ctx, "Commit"); err != nil {
		return err
	}
	defer s.Unlock()

	var written []store.StoredVersion
	for _, c := range changes {
		before := s.Carts[c.ID]
		after := s.joinLocked(c)
		unchanged := after == nil || before != nil && stored.Descends(before, after)
		if unchanged {
			continue
		}

		s.Carts[c.ID] = after
		written = append(written, versionOf(c.ID, after))
		for _, r := range store.Reviews(c.ID, before, after) {
			s.enqueueLocked(r.Queue, r.ID)
		}
	}
	if s.logs.Load() && len(written) > 0 {
		s.appendLogLocked(written)
	}
	return nil
}

// joinLocked returns the join of a change with its stored cart, or nil if there is no state yet. It keeps the deltas
// whose base is missing as fragments.
func (db *Database) joinLocked(c store.Change) *crdt.State {
	state := db.Carts[c.ID]
	deltas := db.Fragments[c.ID]
	switch {
	case c.State == nil:
		deltas = append(slices.Clip(deltas), c.Delta)
	case state == nil:
		state = crdt.Join(new(crdt.State), c.State)
	default:
		state = crdt.Join(state, c.State)
	}

	state, deltas = stored.Apply(state, deltas)
	delete(db.Fragments, c.ID)
	erased := state != nil && state.Erased
	if len(deltas) > 0 && !erased {
		db.Fragments[c.ID] = deltas
	}
	return state
}

// Versions implements [store.Carts].
func (s *Store) Versions(ctx context.Context, after, last rules.ID, limit int) ([]store.StoredVersion, error) {
	if err := s.begin(ctx, "Versions"); err != nil {
		return nil, err
	}
	defer s.Unlock()

	ids := s.betweenLocked(after, last)
	return s.versionsLocked(ids[:min(limit, len(ids))]), nil
}

// VersionsOf implements [store.ChangeLog].
func (s *Store) VersionsOf(ctx context.Context, ids []rules.ID) ([]store.StoredVersion, error) {
	if err := s.begin(ctx, "VersionsOf"); err != nil {
		return nil, err
	}
	defer s.Unlock()
	return s.versionsLocked(ids), nil
}

// States implements [store.ChangeLog].
func (s *Store) States(ctx context.Context, ids []rules.ID, maxBytes int) (states []*crdt.State, _ error) {
	if err := s.begin(ctx, "States"); err != nil {
		return nil, err
	}
	defer s.Unlock()

	for _, id := range ids {
		state := s.Carts[id]
		states = append(states, state)
		if state != nil {
			maxBytes -= len(crdt.AppendState(nil, state))
		}
		if maxBytes <= 0 {
			break
		}
	}
	return states, nil
}

// Newer implements [store.Carts]. No later release can have written to memory.
func (*Store) Newer(rules.ID) bool { return false }

// Incomplete implements [store.Carts].
func (s *Store) Incomplete() (ids []rules.ID) {
	s.Lock()
	defer s.Unlock()

	for id := range s.Fragments {
		if s.Carts[id] == nil {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, compareIDs)
	return ids
}

// List implements [store.Lister].
func (s *Store) List(ctx context.Context, q store.Query) ([]store.Listed, *store.Position, error) {
	if err := s.begin(ctx, "List"); err != nil {
		return nil, nil, err
	}
	defer s.Unlock()
	return Page(s.Carts, q)
}

// Page returns one page of a query over carts, as specified by [store.Lister].
func Page(carts map[rules.ID]*crdt.State, q store.Query) ([]store.Listed, *store.Position, error) {
	listing := stored.Listing{
		Indexed: func(stored.Span, int) ([]store.Position, error) { return nil, nil },
		Load:    func(id rules.ID) (*crdt.State, error) { return carts[id], nil },
	}
	for id, state := range carts {
		if stored.Matches(state, q) {
			listing.Unindexed = append(listing.Unindexed, store.Listed{ID: id, State: state}.Position())
		}
	}

	page, next, err := listing.Page(q)
	if err != nil {
		return nil, nil, fmt.Errorf("memstore: list carts: %w", err)
	}
	return page, next, nil
}

// betweenLocked returns the sorted ids in (after, last] of the carts that have a state.
func (db *Database) betweenLocked(after, last rules.ID) (ids []rules.ID) {
	if after == last { // the service's probe, which long tests send very often
		return nil
	}
	for id := range db.Carts {
		if compareIDs(after, id) < 0 && compareIDs(id, last) <= 0 {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, compareIDs)
	return ids
}

func (db *Database) versionsLocked(ids []rules.ID) (versions []store.StoredVersion) {
	for _, id := range ids {
		if state := db.Carts[id]; state != nil {
			versions = append(versions, versionOf(id, state))
		}
	}
	return versions
}

func versionOf(id rules.ID, state *crdt.State) store.StoredVersion {
	return store.StoredVersion{ID: id, Version: store.VersionHash(id, state)}
}

func compareIDs(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) }
