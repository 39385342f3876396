//go:build !windows

package sqlite

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// openFile opens a store file for reading and writing, and creates it if it is missing. See inheritOwner for the owner
// of a new file.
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

// inheritDirectoryOwner applies inheritOwner to a new directory and its parent.
func inheritDirectoryOwner(dir string) error {
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	inheritOwner(f, filepath.Dir(dir))
	return f.Close()
}

// inheritOwner changes the owner of the new file f to the first owner of others that is not root. It does nothing
// unless the process runs as root. An operator who restores as root thus leaves a store that the service can open.
// SQLite does the same for the files that it adds.
func inheritOwner(f *os.File, others ...string) {
	if os.Geteuid() != 0 {
		return
	}
	for _, name := range others {
		var other syscall.Stat_t
		if syscall.Stat(name, &other) == nil && other.Uid != 0 {
			_ = f.Chown(int(other.Uid), int(other.Gid)) // best effort: this root user or file system may not allow chown
			return
		}
	}
}
