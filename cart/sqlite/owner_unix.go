//go:build !windows

package sqlite

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// What root makes in a directory of another user's is given to that user: an operator who restores as root leaves a store that the
// service can open. SQLite does the same for the files that it adds.

// openFile opens a file of the store for reading and writing, and creates it where it is missing.
func openFile(name string) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	}
	if err == nil {
		dir := filepath.Dir(name)
		inheritOwner(f, filepath.Join(dir, databaseName), dir)
	}
	return f, err
}

// bequeathDirectory gives a new directory to the owner of the one above.
func inheritDirectoryOwner(dir string) error {
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	inheritOwner(f, filepath.Dir(dir))
	return f.Close()
}

// bequeath gives what root has just made to the owner of the first of some others that is not root's.
func inheritOwner(f *os.File, others ...string) {
	if os.Geteuid() != 0 {
		return
	}
	for _, name := range others {
		var other syscall.Stat_t
		if syscall.Stat(name, &other) == nil && other.Uid != 0 {
			_ = f.Chown(int(other.Uid), int(other.Gid)) // not every root may, nor on every file system: it stays root's then
			return
		}
	}
}
