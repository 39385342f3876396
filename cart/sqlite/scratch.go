package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"cartd/cart/store"
)

// scratchName is the directory, within a store's, in which [Store.OpenBackup] keeps its copy.
const scratchName = "cartd-restoring"

// OpenBackup opens a backup as a store. It works on a temporary copy, which Close removes, because a store migrates its
// schema and writes snapshots. The backup itself is never modified.
//
// It returns the same errors as [Open]. The error also wraps [store.ErrDamaged] if the file's damage goes beyond
// individual carts, and [store.ErrUnavailable] if the temporary directory cannot take the copy.
func OpenBackup(ctx context.Context, file string) (*Store, error) {
	return openBackup(ctx, file, func() (string, error) { return os.MkdirTemp("", "cartd-backup-*") })
}

// OpenBackup is like the function [OpenBackup], but keeps the copy in the directory of s. Only one such backup can be open, and
// it must be closed before s. After a crash, the next [Open] removes the copy.
func (s *Store) OpenBackup(ctx context.Context, file string) (*Store, error) {
	return openBackup(ctx, file, func() (string, error) {
		dir := s.scratchDir()
		if err := os.Mkdir(dir, 0o700); err != nil {
			return "", err
		}
		return dir, inheritDirectoryOwner(dir) // a node must be able to remove root's copy
	})
}

func (s *Store) scratchDir() string { return filepath.Join(filepath.Dir(s.lock.Name()), scratchName) }

// removeLeftoverCopy removes the copy of an interrupted restore. s must have locked its directory.
func (s *Store) removeLeftoverCopy() {
	if err := os.RemoveAll(s.scratchDir()); err != nil {
		s.log.Warn("cannot remove the copy that an interrupted restore has left; delete it, because it has personal data", "error", err)
	}
}

func openBackup(ctx context.Context, file string, makeDir func() (string, error)) (*Store, error) {
	s := newStore(Options{}.withDefaults())
	if err := s.openCopy(ctx, file, makeDir); err != nil {
		return nil, fmt.Errorf("sqlite: open the backup %s: %w", file, errors.Join(openError(err, s.scratch), s.release()))
	}
	go s.background()
	return s, nil
}

func (s *Store) openCopy(ctx context.Context, file string, makeDir func() (string, error)) error {
	if log, err := os.Stat(file + "-wal"); err == nil && log.Size() > 0 {
		return errors.New("the file has a write-ahead log, so it is a node's store and not a backup; run cartd backup on its directory and use the result")
	}
	original, err := os.Open(file)
	if err != nil {
		return err
	}
	defer original.Close() //nolint:errcheck // it was only read
	s.scratch, err = makeDir()
	if err != nil {
		return fmt.Errorf("%w: %w", store.ErrUnavailable, err)
	}
	copied := filepath.Join(s.scratch, databaseName)
	if err := createFrom(copied, original); err != nil {
		return err
	}
	err = withImmutableDB(copied, func(db *sql.DB) error { return checkFile(ctx, db, "quick_check") })
	if err != nil {
		return err
	}
	return s.open(ctx, s.scratch)
}

func createFrom(name string, content io.Reader) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Close())
}
