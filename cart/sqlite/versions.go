package sqlite

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
)

const selectVersions = "SELECT id, version FROM carts WHERE id > ? AND id <= ? ORDER BY id LIMIT ?"

// Versions returns the versions of up to limit carts with ids in (after, last], in id order. Carts with pending changes
// are loaded to compute their version. It is interrupted if ctx is done.
func (s *Store) Versions(ctx context.Context, after, last rules.ID, limit int) ([]store.StoredVersion, error) {
	var all []store.StoredVersion
	for len(all) < limit {
		page, seen, err := s.versions(ctx, after, last, limit-len(all))
		if err != nil {
			return nil, fmt.Errorf("sqlite: versions: %w", err)
		}
		if seen == after {
			break
		}
		all, after = append(all, page...), seen
	}
	return all, nil
}

// versions examines up to limit carts after the given id, and returns their versions and the last id that it examined.
// It omits unreadable carts that have no stored version.
func (s *Store) versions(ctx context.Context, after, last rules.ID, limit int) (page []store.StoredVersion, seen rules.ID, err error) {
	ids := s.pendingIn(after, last) // before the rows, because a round may move changes from pending to a row
	rows, err := s.readVersions(ctx, after, last, limit)
	if err != nil {
		return nil, after, err
	}
	if len(rows) == limit { // the page is full, so later pending carts cannot be in it
		ids = slices.DeleteFunc(ids, func(id rules.ID) bool { return compareIDs(id, rows[limit-1].ID) > 0 })
	}
	slices.SortFunc(ids, compareIDs)
	seen = after
	for n := 0; n < limit && len(ids)+len(rows) > 0; n++ {
		isPending, isStored := len(ids) > 0, len(rows) > 0
		if isPending && isStored {
			order := compareIDs(ids[0], rows[0].ID)
			isPending, isStored = order <= 0, order >= 0
		}
		var v store.StoredVersion
		if isStored {
			v, rows = rows[0], rows[1:]
		}
		if isPending {
			v.ID, ids = ids[0], ids[1:]
			state, err := s.Load(ctx, v.ID)
			switch {
			case err == nil:
				v.Version, isStored = store.VersionHash(v.ID, state), true
			case !isUnreadable(err) && !errors.Is(err, rules.ErrNotFound): // ErrNotFound means that it was purged meanwhile
				return nil, after, err
			}
		}
		seen = v.ID
		if isStored {
			page = append(page, v)
		}
	}
	return page, seen, nil
}

func compareIDs(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) }

// pendingIn returns the pending carts with ids in (after, last].
func (s *Store) pendingIn(after, last rules.ID) (ids []rules.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id := range s.pending {
		if compareIDs(id, after) > 0 && compareIDs(id, last) <= 0 {
			ids = append(ids, id)
		}
	}
	return ids
}

func (s *Store) readVersions(ctx context.Context, after, last rules.ID, limit int) ([]store.StoredVersion, error) {
	rows, err := s.readers.QueryContext(ctx, selectVersions, after[:], last[:], limit)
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
