package sqlite

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartd/cart"
)

var errLogInUse = errors.New("a reader, such as a backup, is using the write-ahead log")

var _ cart.Scrubber = (*Store)(nil)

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

// Incomplete returns the carts of which the last round of snapshots kept changes apart. Versions may leave them out.
func (s *Store) Incomplete() []cart.ID {
	s.roundMu.Lock()
	defer s.roundMu.Unlock()
	return slices.Clone(s.unfinished)
}

// betweenRounds runs f with roundMu held.
func (s *Store) betweenRounds(f func() error) error {
	s.roundMu.Lock()
	defer s.roundMu.Unlock()
	return f()
}

// whileOpen is betweenRounds, unless the store is closed or has failed.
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

// scrubJournal leaves nothing in the journal that was committed before. roundMu is held.
func (s *Store) scrubJournalLocked() error {
	// After a round, snapshots cover the file that is not written to. The present one may still have older batches.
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

// scrubLog empties the log, which has pages as they were. roundMu is held.
func (s *Store) scrubLogLocked() error {
	p, err := s.checkpointLocked("TRUNCATE")
	if err == nil && p.busy != 0 {
		return errLogInUse
	}
	return err
}
