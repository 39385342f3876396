package sqlite

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// retiredMark replaces the process id in the lock file of a retired store. Every release overwrites that file when it
// opens the store, so the mark cannot outlive a return to SQLite, even with a release that does not know it.
const retiredMark = "retired: a node has used this directory with PostgreSQL\n"

// Retire marks the store in dir as replaced by another one, until it is next opened. The error wraps [ErrInUse] if it is
// open.
func Retire(dir string) error {
	f, err := lockFile(filepath.Join(dir, lockName))
	if err == nil {
		_, err = f.WriteAt([]byte(retiredMark), 0)
		err = errors.Join(err, f.Sync())
	}
	if f != nil {
		err = errors.Join(err, unlockFile(f))
	}
	if err != nil {
		return fmt.Errorf("sqlite: retire %s: %w", dir, err)
	}
	return nil
}

// Retired reports whether dir has a store that [Retire] marked.
func Retired(dir string) bool {
	f, err := os.Open(filepath.Join(dir, lockName))
	if err != nil {
		return false
	}
	defer f.Close() //nolint:errcheck // read-only file
	mark, err := io.ReadAll(io.LimitReader(f, int64(len(retiredMark))))
	return err == nil && string(mark) == retiredMark && Exists(dir)
}
