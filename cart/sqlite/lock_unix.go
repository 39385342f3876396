//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package sqlite

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
)

const errDiskFull = syscall.ENOSPC

// diskUnavailableErrors are the errors of a disk that temporarily accepts no writes: it is full, over quota or
// read-only.
var diskUnavailableErrors = []error{errDiskFull, syscall.EDQUOT, syscall.EROFS}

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
