package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

const (
	// selectExpired uses the index on expires_hour instead of scanning the table.
	selectExpired = `SELECT id, expires_hour, rowid FROM carts WHERE expires_hour <= ? AND expires_at < ?
		AND (expires_hour, rowid) > (?, ?) ORDER BY expires_hour, rowid LIMIT ?`
	cartsPerQuery = 1024
	cartsPerPurge = 16 // commits wait during each transaction
)

// Purge deletes the carts that expired before expiredBefore, compared in whole milliseconds. It returns the number of
// deleted carts, even with an error. It keeps carts that get any change meanwhile, and carts written by a later
// release. Expired deltas without a snapshot are deleted too, but not counted.
func (s *Store) Purge(ctx context.Context, expiredBefore crdt.Timestamp) (int, error) {
	defer s.hurryWhenDone(ctx)()
	s.roundMu.Lock()
	defer s.roundMu.Unlock()
	if s.isClosed() {
		return 0, ErrClosed
	}
	// After a round, every cart that still has changes in the journal is pending, and pending carts are not purged. A
	// journal replay therefore cannot resurrect a deleted cart.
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

// dropExpiredGapsLocked discards the unjoinable deltas of carts that expired before the given time in Unix
// milliseconds. It then runs another round to remove them from the journal. The caller must hold s.roundMu.
func (s *Store) dropExpiredGapsLocked(before int64) error {
	forgotten := false
	for _, id := range s.unfinished {
		s.mu.Lock()
		e := s.pending[id]
		s.mu.Unlock()
		if e.state != nil { // a full state has been committed since the round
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

// dropPending removes a cart's pending entry if it still equals was, and reports whether it did.
func (s *Store) dropPending(id rules.ID, was entry) bool {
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

// expiryCursor is a position in the index on expires_hour.
type expiryCursor struct{ hour, row int64 }

// expired returns the next page of carts that expired before the given time in Unix milliseconds, and the cursor for
// the following page.
func (s *Store) expired(ctx context.Context, before int64, after expiryCursor) (ids []rules.ID, last expiryCursor, err error) {
	rows, err := s.readers.QueryContext(ctx, selectExpired, before/stored.MillisecondsPerHour, before, after.hour, after.row, cartsPerQuery)
	if err != nil {
		return nil, last, err
	}
	defer rows.Close()
	for rows.Next() {
		var id rules.ID
		var b []byte
		if err := rows.Scan(&b, &last.hour, &last.row); err != nil {
			return nil, last, err
		}
		copy(id[:], b)
		ids = append(ids, id)
	}
	return ids, last, rows.Err()
}

// purgeLocked deletes those of ids that expired before the given time in Unix milliseconds, unless they are pending or
// newer. It returns the number of deleted carts. The caller must hold s.roundMu.
func (s *Store) purgeLocked(ids []rules.ID, before int64) (purged int, err error) {
	var due []rules.ID
	for _, id := range ids { // read before blocking commits, which do not change rows
		switch r, err := readRow(context.Background(), s.writer.read, id); {
		case errors.Is(err, store.ErrNewer):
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
			if s.Newer(id) || s.isPending(id) { // commitMu keeps the cart from becoming pending after this check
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

func (s *Store) isPending(id rules.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, ok := s.pending[id]
	return ok
}

const selectSample = "SELECT id, coalesce(expires_at < ?, FALSE) FROM carts WHERE id > ? ORDER BY id LIMIT ?"

// Expired estimates how many carts Purge would delete now, and how many carts there are in total. It samples large
// tables, so its cost does not depend on the table's size.
func (s *Store) Expired(ctx context.Context, expiredBefore crdt.Timestamp) (expired, all int, err error) {
	if s.isClosed() {
		return 0, 0, ErrClosed
	}
	if err := s.round(); err != nil { // so that pending carts are counted too
		return 0, 0, err
	}
	before := expiredBefore.Time().UnixMilli()
	expired, all, err = stored.Estimate(func(after rules.ID, limit int) (stored.Sample, error) {
		return s.readSample(ctx, before, after, limit)
	})
	if err != nil {
		return 0, 0, fmt.Errorf("sqlite: count expired carts: %w", err)
	}
	return expired, all, nil
}

func (s *Store) readSample(ctx context.Context, before int64, after rules.ID, limit int) (found stored.Sample, err error) {
	rows, err := s.readers.QueryContext(ctx, selectSample, before, after[:], limit)
	if err != nil {
		return found, err
	}
	defer rows.Close()
	for rows.Next() {
		var id []byte
		var expired bool
		if err := rows.Scan(&id, &expired); err != nil {
			return found, err
		}
		found.Add(id, expired)
	}
	return found, rows.Err()
}

// The table is created on first use and not by a migration, because 0.11.0 rejects an unknown schema version.
const (
	createPurgeTimers = "CREATE TABLE IF NOT EXISTS purge_timers (id INTEGER PRIMARY KEY CHECK (id = 1), timers BLOB NOT NULL)"
	putPurgeTimers    = "INSERT OR REPLACE INTO purge_timers (id, timers) VALUES (1, ?)"
)

// PurgeTimers implements [store.Purger].
func (s *Store) PurgeTimers(ctx context.Context) (timers []byte, err error) {
	err = s.readers.QueryRowContext(ctx, "SELECT 1 FROM sqlite_schema WHERE name = 'purge_timers'").Scan(new(int))
	if err == nil {
		err = s.readers.QueryRowContext(ctx, "SELECT timers FROM purge_timers").Scan(&timers)
	}
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return nil, fmt.Errorf("sqlite: read the purge timers: %w", err)
	}
	return timers, nil
}

// PutPurgeTimers implements [store.Purger]. It waits for a running snapshot round.
func (s *Store) PutPurgeTimers(ctx context.Context, timers []byte) error {
	ctx = context.WithoutCancel(ctx) // an interrupted write would count as a failure of the store
	return s.whileOpen(ctx, func() error {
		return s.transactLocked("saving the purge timers", func() error {
			_, err := s.writer.conn.ExecContext(ctx, createPurgeTimers)
			if err == nil {
				_, err = s.writer.conn.ExecContext(ctx, putPurgeTimers, timers)
			}
			return err
		}, func() {})
	})
}
