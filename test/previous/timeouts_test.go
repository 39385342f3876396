//go:build release

package previous

import (
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil/released"
)

// patientNode is the environment of a node that waits as long as it can for the shop and the ledger.
var patientNode = []string{"CARTD_QUOTE_TIMEOUT=10s", "CARTD_LEDGER_TIMEOUT=10s"}

// An edit replaces a text that occurs once in a file of a release.
type edit struct{ file, from, to string }

// longerTimeouts lists the timeouts in each release that a busy machine can exceed. A released test cannot be fixed, so
// they are raised in a copy. No edit may change an assertion.
var longerTimeouts = map[released.Release][]edit{
	released.Twelfth: {
		{"clients/js/test/selection.test.js", "writeTimeout: 8000", "writeTimeout: 20_000"},
		{"clients/js/test/server.test.js", "writeTimeout: 4000", "writeTimeout: 20_000"},
		{"clients/js/test/server-pay.test.js", "writeTimeout: 5000", "writeTimeout: 20_000"},
		{"clients/js/test/server-scenarios.test.js", "['1h', '5s']", "['1h', '20s']"},
		{"examples/nextjs/lib/carts.ts", "createCartHandler({", "createCartHandler({ timeout: 20_000, writeTimeout: 20_000,"},
		{"test/browser/harness.js", "defaultTimeout = 15_000", "defaultTimeout = 60_000"},
		{"test/example/example_test.go", `"--dev=false",`, `"--dev=false", "--quote-timeout=10s", "--ledger-timeout=10s",`},
	},
}

// patientRelease returns a copy of the release's sources whose tests tolerate a busy machine.
func patientRelease(t *testing.T) string {
	t.Helper()
	root := copyRelease(t)
	applyEdits(t, root, longerTimeouts[released.Latest()])
	return root
}

// applyEdits changes the copy of a release in root.
func applyEdits(t *testing.T, root string, edits []edit) {
	t.Helper()
	for _, edit := range edits {
		path := filepath.Join(root, edit.file)
		text := readFile(t, path)
		if n := strings.Count(text, edit.from); n != 1 {
			t.Fatalf("%s contains %q %d times, want once", edit.file, edit.from, n)
		}
		writeFile(t, path, strings.Replace(text, edit.from, edit.to, 1))
	}
}
