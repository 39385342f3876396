//go:build e2e

package browser

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"testing"

	"cartd/internal/testutil"
)

// TestManual builds the manual's site, and reads it from files and from a path below a server's root.
func TestManual(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	chromium := findChromium(t)
	dir := t.TempDir()
	build := exec.CommandContext(t.Context(), testutil.Tool(t, "npm"), "run", "--silent", "build", "--", "--output", dir)
	build.Dir = testutil.Path("site")
	out, err := build.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", build, err, out)
	}
	server := httptest.NewServer(http.StripPrefix("/shop/cartd", http.FileServer(http.Dir(dir))))
	defer server.Close()
	runTests(t, "manual", "CHROMIUM="+chromium, "MANUAL_DIR="+dir, "MANUAL_URL="+server.URL+"/shop/cartd/")
}
