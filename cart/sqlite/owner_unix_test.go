//go:build !windows

package sqlite

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// TestRootLeavesFilesToTheOwner checks that neither a store nor a backup leaves root-owned files in another user's
// directory, even if the process is killed before Close.
func TestRootLeavesFilesToTheOwner(t *testing.T) {
	const service = 12345
	home := t.TempDir()
	if err := os.Chown(home, service, service); err != nil {
		t.Skip("needs root:", err)
	}
	check := func(err error) {
		t.Helper()
		if err == nil {
			err = filepath.Walk(home, func(path string, info fs.FileInfo, err error) error {
				if err == nil && info.Sys().(*syscall.Stat_t).Uid != service {
					t.Errorf("%s is not owned by the directory's owner", path)
				}
				return err
			})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := filepath.Join(home, "lib", "cartd")
	s, err := Open(t.Context(), dir, Options{})
	check(err)
	check(s.Close())
	_, err = Backup(t.Context(), dir, filepath.Join(t.TempDir(), "backup"), Extras{})
	check(err)
}
