package sqlite

import (
	"errors"
	"fmt"
	"slices"

	sqlite3 "modernc.org/sqlite/lib"

	"cartd/cart"
	"cartd/crdt"
)

var (
	// ErrInUse says that another process has the directory open.
	ErrInUse = errors.New("sqlite: the directory is in use")
	// ErrNewerSchema says that the database was written by a newer version of this program.
	ErrNewerSchema = errors.New("sqlite: the database was migrated by a later release")
	// ErrClosed is returned by the methods of a store that was closed.
	ErrClosed = errors.New("sqlite: the store is closed")
)

// errorCode returns the extended SQLite result code of err, or 0 where it has none.
func errorCode(err error) int {
	var coded interface{ Code() int }
	if errors.As(err, &coded) {
		return coded.Code()
	}
	return 0
}

// refused returns err as one that wraps cart.ErrNoRoom where it is certain that SQLite committed
// nothing and may be asked again, and nil for any other error. A failed sync is none: see refuses.
func asUnavailable(err error) error {
	switch code := errorCode(err); code {
	case sqlite3.SQLITE_IOERR_WRITE, // which is all that SQLite tells of a used-up quota and a read-only file system
		sqlite3.SQLITE_IOERR_TRUNCATE,
		sqlite3.SQLITE_IOERR_SHMSIZE, // the file that the connections share could not grow
		sqlite3.SQLITE_IOERR_SHMOPEN:
		return fmt.Errorf("%w: %w", cart.ErrNoRoom, err)
	case sqlite3.SQLITE_READONLY_DBMOVED: // what is written now would be lost
		return nil
	default:
		switch code & 0xff {
		case sqlite3.SQLITE_FULL, sqlite3.SQLITE_READONLY, sqlite3.SQLITE_CANTOPEN:
			return fmt.Errorf("%w: %w", cart.ErrNoRoom, err)
		case sqlite3.SQLITE_BUSY:
			return fmt.Errorf("%w while another process holds the write lock: %w", cart.ErrNoRoom, err)
		}
	}
	return nil
}

// refuses reports whether err is the answer of a disk that takes no writes at present. That of a failed sync never is,
// whatever it says: the system may have dropped what it could not write.
func isDiskUnavailable(err error) bool {
	return slices.ContainsFunc(diskUnavailableErrors, func(target error) bool { return errors.Is(err, target) })
}

// noRoom returns the failure of a write to a file, which wraps cart.ErrNoRoom where the disk refused it.
func wrapDiskError(err error) error {
	if isDiskUnavailable(err) {
		return fmt.Errorf("%w: %w", cart.ErrNoRoom, err)
	}
	return err
}

// corrupt reports whether SQLite found its own file structure damaged.
func isCorrupt(err error) bool {
	code := errorCode(err) & 0xff
	return code == sqlite3.SQLITE_CORRUPT || code == sqlite3.SQLITE_NOTADB
}

// damaged is the error of a cart that cannot be read.
func damaged(id cart.ID, format string, args ...any) error {
	return fmt.Errorf("%w: %v: %w", cart.ErrDamaged, id, fmt.Errorf(format, args...))
}

// unreadable reports whether err is about what is stored of one cart, and not about the store.
func isUnreadable(err error) bool {
	return errors.Is(err, cart.ErrDamaged) || errors.Is(err, cart.ErrNewer)
}

// newerJournal is the error of a part of the journal that passes its checksum and cannot be decoded.
func newerJournalError(part string, why error) error {
	return fmt.Errorf("%w: %s (%w) may contain acknowledged changes; do not modify it, and run the release that wrote it",
		cart.ErrNewer, part, why)
}

// beginsNowhere is the error of a cart of which nothing can be joined.
func incompleteError(id cart.ID, left []*crdt.Delta) error {
	return fmt.Errorf("%w: %v: %d changes in the journal depend on missing changes", cart.ErrIncomplete, id, len(left))
}

// fail ends the store with the first failure to write and returns it, this time and ever after.
func (s *Store) fail(doing string, err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure == nil {
		s.failure = fmt.Errorf("sqlite: %s failed, and the store accepts no more writes: %w", doing, err)
		close(s.failed)
		s.log.Error("the store failed; the process should exit", "doing", doing, "error", err)
	}
	return s.failure
}

// Err returns why the store refuses every commit, or nil.
func (s *Store) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failure
}

// Failed returns a channel that is closed when the store failed to write, for whatever reason but
// want of room. Nothing is committed from then on, and Err tells why.
func (s *Store) Failed() <-chan struct{} { return s.failed }
