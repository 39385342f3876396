package sqlite

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"cartd/cart/rules"
)

var errLogInUse = errors.New("a reader, such as a backup, is using the write-ahead log")

// Scrub removes erased and purged carts from the journal and the write-ahead log. Commits continue meanwhile. Stale copies in
// the unused space of database pages may remain until [Vacuum].
func (s *Store) Scrub(ctx context.Context) error {
	err := s.whileOpen(ctx, func() error { return s.scrubJournalLocked(ctx) })
	if err == nil {
		err = s.whileOpen(ctx, s.scrubLogLocked)
	}
	if err != nil {
		return fmt.Errorf("sqlite: scrub: %w", err)
	}
	return nil
}

// Incomplete returns the carts whose changes the last snapshot round could not all write. Versions may omit them.
func (s *Store) Incomplete() []rules.ID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.unfinished)
}

// betweenRounds calls f with s.roundMu held.
func (s *Store) betweenRounds(f func() error) error {
	s.roundMu.Lock()
	defer s.roundMu.Unlock()
	return f()
}

// whileOpen is like betweenRounds, but returns an error instead of calling f if the store is closed or has failed.
func (s *Store) whileOpen(ctx context.Context, f func() error) error {
	defer s.hurryWhenDone(ctx)()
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
func (s *Store) scrubJournalLocked(ctx context.Context) error {
	// After a round, snapshots cover the inactive file, but the active one may still contain older batches. So switch
	// files, run another round, and only then trim.
	for _, step := range []func() error{s.journal.switchFile, s.journal.trim} {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := s.roundLocked(); err != nil {
			return err
		}
		if err := s.changeJournal(step); err != nil {
			return err
		}
	}
	return nil
}

// changeJournal calls step between commits. Like rotateJournal, it leaves the files of a failed store alone.
func (s *Store) changeJournal(step func() error) error {
	s.commitMu.Lock()
	defer s.commitMu.Unlock()
	if err := s.Err(); err != nil {
		return err
	}

	err := step()
	if isDiskUnavailable(err) {
		return wrapDiskError(err)
	}
	if err != nil {
		return s.fail("writing the journal", err)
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

// Vacuumed describes a database file that [Vacuum] rebuilt.
type Vacuumed struct {
	File          string
	Before, After int64 // size in bytes
}

// Vacuum rebuilds the store in dir and the named [Sidecar] files in it, skipping sidecars that do not exist. This removes every
// remnant of deleted rows and shrinks the files. Each file is rebuilt in one transaction, which needs free space of the file's
// size both in dir and in SQLite's temporary directory. The result lists the finished files, even after an error.
//
// The store must not be open. Errors wrap those of [Open], or [fs.ErrNotExist] if dir has no store.
func Vacuum(ctx context.Context, dir string, sidecars ...string) (done []Vacuumed, err error) {
	file := filepath.Join(dir, databaseName)
	if _, err := os.Stat(file); err != nil {
		return nil, fmt.Errorf("sqlite: vacuum: no store in %s: %w", dir, err)
	}
	retired := Retired(dir)
	s, err := Open(ctx, dir, Options{}) // its lock also keeps a node from opening the sidecars
	if err != nil {
		return nil, err
	}
	defer func() {
		if err = errors.Join(err, s.Close()); retired { // Open has removed the mark
			err = errors.Join(err, Retire(dir))
		}
	}()
	v, err := measureVacuum(file, func() error { return s.vacuum(ctx) })
	if err != nil {
		return nil, err
	}
	done = append(done, v)
	for _, name := range sidecars {
		file := filepath.Join(dir, name)
		switch v, err := measureVacuum(file, func() error { return vacuumSidecar(ctx, file) }); {
		case err == nil:
			done = append(done, v)
		case !errors.Is(err, fs.ErrNotExist):
			return done, err
		}
	}
	return done, nil
}

// measureVacuum calls vacuum if the file exists, and records the file's size before and after.
func measureVacuum(file string, vacuum func() error) (Vacuumed, error) {
	before, err := os.Stat(file)
	if err != nil {
		return Vacuumed{}, err
	}
	if err := vacuum(); err != nil {
		return Vacuumed{}, fmt.Errorf("sqlite: vacuum %s: %w", file, err)
	}
	after, err := os.Stat(file)
	if err != nil {
		return Vacuumed{}, err
	}
	return Vacuumed{file, before.Size(), after.Size()}, nil
}

func (s *Store) vacuum(ctx context.Context) error {
	return s.whileOpen(ctx, func() error {
		// After a crash the journal may hold erasures, which must reach their rows first.
		if err := s.scrubJournalLocked(ctx); err != nil {
			return err
		}
		if _, err := s.writer.conn.ExecContext(ctx, "VACUUM"); err != nil {
			return err
		}
		return s.scrubLogLocked()
	})
}

func vacuumSidecar(ctx context.Context, file string) error {
	db, err := OpenSidecar(file)
	if err != nil {
		return err
	}
	if _, err = db.ExecContext(ctx, "VACUUM"); err == nil {
		_, err = db.Scrub(ctx)
	}
	return errors.Join(err, db.Close())
}
