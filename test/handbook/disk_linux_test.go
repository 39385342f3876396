package handbook

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"cartd/test/internal/harness"
)

// smallDisk is the mount point of a file system that is small enough to fill.
type smallDisk string

// mountDisk mounts a tmpfs of the given size below the directory in. That needs root; the test is skipped if it fails.
func mountDisk(t *testing.T, in, size string) smallDisk {
	t.Helper()
	dir := filepath.Join(in, "disk")
	harness.NoError(t, os.Mkdir(dir, 0o755))
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Skipf("cannot mount a tmpfs: %v", err)
	}
	t.Cleanup(func() { harness.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	return smallDisk(dir)
}

// fill uses up all free space.
func (d smallDisk) fill(t *testing.T) {
	t.Helper()
	f, err := os.OpenFile(d.path("ballast"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	harness.NoError(t, err)
	defer f.Close()
	for piece := make([]byte, 1<<20); err == nil; {
		_, err = f.Write(piece)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
}

func (d smallDisk) freeSpace(t *testing.T) {
	t.Helper()
	harness.NoError(t, os.Remove(d.path("ballast")))
}

func (d smallDisk) path(name string) string { return filepath.Join(string(d), name) }
