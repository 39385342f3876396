package sqlite

import (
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
