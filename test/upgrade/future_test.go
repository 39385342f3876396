//go:build release

package upgrade

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"cartd/test/internal/harness"
	"cartd/test/internal/variant"
)

var buildingFuture sync.Mutex

// futureProgram returns the path of a simulated future release, which it builds on the first call.
func futureProgram(t testing.TB) string {
	t.Helper()
	buildingFuture.Lock()
	defer buildingFuture.Unlock()
	program := filepath.Join(harness.Dir(), "cartd-future")
	if _, err := os.Stat(program); err == nil {
		return program
	}
	variant.Future(t).Build("cmd/cartd", program)
	return program
}
