package filetest

import (
	"fmt"
	"syscall"
	"testing"
)

// Disk returns the directory of a new file system of size bytes. It skips the test if it may not mount one.
func Disk(tb testing.TB, size int64) (dir string) {
	tb.Helper()
	dir = tb.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprint("size=", size)); err != nil {
		tb.Skip("cannot mount a tmpfs: ", err)
	}
	tb.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			tb.Error(err)
		}
	})
	return dir
}
