package release_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// module is the module path under which testdata/publish releases cartd.
const module = "example.test/shop/cartd.git"

func TestModule(t *testing.T) {
	dir := t.TempDir()
	source, cartd := filepath.Join(dir, "source"), filepath.Join(dir, "bin", "cartd")
	for variable := range strings.SplitSeq(run(t, ".", "testdata/publish", dir), "\n") {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	// Go also asks example.test whether a shorter path is a module. A local proxy that returns 404 keeps those requests
	// off the network.
	notFound := httptest.NewServer(http.NotFoundHandler())
	defer notFound.Close()
	t.Setenv("HTTPS_PROXY", notFound.URL)
	commit := run(t, source, "git", "rev-parse", "main")

	install := func(t *testing.T) { run(t, t.TempDir(), "go", "install", module+"/cmd/cartd@latest") }

	t.Run("install", func(t *testing.T) {
		install(t)
		if v := run(t, dir, cartd, "--version"); !strings.HasPrefix(v, "cartd v0.1.0 ") || !strings.Contains(v, commit+", 2026-07-01T12:00:00Z") {
			t.Errorf("cartd --version printed %q, want v0.1.0 with commit %s and its date", v, commit)
		}
		// Go omits some files in directories named vendor from a module, so check that the web assets are complete.
		run(t, dir, "diff", "--recursive", "--brief", "--exclude=*.go", "source/web", "modules/"+module+"@v0.1.0/web")
	})

	t.Run("client", func(t *testing.T) {
		install(t)
		shop := t.TempDir()
		run(t, ".", "cp", "testdata/client.go", shop)
		run(t, shop, "go", "mod", "init", "shop")
		run(t, shop, "go", "get", module+"/api/client@latest")
		if got := run(t, shop, "go", "run", ".", serve(t, cartd)); got != "201 EUR" {
			t.Errorf("client printed %q, want %q", got, "201 EUR")
		}
	})

	t.Run("replace", func(t *testing.T) {
		shop := t.TempDir()
		write(t, filepath.Join(shop, "go.mod"), fmt.Sprintf("module shop\ngo 1.27.0\nrequire cartd v0.0.0\nreplace cartd => %q\n", source))
		write(t, filepath.Join(shop, "shop.go"), `package shop
			import ("cartd/api/client"; "cartd/cart/sqlite"; "cartd/crdt")
			var _, _, _ = client.NewClient, sqlite.Open, new(crdt.Delta)`)
		run(t, shop, "go", "build", "-mod=mod")
	})

	t.Run("invalid arguments", func(t *testing.T) {
		wantError := func(module, version, want string) {
			out, err := exec.Command("make", "-C", source, "module", "MODULE="+module, "VERSION="+version).CombinedOutput()
			if err == nil || !strings.Contains(string(out), want) {
				t.Errorf("make module MODULE=%q VERSION=%q: got %v, want an error containing %q\n%s", module, version, err, want, out)
			}
		}
		wantError("", "v0.2.0", "invalid MODULE")
		wantError("https://"+module, "v0.2.0", "invalid MODULE")
		wantError(module, "0.2.0", "invalid VERSION")
		wantError(module, "v0.02.0", "invalid VERSION")
		wantError(module, "v2.0.0", "ends in /v2")
		wantError(module+"/v2", "v1.0.0", "without /v2")
		wantError(module, "v0.1.0", "exists")
		write(t, filepath.Join(source, "README.md"), "changed")
		wantError(module, "v0.2.0", "commit them")
		run(t, source, "git", "restore", "README.md")
	})

	t.Run("repository", func(t *testing.T) {
		for command, want := range map[string]string{
			"go list -m":                  "cartd",
			"git status --porcelain":      "",
			"git worktree list | wc -l":   "1",
			"git tag":                     "source-v0.1.0\nv0.1.0",
			"git rev-parse source-v0.1.0": commit,
			"git rev-parse v0.1.0^":       commit,
		} {
			if got := run(t, source, "sh", "-c", command); got != want {
				t.Errorf("%s: got %q, want %q", command, got, want)
			}
		}
		run(t, source, "git", "checkout", "--quiet", "v0.1.0")
		run(t, source, "go", "list", "-deps", "-test", "./...") // also resolves the imports of tests
	})
}

// serve starts a node that runs until the test ends, and returns its URL.
func serve(t *testing.T, cartd string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), cartd, "serve", "--listen=127.0.0.1:0", "--admin-listen=127.0.0.1:0", "--data-dir", t.TempDir())
	log, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	for lines := bufio.NewScanner(log); lines.Scan(); {
		var entry struct{ Msg, Listen string }
		if json.Unmarshal(lines.Bytes(), &entry) == nil && entry.Msg == "serving" {
			return "http://" + entry.Listen
		}
		t.Log(lines.Text())
	}
	t.Fatal("cartd exited before it started serving")
	return ""
}

// run runs a command in dir and returns its trimmed standard output. It fails the test if the command fails.
func run(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", cmd, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
