package testutil

import (
	"cmp"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// root is the nearest directory at or above the test's own that has a go.mod file.
var root = sync.OnceValue(func() string {
	dir, err := os.Getwd()
	if err != nil {
		panic(err)
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			panic("testutil: the working directory is outside the repository")
		}
		dir = parent
	}
})

// Path returns the absolute path of a file, given its path from the root of the repository.
func Path(elem ...string) string { return filepath.Join(root(), filepath.Join(elem...)) }

// ReadFile returns the contents of a file, given its path from the root of the repository.
func ReadFile(tb testing.TB, elem ...string) string {
	tb.Helper()
	b, err := os.ReadFile(Path(elem...))
	if err != nil {
		tb.Fatal(err)
	}
	return string(b)
}

// SharedDir returns the directory of the checks and data that are not distributed with cartd. It may not exist.
func SharedDir() string { return cmp.Or(os.Getenv("SHARED_DIR"), Path("..", "shared")) }
