package harness

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// dir is set by Main.
var dir string

// Main runs the tests of a package, removes the programs and the database server that they shared, and exits.
func Main(m *testing.M) {
	pgtest.RaiseParallelism()
	var err error
	dir, err = os.MkdirTemp("", "cartd-test")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	if err := errors.Join(os.RemoveAll(dir), pgtest.Close()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// Dir returns the temporary directory that holds the programs. It exists until the package's last test has ended.
func Dir() string { return dir }

var buildOnce = sync.OnceValue(func() error {
	cmd := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-w", "-o", dir, "./cmd/cartd", "./cmd/cartload")
	if built := os.Getenv("TEST_PROGRAMS"); built != "" { // linking takes seconds, so a run of many packages does it once
		cmd = exec.Command("cp", filepath.Join(built, "cartd"), filepath.Join(built, "cartload"), dir)
	}
	cmd.Dir = testutil.Path()
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd, err, out)
	}
	return nil
})

// Build returns the paths of cartd and cartload, which it builds on the first call. Under the race detector it skips the test:
// the detector cannot see into another process, so the test would only repeat its ordinary run.
func Build(t testing.TB) (cartd, cartload string) {
	t.Helper()
	if testutil.Race {
		t.Skip("the race detector cannot see into other processes")
	}
	if dir == "" {
		t.Fatal("TestMain must call harness.Main")
	}
	if err := buildOnce(); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "cartd"), filepath.Join(dir, "cartload")
}
