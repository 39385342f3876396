package released

import (
	"debug/buildinfo"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

// TestReleasesBuild also fills the cache from which the other checks take the releases.
func TestReleasesBuild(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	for _, release := range All {
		t.Run(release.Name(), func(t *testing.T) {
			program := release.Program(t)
			if help := output(t, ".", program, "--help"); !strings.Contains(help, "cartd [command]") {
				t.Errorf("cartd --help printed %q", help)
			}

			info, err := buildinfo.ReadFile(program)
			if err != nil {
				t.Fatal(err)
			}
			if info.GoVersion != release.Toolchain {
				t.Errorf("%s was built with %s, want %s; delete it", program, info.GoVersion, release.Toolchain)
			}
		})
	}
}
