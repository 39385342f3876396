package sqlite

import (
	"errors"
	"fmt"

	sqlite3 "modernc.org/sqlite/lib"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/fileutil"
)

var (
	// ErrInUse means that another process has the directory open.
	ErrInUse = errors.New("sqlite: the directory is in use")
	// ErrNewerSchema means that a later release has migrated the database.
	ErrNewerSchema = errors.New("sqlite: the database was migrated by a later release")
	// ErrClosed is returned by the methods of a closed store.
	ErrClosed = errors.New("sqlite: the store is closed")
)

// errorCode returns the extended SQLite result code of err, or 0 if it has none.
func errorCode(err error) int {
	var coded interface{ Code() int }
	if errors.As(err, &coded) {
		return coded.Code()
	}
	return 0
}

// asUnavailable wraps a SQLite error in store.ErrUnavailable if it is certain that nothing was committed and that a retry is
// safe. It returns nil for all other errors, including a failed sync (see isDiskUnavailable).
func asUnavailable(err error) error {
	switch code := errorCode(err); code {
	case sqlite3.SQLITE_IOERR_WRITE, // SQLite's only code for an exhausted quota or a read-only file system
		sqlite3.SQLITE_IOERR_TRUNCATE,
		sqlite3.SQLITE_IOERR_SHMSIZE, // the shared-memory file could not grow
		sqlite3.SQLITE_IOERR_SHMOPEN:
		return fmt.Errorf("%w: %w", store.ErrUnavailable, err)
	case sqlite3.SQLITE_READONLY_DBMOVED: // the file was moved, so further writes would be lost
		return nil
	default:
		switch code & 0xff {
		case sqlite3.SQLITE_FULL, sqlite3.SQLITE_READONLY, sqlite3.SQLITE_CANTOPEN:
			return fmt.Errorf("%w: %w", store.ErrUnavailable, err)
		case sqlite3.SQLITE_BUSY:
			return fmt.Errorf("%w while another process holds the write lock: %w", store.ErrUnavailable, err)
		}
	}
	return nil
}

// isDiskUnavailable reports whether err means that the disk temporarily accepts no writes. It must not be applied to
// the error of a sync. A failed sync is always fatal, because the kernel may have dropped the dirty pages.
func isDiskUnavailable(err error) bool { return fileutil.IsDiskUnavailable(err) }

// openError wraps an error from opening the store in dir in store.ErrUnavailable if the disk accepts no writes. It adds
// the cause, which SQLite may report only as an I/O error.
func openError(err error, dir string) error {
	if unavailable := asUnavailable(err); unavailable != nil {
		return errors.Join(unavailable, fileutil.CheckSpace(dir))
	}
	if errors.Is(err, store.ErrUnavailable) {
		return err
	}
	return wrapDiskError(err)
}

// wrapDiskError wraps a file write error in store.ErrUnavailable if the disk temporarily accepts no writes. It returns other
// errors unchanged.
func wrapDiskError(err error) error {
	if isDiskUnavailable(err) {
		return fmt.Errorf("%w: %w", store.ErrUnavailable, err)
	}
	return err
}

// isCorrupt reports whether SQLite found the structure of its file corrupted.
func isCorrupt(err error) bool {
	code := errorCode(err) & 0xff
	return code == sqlite3.SQLITE_CORRUPT || code == sqlite3.SQLITE_NOTADB
}

// damaged returns an error that wraps store.ErrDamaged, for a cart whose stored data cannot be read.
func damaged(id rules.ID, format string, args ...any) error {
	return fmt.Errorf("%w: %v: %w", store.ErrDamaged, id, fmt.Errorf(format, args...))
}

// isUnreadable reports whether err means that one cart is damaged or newer, as opposed to a failure of the whole store.
func isUnreadable(err error) bool {
	return errors.Is(err, store.ErrDamaged) || errors.Is(err, store.ErrNewer)
}

// newerJournalError returns the error for a part of the journal that passes its checksum but cannot be decoded.
func newerJournalError(part string, why error) error {
	return fmt.Errorf("%w: %s (%w) may contain acknowledged changes; do not modify it, and run the release that wrote it",
		store.ErrNewer, part, why)
}

// incompleteError returns the error for a cart that has no snapshot and no joinable delta.
func incompleteError(id rules.ID, left []*crdt.Delta) error {
	return fmt.Errorf("%w: %v: %d changes in the journal depend on missing changes", store.ErrIncomplete, id, len(left))
}

// fail puts the store into its permanent failed state. It returns the first failure, even on later calls.
func (s *Store) fail(doing string, err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure == nil {
		s.failure = fmt.Errorf("sqlite: %s failed, and the store accepts no more writes: %w", doing, err)
		close(s.failed)

		if errors.Is(err, fileutil.ErrDeleted) { // a restart without the files would start an empty shop
			s.log.Error("the store failed; the process should exit", "doing", doing, "error", err)
		} else {
			s.log.Error("the store failed; the process should exit; check the disk of --data-dir and its free space, then start the node again",
				"doing", doing, "error", err)
		}
	}
	return s.failure
}

// Err returns the fatal error that makes every commit fail, or nil if there has been none.
func (s *Store) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failure
}

// Failed returns a channel that is closed after a fatal write error, that is, any write error except [store.ErrUnavailable].
// The store then commits nothing more, and [Store.Err] returns the error.
func (s *Store) Failed() <-chan struct{} { return s.failed }
