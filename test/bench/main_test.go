//go:build release && linux

// Package bench measures cartd as running processes. The bench-* targets of the Makefile run its benchmarks.
package bench

import (
	"os"
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) {
	// The nodes inherit the environment, and must run as the packages ship them. GOGC, for one, turns off a node's own
	// tuning of the garbage collector.
	for _, name := range []string{"GOGC", "GOMEMLIMIT", "GODEBUG"} {
		_ = os.Unsetenv(name) // fails only for an invalid name
	}
	harness.Main(m)
}
