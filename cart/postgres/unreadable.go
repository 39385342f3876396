package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"cartd/cart"
)

// Newer reports whether a part of a cart was newer than this program when it was last read.
func (s *Store) Newer(id cart.ID) bool { return s.newer.Has(id) }

// noteNewer takes note of whether what was read of a cart is newer, and returns the error that says so, or nil.
func (s *Store) trackNewer(id cart.ID, r row) error {
	err := r.newer()
	if err == nil {
		s.newer.Remove(id)
		return nil
	}
	s.newer.Add(s.log, id, err)
	if !errors.Is(r.err, cart.ErrDamaged) { // a later release may have replaced what was
		s.clearDamaged(id)
	}
	return err
}

// noteLeft logs that a load left changes of a cart out, once for as long as it does.
func (s *Store) logGaps(id cart.ID, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case n == 0:
		delete(s.incomplete, id)
	case !s.incomplete[id]:
		s.incomplete[id] = true
		s.log.Warn("ignoring stored changes of a cart until the changes that they depend on arrive", "cart", id.String(), "left_out", n)
	}
}

// why returns err, or what it is a consequence of: the store was closed, or ctx is done.
func (s *Store) withCause(ctx context.Context, err error) error {
	switch done := ctx.Err(); {
	case s.closed.Load():
		return ErrClosed
	case done != nil && !errors.Is(err, done):
		return fmt.Errorf("%w: %w", done, err)
	}
	return err
}

// report logs a damaged cart, once, and makes the next commit look at what is there.
func (s *Store) markDamaged(id cart.ID, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cache.forget(id)
	if !s.damaged[id] {
		s.damaged[id] = true
		s.log.Error("a stored cart is damaged", "cart", id.String(), "error", err)
	}
}

// unreport takes note that a cart can be read.
func (s *Store) clearDamaged(id cart.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.damaged[id] {
		delete(s.damaged, id)
		s.log.Info("a stored cart is no longer damaged", "cart", id.String())
	}
}

// Damaged and newer carts are looked at again every recheckEvery, some at a time: another node may have replaced
// them, or a person.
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

// recheck loads damaged and newer carts, which corrects what is known of them.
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
