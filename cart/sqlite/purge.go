package sqlite

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartd/cart"
	"cartd/cart/internal/stored"
	"cartd/crdt"
)

const (
	// selectExpired goes through the index of hours, and not through all carts.
	selectExpired = `SELECT id, expires_hour, rowid FROM carts WHERE expires_hour <= ? AND expires_at < ?
		AND (expires_hour, rowid) > (?, ?) ORDER BY expires_hour, rowid LIMIT ?`
	cartsPerQuery = 1024
	cartsPerPurge = 16 // commits wait meanwhile
)

// Purge deletes the carts that expired in a millisecond before that of expiredBefore and returns
// how many, also along with an error. A cart that is changed meanwhile stays, whatever the change, and so does one that is
// newer. What there is of a cart that never became whole is deleted too, and not counted.
func (s *Store) Purge(ctx context.Context, expiredBefore crdt.Timestamp) (int, error) {
	s.roundMu.Lock()
	defer s.roundMu.Unlock()
	if s.isClosed() {
		return 0, ErrClosed
	}
	// After a round, what is left of a cart in the journal is also pending, and keeps it: a cart
	// that is deleted cannot come back from there.
	if err := s.roundLocked(); err != nil {
		return 0, err
	}
	before := expiredBefore.Time().UnixMilli()
	if err := s.dropExpiredGapsLocked(before); err != nil {
		return 0, err
	}
	purged := 0
	for last := (expiryCursor{}); ; {
		ids, next, err := s.expired(ctx, before, last)
		if err != nil {
			return purged, fmt.Errorf("sqlite: purge: %w", err)
		}
		for chunk := range slices.Chunk(ids, cartsPerPurge) {
			n, err := s.purgeLocked(chunk, before)
			if err != nil {
				return purged, err
			}
			purged += n
		}
		if len(ids) < cartsPerQuery {
			return purged, nil
		}
		last = next
	}
}

// forgetLeft forgets what the last round left of carts that expired before a time in milliseconds, and
// runs another, so that it is not in the journal either.
func (s *Store) dropExpiredGapsLocked(before int64) error {
	forgotten := false
	for _, id := range s.unfinished {
		s.mu.Lock()
		e := s.pending[id]
		s.mu.Unlock()
		if e.state != nil { // by now
			continue
		}
		r, err := readRow(context.Background(), s.writer.read, id)
		switch {
		case isUnreadable(err):
			continue
		case err != nil:
			return s.backgroundError("reading a snapshot", err)
		}
		if _, left := e.applyTo(r.state); len(left) == len(e.deltas) && stored.Expired(r.state, left, before) && s.dropPending(id, e) {
			forgotten = true
		}
	}
	if !forgotten {
		return nil
	}
	s.covered = -1
	return s.roundLocked()
}

// forget removes an entry from pending, if it is still there as it was.
func (s *Store) dropPending(id cart.ID, was entry) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.pending[id]
	if e.state != was.state || !slices.Equal(e.deltas, was.deltas) {
		return false
	}
	delete(s.pending, id)
	delete(s.incomplete, id)
	delete(s.damaged, id)
	return true
}

func (s *Store) isClosed() bool {
	s.commitMu.Lock()
	defer s.commitMu.Unlock()
	return s.closed
}

// place is where a cart is in the order in which carts expire.
type expiryCursor struct{ hour, row int64 }

// expired returns the next carts after a place that expired before a time in milliseconds, and the place of the last.
func (s *Store) expired(ctx context.Context, before int64, after expiryCursor) (ids []cart.ID, last expiryCursor, err error) {
	rows, err := s.readers.QueryContext(ctx, selectExpired, before/stored.MillisecondsPerHour, before, after.hour, after.row, cartsPerQuery)
	if err != nil {
		return nil, last, err
	}
	defer rows.Close()
	for rows.Next() {
		var id cart.ID
		var b []byte
		if err := rows.Scan(&b, &last.hour, &last.row); err != nil {
			return nil, last, err
		}
		copy(id[:], b)
		ids = append(ids, id)
	}
	return ids, last, rows.Err()
}

// purge deletes a few carts that expired before a time in milliseconds, unless they are pending or newer,
// and returns how many.
func (s *Store) purgeLocked(ids []cart.ID, before int64) (purged int, err error) {
	var due []cart.ID
	for _, id := range ids { // before commits have to wait: they change no rows
		switch r, err := readRow(context.Background(), s.writer.read, id); {
		case errors.Is(err, cart.ErrNewer):
			s.reportUnreadable(id, err)
		case err != nil && !isUnreadable(err):
			return 0, s.backgroundError("reading a snapshot", err)
		case stored.Expired(r.state, nil, before):
			due = append(due, id)
		}
	}
	s.commitMu.Lock()
	defer s.commitMu.Unlock()
	err = s.transactLocked("purging carts", func() error {
		for _, id := range due {
			if s.Newer(id) || s.isPending(id) { // no commit comes in between
				continue
			}
			result, err := s.writer.purge.Exec(id[:], before)
			if err != nil {
				return err
			}
			n, err := result.RowsAffected()
			if err != nil {
				return err
			}
			purged += int(n)
		}
		return nil
	}, func() {})
	if err != nil {
		return 0, err
	}
	return purged, nil
}

func (s *Store) isPending(id cart.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, ok := s.pending[id]
	return ok
}
