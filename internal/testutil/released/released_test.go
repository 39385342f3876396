package released

import (
	"strings"
	"testing"

	"cartd/internal/testutil"
)

// TestReleasesBuild also fills the cache from which the other checks take the releases.
func TestReleasesBuild(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	for _, release := range All {
		if help := output(t, ".", release.Program(t), "--help"); !strings.Contains(help, "cartd [command]") {
			t.Errorf("%s: cartd --help printed %q", release.Commit, help)
		}
	}
}
