package postgres

import (
	"context"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/internal/base/retry"
)

const (
	// foldAfter is how long a new fragment's base may take to be saved by another node.
	foldAfter = 10 * time.Second
	// maxFoldSoon limits the carts that wait for foldLoop. Further ones are left to the next scrub.
	maxFoldSoon = 4096
)

// fold moves every joinable fragment into its cart's snapshot, and deletes fragments that the snapshot already
// includes. This is needed because a commit of a full state does not always read the fragments, and those of an erased
// cart must not remain.
func (s *Store) fold(ctx context.Context) error {
	for after := (rules.ID{}); ; {
		ids, err := s.queryIDs(ctx, selectFragmented, after[:], cartsPerFold)
		if err != nil || len(ids) == 0 {
			return err
		}
		after = ids[len(ids)-1]
		if err := s.foldSome(ctx, ids); err != nil {
			return err
		}
	}
}

func (s *Store) foldSome(ctx context.Context, ids []rules.ID) error {
	some := make([]*cartChanges, len(ids))
	for i, id := range ids {
		some[i] = &cartChanges{id: id}
	}
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	rejected := rejections{carts: make(map[rules.ID]error)} // ignored; the next fold retries these carts
	return s.withBreaker(ctx, func() error { return s.commitAllLocked(ctx, some, &rejected) })
}

// foldSoon schedules a fold of the carts that have got fragments. The change log and the versions show only snapshots, so
// other nodes and regions would not learn of these changes before the next scrub.
func (s *Store) foldSoon(fragments []newFragment) {
	for _, f := range fragments {
		select {
		case s.fragmented <- f.id:
		default:
		}
	}
}

// foldLoop runs the folds that foldSoon schedules, until ctx is done. It leaves failures to the next scrub.
func (s *Store) foldLoop(ctx context.Context, delay time.Duration) {
	for {
		var ids []rules.ID
		select {
		case id := <-s.fragmented:
			ids = append(ids, id)
		case <-ctx.Done():
			return
		}
		for range len(s.fragmented) {
			ids = append(ids, <-s.fragmented)
		}
		if !retry.Sleep(ctx, delay) {
			return
		}
		slices.SortFunc(ids, func(a, b rules.ID) int { return slices.Compare(a[:], b[:]) })
		for some := range slices.Chunk(slices.Compact(ids), cartsPerFold) {
			if s.foldSome(ctx, some) != nil {
				break
			}
		}
	}
}
