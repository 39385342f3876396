package sqlite

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartd/cart"
)

const (
	pagesPerStep = 128         // snapshots wait meanwhile
	scrubAtClose = time.Second // what takes longer is left to the next process
)

var errLogInUse = errors.New("somebody reads the log, as a backup does")

var _ cart.Scrubber = (*Store)(nil)

// Scrub removes from all files what is left of the carts that were erased or purged before. The first time, and where there
// were any, it reads the whole database. Commits go on meanwhile.
func (s *Store) Scrub(ctx context.Context) error {
	erasures := s.erasures.Load() // before the round that puts them into the database
	err := s.whileOpen(s.scrubJournal)
	if err == nil {
		err = errors.Join(s.scrubPages(ctx, erasures, s.whileOpen), s.whileOpen(s.scrubLog))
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
	return slices.Clone(s.left)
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
func (s *Store) scrubJournal() error {
	// After a round, snapshots cover the file that is not written to. The present one may still have older batches.
	for _, step := range []func() error{s.journal.leave, s.journal.trim} {
		if err := s.roundLocked(); err != nil {
			return err
		}
		s.commitMu.Lock()
		err := step()
		s.commitMu.Unlock()
		if refuses(err) {
			return noRoom(err)
		} else if err != nil {
			return s.fail("the journal", err)
		}
	}
	return nil
}

// scrubLog empties the log, which has pages as they were. roundMu is held.
func (s *Store) scrubLog() error {
	p, err := s.checkpoint("TRUNCATE")
	if err == nil && p.busy != 0 {
		return errLogInUse
	}
	return err
}

// scrubBriefly is what Close does about slack.
func (s *Store) scrubBriefly() {
	ctx, cancel := context.WithTimeout(context.Background(), scrubAtClose)
	defer cancel()
	if err := s.scrubPages(ctx, s.erasures.Load(), s.betweenRounds); err != nil {
		s.log.Info("the next start looks for what is left of erased carts", "reason", err)
	}
}

// scrubPages zeroes the slack of the database, unless that was done after so many erasures. Its steps run by locked.
func (s *Store) scrubPages(ctx context.Context, erasures int64, locked func(func() error) error) error {
	if s.scrubbed.Load() == erasures {
		return nil
	}
	w := sweep{store: s, next: 2} // the first page has the schema alone
	for w.survey == nil || w.next <= w.survey.pages {
		if err := ctx.Err(); err != nil {
			return err
		}
		worked := time.Now()
		if err := locked(w.step); err != nil {
			return err
		}
		s.rest(min(restAfterWork*time.Since(worked), checkEvery)) // it may have waited for a round
	}
	if w.surveys == 1 { // else a page may have moved behind the sweep
		s.scrubbed.Store(erasures)
	}
	return nil
}

// sweep goes through the pages of the database.
type sweep struct {
	store   *Store
	next    uint32
	survey  *survey
	surveys int
	edition edition // that the survey is of
}

// step zeroes the slack of the next pages. Failing to read, unlike failing to write, does not end the store. roundMu is held.
func (w *sweep) step() error {
	var unread error
	err := w.store.transact("scrubbing", func() (err error) {
		if unread = w.look(); unread != nil {
			return nil //nolint:nilerr // it is returned below
		}
		for number, p := range w.survey.zeroed {
			if _, err := w.store.behind.putPage.Exec([]byte(p), number); err != nil {
				return err
			}
		}
		w.edition, err = w.store.behind.edition()
		return err
	}, func() {})
	if err = errors.Join(err, unread); err == nil && len(w.survey.zeroed) > 0 {
		_, err = w.store.checkpoint("PASSIVE") // so that the log needs no more room than a step takes
	}
	return err
}

func (w *sweep) look() error {
	b := w.store.behind
	now, err := b.edition()
	if err == nil && (w.survey == nil || now != w.edition) {
		w.surveys++
		w.survey, err = newSurvey(b.getPage)
	}
	if err != nil {
		return err
	}
	clear(w.survey.zeroed)
	for end := w.next + pagesPerStep; w.next < end && w.next <= w.survey.pages; w.next++ {
		if err := w.survey.visit(w.next); err != nil {
			return err
		}
	}
	return nil
}

// edition differs when the database was written to, by this connection or by another.
type edition struct{ here, elsewhere int64 }

func (b *behind) edition() (e edition, err error) {
	err = b.conn.QueryRowContext(context.Background(), "SELECT total_changes(), data_version FROM pragma_data_version").
		Scan(&e.here, &e.elsewhere)
	return e, err
}
