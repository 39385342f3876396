//go:build e2e

// Package browser tests the web UI in a real browser, against real cartd processes. The tests are in *.test.js, and use
// Node's test runner and Playwright. The Go tests start the servers for them. To run one file against a server that is
// already running:
//
//	CARTD_URL=http://127.0.0.1:8080 CHROMIUM=/usr/bin/chromium node --test test/browser/demo.test.js
package browser

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// findChromium returns the path of Chromium. It prefers the headless shell, which takes half the time.
func findChromium(t *testing.T) string {
	t.Helper()
	testutil.Tool(t, "node")
	if _, err := os.Stat(filepath.Join("node_modules", "playwright-core")); err != nil {
		testutil.Missing(t, "the npm packages of test/browser are not installed")
	}
	if path, err := exec.LookPath("chromium-headless-shell"); err == nil {
		return path
	}
	return testutil.Tool(t, "chromium")
}
