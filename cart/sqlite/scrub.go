package sqlite

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartd/cart/rules"
)

var errLogInUse = errors.New("a reader, such as a backup, is using the write-ahead log")

// Scrub removes erased and purged carts from the journal and the write-ahead log. Commits continue meanwhile. Stale copies in
// the unused space of database pages may remain until [Vacuum].
func (s *Store) Scrub(context.Context) error {
	err := s.whileOpen(s.scrubJournalLocked)
	if err == nil {
		err = s.whileOpen(s.scrubLogLocked)
	}
	if err != nil {
		return fmt.Errorf("sqlite: scrub: %w", err)
	}
	return nil
}

// Incomplete returns the carts whose changes the last snapshot round could not all write. Versions may omit them.
func (s *Store) Incomplete() []rules.ID {
	s.roundMu.Lock()
	defer s.roundMu.Unlock()
	return slices.Clone(s.unfinished)
}

// betweenRounds calls f with s.roundMu held.
func (s *Store) betweenRounds(f func() error) error {
	s.roundMu.Lock()
	defer s.roundMu.Unlock()
	return f()
}

// whileOpen is like betweenRounds, but returns an error instead of calling f if the store is closed or has failed.
func (s *Store) whileOpen(f func() error) error {
	return s.betweenRounds(func() error {
		if s.isClosed() {
			return ErrClosed
		}
		if err := s.Err(); err != nil {
			return err
		}
		return f()
	})
}

// scrubJournalLocked removes all previously committed batches from the journal files. The caller must hold s.roundMu.
func (s *Store) scrubJournalLocked() error {
	// After a round, snapshots cover the inactive file, but the active one may still contain older batches. So switch
	// files, run another round, and only then trim.
	for _, step := range []func() error{s.journal.switchFile, s.journal.trim} {
		if err := s.roundLocked(); err != nil {
			return err
		}
		s.commitMu.Lock()
		err := step()
		s.commitMu.Unlock()
		if isDiskUnavailable(err) {
			return wrapDiskError(err)
		} else if err != nil {
			return s.fail("writing the journal", err)
		}
	}
	return nil
}

// scrubLogLocked truncates the write-ahead log, which contains old versions of pages. The caller must hold s.roundMu.
func (s *Store) scrubLogLocked() error {
	p, err := s.checkpointLocked("TRUNCATE")
	if err == nil && p.busy != 0 {
		return errLogInUse
	}
	return err
}
