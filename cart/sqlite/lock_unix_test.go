//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package sqlite

import (
	"path/filepath"
	"syscall"
	"testing"
)

// The duplicate stands for that of a child process that has been forked, and has not executed its program yet.
func TestUnlockDespiteAnInheritedDescriptor(t *testing.T) {
	name := filepath.Join(t.TempDir(), lockName)
	for range 2 {
		f, err := lockFile(name)
		if err != nil {
			t.Fatal(err)
		}
		inherited, err := syscall.Dup(int(f.Fd()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = syscall.Close(inherited) })

		if err := unlockFile(f); err != nil {
			t.Fatal(err)
		}
	}
}
