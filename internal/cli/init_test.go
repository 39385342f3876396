package cli

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

// filesIn returns the contents of all files under dir, by their relative names.
func filesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := make(map[string]string)
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		if info, err := entry.Info(); err == nil && runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
			t.Errorf("%s has mode %v, want only its owner to have access", name, info.Mode())
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		files[name] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func mustInit(t *testing.T, dir string, args ...string) (files map[string]string, report string) {
	t.Helper()
	code, report, stderr := cartd(t, append([]string{"init", dir}, args...)...)
	if code != 0 {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	files = filesIn(t, dir)
	for name, text := range files {
		for _, secret := range regexp.MustCompile(`[\w+/-]{43}=|cartd_[\w-]{32,}|hunter2`).FindAllString(text, -1) {
			if strings.Contains(report, secret) {
				t.Errorf("the output has a secret of %s", name)
			}
		}
	}
	return files, report
}

// variablesOf returns the variables that a shell gets from a settings file.
func variablesOf(t *testing.T, settings string) []string {
	t.Helper()
	shell := exec.Command(testutil.Tool(t, "sh"), "-ec", "set -a\n"+settings+"\nenv | grep ^CARTD_")
	shell.Env = []string{"PATH=" + os.Getenv("PATH")}
	out, err := shell.Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}

func TestInitOneNode(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "Ada's shop")
	files, report := mustInit(t, dir, "--in-place")
	if !strings.Contains(report, "cartd serve") {
		t.Errorf("the output does not name the next step: %s", report)
	}
	if err := os.WriteFile(filepath.Join(dir, "etc/products.csv"), []byte("sku,title,price,currency\nMUG,Mug,9.50,EUR\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	environ := variablesOf(t, files["etc/cartd.env"])
	if code := Run(t.Context(), []string{"check"}, environ, &out, &out); code != 0 {
		t.Errorf("cartd check: exit code %d: %s", code, &out)
	}
	if c := mustConfig(t, "", environ...); c.Customers.Key == nil || len(c.APIKeys.Names()) != 2 || len(c.Checkout.WebhookSecrets) != 1 {
		t.Errorf("the settings lack a secret: %q", environ)
	}
	if !mustConfig(t, "", environ...).Public.NoShopPage {
		t.Errorf("the settings leave the fictional shop on: %q", environ)
	}
}

func TestInitIgnoresTheRegionVariable(t *testing.T) {
	var out bytes.Buffer
	if code := Run(t.Context(), []string{"init", t.TempDir()}, []string{"CARTD_REGION=eu"}, &out, &out); code != 0 {
		t.Errorf("exit code %d: %s", code, &out)
	}
}

func TestInitRegion(t *testing.T) {
	const url = `postgres://cartd:hunter2$'x@db.internal/cartd?sslmode=require&connect_timeout=3`
	first, second := t.TempDir(), t.TempDir()
	before, _ := mustInit(t, first)
	files, _ := mustInit(t, second, "--nodes", "10.0.0.7,fd00::8", "--database-url", url, "--secrets-from", filepath.Join(first, "etc"))
	for _, name := range []string{"etc/customer.key", "etc/api.keys", "etc/webhook.secret"} {
		if files[name] != before[name] || files[name] == "" {
			t.Errorf("%s was not kept", name)
		}
	}
	if files["admin.key"]+files["backend.env"] != "" {
		t.Error("got keys for clients that no node knows")
	}
	settings := strings.ReplaceAll(files["etc/cartd.env"]+files["fd00__8/node.env"], "/etc/cartd", filepath.Join(second, "etc"))
	c := mustConfig(t, "", variablesOf(t, settings)...)
	if got, want := strings.Join(append(c.Cluster.Join, c.Cluster.LinkListen, c.AdminListen, c.DatabaseURL), " "),
		"10.0.0.7:7946 [fd00::8]:7946 [fd00::8]:7947 127.0.0.1:8081 "+url; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if code, _, got := cartd(t, "init", t.TempDir(), "--nodes", "10.1.0.7", "--database-url", url, "--secrets-from", filepath.Join(second, "etc")); code != 2 || !strings.Contains(got, "set --region") {
		t.Errorf("a further region without a name: got exit code %d and %q", code, got)
	}
	// The commented settings are valid too, apart from the one that replaces another.
	settings = strings.ReplaceAll(strings.ReplaceAll(settings, "#CARTD_", "CARTD_"), "\nCARTD_CATALOG_URL", "\n#")
	if c := mustConfig(t, "", variablesOf(t, settings)...); c.Cluster.Region != "local" {
		t.Errorf("got region %q, want local", c.Cluster.Region)
	}
}

func TestInitChangesNothingOnError(t *testing.T) {
	dir := t.TempDir()
	mustInit(t, dir)
	for _, name := range []string{"admin.key", "backend.env", "etc/customer.key"} { // these are written before the conflict is met
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	before := filesIn(t, dir)
	const database = " --database-url postgres://db/cartd"
	for args, want := range map[string]string{
		"":                      "--secrets-from " + filepath.Join(dir, "etc"),
		"--region eu":           "needs --nodes",
		"--nodes 10.0.0.7":      "needs a PostgreSQL database",
		"--secrets-from " + dir: "copy the shop's customer key",
		"--database-url mysql://shop:hunter2@db/shop": "--database-url is",
		"--nodes 10.0.0.7:7946" + database:            "without a port",
		"--nodes .." + database:                       "--nodes has",
		"--nodes a,a" + database:                      "twice",
		"--nodes a --in-place" + database:             "such as 127.0.0.1:8080",
		"--nodes a --region e/u" + database:           "--region is",
	} {
		code, _, got := cartd(t, append([]string{"init", dir}, strings.Fields(args)...)...)
		if code == 0 || !strings.Contains(got, want) || strings.Contains(got, "hunter2") || !maps.Equal(filesIn(t, dir), before) {
			t.Errorf("init %s: got exit code %d and %q, want %q and no changed file", args, code, got, want)
		}
	}
}
