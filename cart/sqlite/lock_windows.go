package sqlite

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
)

const (
	errorSharingViolation = syscall.Errno(32)
	errDiskFull           = syscall.Errno(112)
)

// lockFile opens or creates a file with exclusive write access, and writes the process id to it. The system closes the
// file when the process exits for any reason.
func lockFile(name string) (*os.File, error) {
	path, err := syscall.UTF16PtrFromString(name)
	if err != nil {
		return nil, err
	}
	h, err := syscall.CreateFile(path, syscall.GENERIC_READ|syscall.GENERIC_WRITE, syscall.FILE_SHARE_READ,
		nil, syscall.OPEN_ALWAYS, syscall.FILE_ATTRIBUTE_NORMAL, 0)
	if errors.Is(err, errorSharingViolation) {
		pid, _ := os.ReadFile(name)
		return nil, fmt.Errorf("%w by process %s", ErrInUse, strings.TrimSpace(string(pid)))
	}
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: name, Err: err}
	}
	f := os.NewFile(uintptr(h), name)
	return f, writePID(f)
}

// createLocked creates and locks a file.
func createLocked(name string) (*os.File, error) { return lockFile(name) }

// checkUnlocked returns nil if the file exists and is not locked.
func checkUnlocked(name string) error {
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return f.Close()
}

// unlockFile releases the lock of lockFile, and closes the file.
func unlockFile(f *os.File) error { return f.Close() }
