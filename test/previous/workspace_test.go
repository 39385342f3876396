//go:build release

package previous

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// copyRelease returns a copy of the release's sources that the test may change. It omits the commands, so that the
// release's tests cannot build their own node in place of this build's.
func copyRelease(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	harness.NoError(t, os.CopyFS(root, os.DirFS(released.Latest().Sources(t))))
	harness.NoError(t, os.RemoveAll(filepath.Join(root, "cmd")))
	return root
}

// run runs a program in dir, and returns its standard output. The program must succeed.
func run(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	return runWith(t, nil, dir, program, args...)
}

// runWith is like run, but adds env to the environment.
func runWith(t *testing.T, env []string, dir, program string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	cmd.Env = append(harness.Environment(), env...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}

// installPackages installs the npm packages of the lock file in dir.
func installPackages(t *testing.T, dir string) {
	t.Helper()
	run(t, dir, testutil.Tool(t, "npm"), "ci", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund")
}

// tsc is the path of the TypeScript compiler in a package that depends on it.
const tsc = "node_modules/typescript/bin/tsc"

// buildClient compiles the JavaScript client of the sources in root, and returns its directory.
func buildClient(t *testing.T, root string) string {
	t.Helper()
	dir := filepath.Join(root, "clients", "js")
	installPackages(t, dir)
	run(t, dir, "node", tsc)
	return dir
}

// overlayFlag returns a flag that makes the go command read each key of files from its value. An empty value hides the file.
func overlayFlag(t *testing.T, files map[string]string) string {
	t.Helper()
	overlay, err := json.Marshal(map[string]any{"Replace": files})
	harness.NoError(t, err)
	return "-overlay=" + filetest.New(t, string(overlay))
}

// glob returns the files in dir that match pattern. There must be at least one.
func glob(t *testing.T, dir, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, pattern))
	harness.NoError(t, err)
	if len(files) == 0 {
		t.Fatalf("no file in %s matches %s", dir, pattern)
	}
	return files
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	harness.NoError(t, err)
	return string(text)
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	harness.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}
