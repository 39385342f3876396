package cart

import (
	"bytes"
	"context"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
)

func (f *fakeStore) Versions(_ context.Context, after, last rules.ID, limit int) ([]store.StoredVersion, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.unreachable {
		return nil, store.ErrUnavailable
	}
	var all []store.StoredVersion
	for id, s := range f.carts {
		if bytes.Compare(id[:], after[:]) > 0 && bytes.Compare(id[:], last[:]) <= 0 {
			all = append(all, store.StoredVersion{ID: id, Version: store.VersionHash(id, s)})
		}
	}
	slices.SortFunc(all, func(a, b store.StoredVersion) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	all = all[:min(limit, len(all))]
	f.rows += len(all)
	return all, nil
}

func (nullStore) Versions(context.Context, rules.ID, rules.ID, int) ([]store.StoredVersion, error) {
	return nil, nil
}
