//go:build e2e

package browser

import (
	"path/filepath"
	"testing"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

// TestWebKit tests examples/static in the engine of Safari.
func TestWebKit(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	testutil.Tool(t, "Xvfb")
	testutil.Tool(t, "xdotool")
	browsers, err := filepath.Glob("/usr/lib/*/webkit2gtk-4.*/MiniBrowser")
	harness.NoError(t, err)
	if len(browsers) == 0 {
		testutil.Missing(t, "WebKitGTK's MiniBrowser is not installed")
	}
	t.Setenv("MINIBROWSER", browsers[0])
	runStaticShop(t, nil, nil, "webkit")
}
