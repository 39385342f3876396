package sqlite

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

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
	return s.whileOpen(func() error {
		// After a crash the journal may hold erasures, which must reach their rows first.
		if err := s.scrubJournalLocked(); err != nil {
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
