//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package sqlite

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

const errDiskFull = syscall.ENOSPC

// lockFile opens or creates a file, locks it exclusively, and writes the process id to it. The kernel releases the lock
// when the file is closed or the process exits for any reason.
func lockFile(name string) (*os.File, error) {
	f, err := openFile(name)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		if errors.Is(err, syscall.EWOULDBLOCK) {
			pid, _ := io.ReadAll(io.LimitReader(f, 32))
			err = fmt.Errorf("%w by process %s", ErrInUse, strings.TrimSpace(string(pid)))
		}
		return nil, errors.Join(err, f.Close())
	}
	return f, writePID(f)
}

// createLocked creates and locks a file that must not exist. Unlike lockFile, it is safe in a directory that others can write to.
func createLocked(name string) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	inheritOwner(f, filepath.Dir(name))
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// checkUnlocked returns nil if the file exists and is not locked.
func checkUnlocked(name string) error {
	f, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	return errors.Join(syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), f.Close())
}

// unlockFile releases the lock of lockFile, and closes the file. Closing alone is not enough, because a child process shares the
// lock between its fork and its exec.
func unlockFile(f *os.File) error {
	return errors.Join(syscall.Flock(int(f.Fd()), syscall.LOCK_UN), f.Close())
}
