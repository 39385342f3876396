//go:build release

package previous

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestGoClient runs the tests of the release's Go client and shop helpers. They start their server in process, so the
// released packages are compiled into this module in place of the current ones.
func TestGoClient(t *testing.T) {
	root := released.Latest().Sources(t)
	packages := []string{"api/client", "api/shop"}

	files := make(map[string]string)
	for _, pkg := range packages {
		for _, file := range glob(t, testutil.Path(pkg), "*.go") {
			files[file] = ""
		}
		for _, file := range glob(t, filepath.Join(root, pkg), "*.go") {
			files[testutil.Path(pkg, filepath.Base(file))] = file
		}
	}
	for _, pkg := range packages {
		t.Run(pkg, func(t *testing.T) {
			tests := filepath.Join(t.TempDir(), "tests")
			run(t, testutil.Path(pkg), "go", "test", "-c", "-tags=e2e", "-vet=off", overlayFlag(t, files), "-o", tests)
			run(t, filepath.Join(root, pkg), tests, "-test.timeout=10m") // there it reads the release's testdata
		})
	}
}

// upgradeSteps lists the changes that "Action needed" in the changelog requires of the nodes that a release's client tests start.
var upgradeSteps = map[released.Release][]edit{}

// TestJavaScriptClient runs the tests of the release's JavaScript client against this build's node.
func TestJavaScriptClient(t *testing.T) {
	cartd, _ := harness.Build(t)
	root := patientRelease(t)
	applyEdits(t, root, upgradeSteps[released.Latest()])
	client := buildClient(t, root)

	// The tests import the package from an application. Installing it in its own directory gives it the dependencies of
	// its lock file, whereas the release's script would take the newest ones.
	installed := filepath.Join(client, "node_modules", "cartd-client")
	harness.NoError(t, os.Symlink(client, installed))

	// An installation from Git has the whole repository as its package.
	gitApp := t.TempDir()
	gitModules := filepath.Join(gitApp, "node_modules")
	harness.NoError(t, os.Mkdir(gitModules, 0o700))
	harness.NoError(t, os.Symlink(filepath.Join(client, "..", ".."), filepath.Join(gitModules, "cartd-client")))

	// This file tests how the release was packed, which no later node can change.
	files := slices.DeleteFunc(glob(t, client, "test/*.test.js"), func(file string) bool {
		return filepath.Base(file) == "package.test.js"
	})
	env := append([]string{"CARTD=" + cartd, "APP=" + client, "GIT_APP=" + gitApp, "CHROMIUM=" + findChromium(t)}, patientNode...)
	args := append([]string{"--test", "--test-reporter=spec", "--test-concurrency=2", "--test-timeout=300000"}, files...)
	wantNodeTestsRan(t, runWith(t, env, client, "node", args...))
}

func findChromium(t *testing.T) string {
	t.Helper()
	if path, err := exec.LookPath("chromium-headless-shell"); err == nil {
		return path
	}
	return testutil.Tool(t, "chromium")
}

var passedTests = regexp.MustCompile(`ℹ pass \d+`)

// wantNodeTestsRan checks the summaries of Node's test runner, because a run that selects no test also succeeds.
func wantNodeTestsRan(t *testing.T, output string) {
	t.Helper()
	t.Log(output)
	summaries := passedTests.FindAllString(output, -1)
	if len(summaries) == 0 || slices.Contains(summaries, "ℹ pass 0") {
		t.Error("the release's tests did not run; check whether it renamed them")
	}
}
