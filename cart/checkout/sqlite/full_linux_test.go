package sqlite

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"cartd/cart/checkout/ledgertest"
)

// A node on a full disk still has to start, and serve its carts.
func TestOpenOnFullDisk(t *testing.T) {
	dir := t.TempDir()
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit); err != nil {
		t.Fatal(err)
	}
	allow := func(size uint64) {
		if err := syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: size, Max: limit.Max}); err != nil {
			t.Fatal(err)
		}
	}
	defer allow(limit.Cur)
	allow(64 << 10)
	s, l := open(t, dir)
	_, err := l.Insert(t.Context(), ledgertest.Fresh("").Opening)
	allow(limit.Cur)
	s.Equal("insert fails with a disk error", isDiskError(err), true)
	s.Buy(ledgertest.Fresh(""))
}

// A disk without free inodes cannot create the write-ahead log, like a full XFS.
func TestOpenOnADiskThatCannotCreateFiles(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=8m,nr_inodes=8"); err != nil {
		t.Skip("cannot mount a tmpfs: ", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })

	s, l := open(t, dir)
	sold := s.Buy(ledgertest.Fresh(""))
	s.Check(l.Close())

	filler := filepath.Join(dir, "filler")
	s.Check(os.Mkdir(filler, 0o700))
	for i := range 8 {
		_ = os.WriteFile(filepath.Join(filler, strconv.Itoa(i)), nil, 0o600) // the last ones fail
	}

	s, l = open(t, dir)
	if _, err := l.Get(t.Context(), sold.Row.ID); err == nil {
		t.Fatal("the ledger works on the full disk")
	}

	s.Check(os.RemoveAll(filler))
	_, err := l.Get(t.Context(), sold.Row.ID)
	s.Check(err)
	s.Buy(ledgertest.Fresh(""))
}
