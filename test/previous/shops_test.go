//go:build release

package previous

import (
	"os"
	"path/filepath"
	"testing"

	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// correctedResults lists the wrong results that a release's browser tests expect, with the right ones. The changelog must
// name each correction.
var correctedResults = map[released.Release][]edit{}

// TestStaticShop runs the release's static shop and its tests, with the payment endpoint and with the shop's own payments.
// The pages load the custom elements from this build's node.
func TestStaticShop(t *testing.T) {
	root := patientRelease(t)
	applyEdits(t, root, correctedResults[released.Latest()])
	dir := filepath.Join(root, "test", "browser")
	installPackages(t, dir)
	runShopTest(t, dir, "-tags=e2e", "-run=^TestStaticShop(WithOwnPayments)?$")
}

// TestNextShop runs the release's Next.js shop and its tests, with the release's client, against three nodes of this build.
func TestNextShop(t *testing.T) {
	// The excluded scenario measures the shop's response times while no node is running. Node also runs a test if its
	// parent matches, so the pattern excludes the root too, and its empty path.
	const scenarios = "^(?!$|<root>|with cartd stopped)"

	root := patientRelease(t)
	for _, dir := range []string{"clients/js", "examples/nextjs", "test/example"} {
		installPackages(t, filepath.Join(root, dir))
	}
	runShopTest(t, filepath.Join(root, "test", "example"), "-tags=release", "-run=^TestShop$", "-example.only="+scenarios)
}

// runShopTest runs the release's Go test in dir, which starts the shop, this build's nodes and the scenarios.
func runShopTest(t *testing.T, dir string, flags ...string) {
	t.Helper()
	cartd, _ := harness.Build(t)
	env := append([]string{"TEST_PROGRAMS=" + filepath.Dir(cartd)}, patientNode...)
	env = append(env, "TMPDIR="+os.Getenv("TMPDIR")) // PostgreSQL's user cannot enter the harness's private directory
	// Without -trimpath, the build cache would miss for each copy of the sources.
	args := append([]string{"test", ".", "-trimpath", "-vet=off", "-count=1", "-timeout=25m", "-v"}, flags...)
	wantNodeTestsRan(t, runWith(t, env, dir, "go", args...))
}
