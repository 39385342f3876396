package sqlite

import (
	"errors"
	"os"
	"syscall"
)

// journalFile syncs with fdatasync, which avoids an extra write for the file's timestamps.
type journalFile struct{ *os.File }

func (f journalFile) Sync() error {
	for {
		if err := syscall.Fdatasync(int(f.Fd())); !errors.Is(err, syscall.EINTR) {
			return os.NewSyscallError("fdatasync", err)
		}
	}
}
