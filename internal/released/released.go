// Package released gives tests the last release of cartd, from the history of the repository. Its own tests hold today's
// packages to what that release exported: make compat.
package released

import (
	"bytes"
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Commit is the one that was released.
const Commit = "835a449"

// Sources returns a folder with the released sources, or skips the test where the history lacks them.
func Sources(tb testing.TB) string {
	tb.Helper()
	return cached(tb, "src", func(dir string) {
		if out, err := exec.Command("git", "cat-file", "-e", Commit+"^{commit}").CombinedOutput(); err != nil {
			tb.Skipf("there is no history with the released commit %s (git fetch --unshallow): %v %s", Commit, err, out)
		}
		root := output(tb, ".", "git", "rev-parse", "--show-toplevel")
		output(tb, root, "git", "archive", "--prefix", "src/", "--output", filepath.Join(dir, "src.tar"), Commit)
		output(tb, dir, "tar", "-xf", "src.tar")
	})
}

// Program returns the path of the released cartd, or skips the test where it cannot be built for want of history.
func Program(tb testing.TB) string {
	tb.Helper()
	return cached(tb, "cartd", func(dir string) {
		output(tb, Sources(tb), "go", "build", "-buildvcs=false", "-o", dir, "./cmd/cartd")
	})
}

// cached returns the path of a name in the cache, which make released uses, too. Where it is missing, create makes it in a
// folder aside, so that nobody finds half of it.
func cached(tb testing.TB, name string, create func(dir string)) string {
	tb.Helper()
	cache := os.Getenv("RELEASED_BIN")
	if cache == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			tb.Fatal(err)
		}
		cache = filepath.Join(user, "cartd-released")
	}
	path := filepath.Join(cache, Commit, name)
	if _, err := os.Stat(path); err == nil {
		return path
	}
	aside := path + "." + rand.Text()
	if err := os.MkdirAll(aside, 0o755); err != nil {
		tb.Fatal(err)
	}
	defer os.RemoveAll(aside) //nolint:errcheck // what is left in a cache does no harm
	create(aside)
	if err := os.Rename(filepath.Join(aside, name), path); err != nil && !os.IsExist(err) { // another test may have been faster
		tb.Fatal(err)
	}
	return path
}

// output runs a command in a folder and returns what it printed.
func output(tb testing.TB, dir, name string, args ...string) string {
	tb.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(tb.Context(), name, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		tb.Fatalf("%v: %v\n%s", cmd, err, &stderr)
	}
	return string(bytes.TrimSpace(out))
}
