package sqlite

import "context"

// LimitBacklog returns when at most limit bytes of the journal await a snapshot. A bulk load calls it between commits, because
// these changes are also kept in memory. Changes that no round can write yet, such as deltas without their base, do not count.
//
// The error wraps [store.ErrUnavailable] if the disk cannot take the snapshots.
func (s *Store) LimitBacklog(ctx context.Context, limit int64) error {
	if s.backlog() <= limit {
		return nil
	}

	s.hurried.Add(1) // a round must not pause while the caller waits for it
	defer s.hurried.Add(-1)
	return s.whileOpen(ctx, func() error {
		if s.backlog() <= limit { // a round has just ended
			return nil
		}
		return s.roundLocked()
	})
}

func (s *Store) backlog() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unsaved.bytes - s.carried
}
