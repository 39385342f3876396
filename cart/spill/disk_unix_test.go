//go:build unix

package spill

import (
	"errors"
	"io/fs"
	"path/filepath"
	"testing"
)

// TestDiskReportsErrors covers the real operations whose failures the fault sweep only simulates.
func TestDiskReportsErrors(t *testing.T) {
	var d osDisk
	missing := filepath.Join(t.TempDir(), "missing")
	for op, err := range map[string]error{"rename": d.rename(missing, Part(missing)), "syncDir": d.syncDir(missing)} {
		if !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: got %v, want %v", op, err, fs.ErrNotExist)
		}
	}
}
