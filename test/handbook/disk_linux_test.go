package handbook

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"cartd/test/internal/harness"
)

// smallDisk is the folder of a file system that can be filled.
type smallDisk string

// mountDisk needs root, and skips the test without.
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

// fill takes what room there is.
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
