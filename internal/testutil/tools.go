package testutil

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Stopper is the part of [testing.TB] that ends a test.
type Stopper interface {
	Helper()
	Fatal(args ...any)
	Skip(args ...any)
}

// Missing ends a test that lacks a tool. The default tier needs only Go, so it skips the test; the other tiers fail it.
func Missing(tb Stopper, reason any) {
	tb.Helper()
	if Long() {
		tb.Fatal(fmt.Sprint(reason, "; make test-deps installs the test tools"))
		return
	}
	tb.Skip(reason)
}

// Tool returns the path of a program, or calls [Missing].
func Tool(tb testing.TB, name string) string {
	tb.Helper()
	// Debian installs servers in /usr/sbin, which is not on an ordinary user's PATH.
	for _, candidate := range []string{name, filepath.Join("/usr/sbin", name)} {
		if path, err := exec.LookPath(candidate); err == nil {
			return path
		}
	}
	Missing(tb, name+" is not installed")
	return ""
}

// PinnedTool returns the path of a program that .ci/deps installs at a fixed version in the directory TOOLS, which the
// Makefile sets. It calls [Missing] if the program is not there.
func PinnedTool(tb testing.TB, name string) string {
	tb.Helper()
	dir := os.Getenv("TOOLS")
	if dir == "" {
		Missing(tb, name+" cannot be found without TOOLS=$(make -s tools-dir)")
	}
	path, err := exec.LookPath(filepath.Join(dir, "bin", name))
	if err != nil {
		Missing(tb, name+" is not installed in "+dir)
	}
	return path
}
