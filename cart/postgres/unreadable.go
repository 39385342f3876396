package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// Newer reports whether a cart had data from a later release when it was last read.
func (s *Store) Newer(id rules.ID) bool { return s.newer.Has(id) }

// trackNewer records whether r contains data from a later release. If so, it returns an error that wraps store.ErrNewer.
func (s *Store) trackNewer(id rules.ID, r row) error {
	err := r.newer()
	if err == nil {
		s.newer.Remove(id)
		return nil
	}
	s.newer.Add(s.log, id, err)
	if !errors.Is(r.err, store.ErrDamaged) { // a later release may have replaced the damaged data
		s.clearDamaged(id)
	}
	return err
}

// logGaps logs that a load ignored n fragments of a cart because their base is missing. It logs once until the gap is
// closed.
func (s *Store) logGaps(id rules.ID, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case n == 0:
		delete(s.incomplete, id)
	case !s.incomplete[id]:
		s.incomplete[id] = true
		s.log.Warn("ignoring stored changes of a cart until the changes that they depend on arrive; they are then applied automatically",
			"cart", id.String(), "left_out", n)
	}
}

// withCause returns ErrClosed if the store is closed, and wraps err in ctx's error if ctx is done, because err is then
// only a consequence. Otherwise it returns err.
func (s *Store) withCause(ctx context.Context, err error) error {
	switch done := ctx.Err(); {
	case s.closed.Load():
		return ErrClosed
	case done != nil && !errors.Is(err, done):
		return fmt.Errorf("%w: %w", done, err)
	}
	return err
}

// markDamaged records a damaged cart and logs it once. It drops the cached row, so that the next commit reads the row.
func (s *Store) markDamaged(id rules.ID, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cache.forget(id)
	if !s.damaged[id] {
		s.damaged[id] = true
		s.log.Error("a stored cart is damaged; restart no node, because a write at one that has the cart in memory repairs it; otherwise restore it from a backup",
			"cart", id.String(), "error", err)
	}
}

// clearDamaged records that a cart is no longer damaged.
func (s *Store) clearDamaged(id rules.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.damaged[id] {
		delete(s.damaged, id)
		s.log.Info("a stored cart is no longer damaged", "cart", id.String())
	}
}

// Every recheckEvery, up to maxRechecks damaged and newer carts are loaded again, because another node or an operator
// may have replaced them.
const (
	recheckEvery = 30 * time.Second
	maxRechecks  = 100
)

func (s *Store) recheckLoop(ctx context.Context) {
	ticker := time.NewTicker(recheckEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			s.recheck(ctx)
		}
	}
}

// recheck loads a random sample of the damaged and newer carts, which updates their status.
func (s *Store) recheck(ctx context.Context) {
	s.mu.Lock()
	ids := slices.Collect(maps.Keys(s.damaged))
	s.mu.Unlock()
	ids = append(ids, s.newer.All()...)
	rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	for _, id := range ids[:min(len(ids), maxRechecks)] {
		_, _ = s.Load(ctx, id)
	}
}
