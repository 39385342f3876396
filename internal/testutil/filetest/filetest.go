// Package filetest creates the files that a node reads, such as keys, certificates and catalogs, in a test's temporary
// directories.
package filetest

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// New writes content to a new temporary file and returns its path.
func New(t testing.TB, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Replace atomically replaces the file at path.
func Replace(t testing.TB, path, content string) {
	t.Helper()
	fresh := path + ".fresh"
	if err := errors.Join(os.WriteFile(fresh, []byte(content), 0o600), os.Rename(fresh, path)); err != nil {
		t.Fatal(err)
	}
}

// ReplaceAged is like [Replace], but also backdates the file's modification time by age.
func ReplaceAged(t *testing.T, path, content string, age time.Duration) {
	t.Helper()
	Replace(t, path, content)
	at := time.Now().Add(-age)
	if err := os.Chtimes(path, at, at); err != nil {
		t.Fatal(err)
	}
}

// Content returns the contents of the file at path.
func Content(t testing.TB, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
