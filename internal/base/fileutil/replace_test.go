package fileutil

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestReplaceKeepsTheOldFileAfterAnError(t *testing.T) {
	path := filepath.Join(t.TempDir(), "new", "file")
	if err := Replace(path, []byte("old"), nil); err != nil {
		t.Fatal(err)
	}
	failure := errors.New("cannot change the owner")
	if err := Replace(path, []byte("new"), func(*os.File) error { return failure }); !errors.Is(err, failure) {
		t.Errorf("got %v, want %v", err, failure)
	}
	if content, err := os.ReadFile(path); err != nil || string(content) != "old" {
		t.Errorf("got %q, %v; want the old content", content, err)
	}
	if entries, err := os.ReadDir(filepath.Dir(path)); err != nil || len(entries) != 1 {
		t.Errorf("got %v, %v; want no temporary file", entries, err)
	}
}
