// Package filetest gives tests the files that operators give a node, in the test's temporary folders.
package filetest

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// New writes a file and returns its path.
func New(t testing.TB, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Replace replaces a file at once.
func Replace(t testing.TB, path, content string) {
	t.Helper()
	fresh := path + ".fresh"
	if err := errors.Join(os.WriteFile(fresh, []byte(content), 0o600), os.Rename(fresh, path)); err != nil {
		t.Fatal(err)
	}
}

// ReplaceAged replaces a file by one that was written a while ago.
func ReplaceAged(t *testing.T, path, content string, age time.Duration) {
	t.Helper()
	Replace(t, path, content)
	at := time.Now().Add(-age)
	if err := os.Chtimes(path, at, at); err != nil {
		t.Fatal(err)
	}
}

// Content returns what a file has.
func Content(t testing.TB, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
