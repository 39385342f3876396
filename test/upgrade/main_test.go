//go:build release

// Package upgrade checks that this build opens the data of every release after a stop. Only the latest release, and a
// simulated future one, also run beside this build and after it.
package upgrade

import (
	"testing"

	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func currentProgram(t testing.TB) string {
	t.Helper()
	cartd, _ := harness.Build(t)
	return cartd
}

// forReleasesSince runs a parallel subtest for first and for each later release.
func forReleasesSince(t *testing.T, first released.Release, test func(*testing.T, released.Release)) {
	t.Parallel()
	for _, release := range released.Since(first) {
		t.Run(release.Name(), func(t *testing.T) {
			t.Parallel()
			test(t, release)
		})
	}
}

// forLatestRelease is like forReleasesSince, for a test in which a release runs beside this build.
func forLatestRelease(t *testing.T, test func(*testing.T, released.Release)) {
	forReleasesSince(t, released.Latest(), test)
}

// A change replaces one program by another.
type change struct{ name, from, to string }

// changesOf returns the upgrade from a release to this build. For the latest release, the rollback follows.
func changesOf(t testing.TB, release released.Release) []change {
	t.Helper()
	previous, current := release.Program(t), currentProgram(t)
	changes := []change{{"upgrade", previous, current}}
	if release == released.Latest() {
		changes = append(changes, change{"rollback", current, previous})
	}
	return changes
}
