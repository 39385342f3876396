//go:build e2e

package browser

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

// TestStaticBackEnd runs the Python tests of examples/static.
func TestStaticBackEnd(t *testing.T) {
	runPythonTests(t, testutil.Path("examples", "static"), "CARTD_URL=", "CARTD_API_KEY=", "SHOP_ORIGIN=https://shop.example")
}

// TestStaticBackEndWithOwnPayments runs the payment scenarios in Python, which need nodes but no browser.
func TestStaticBackEndWithOwnPayments(t *testing.T) {
	cartd, _ := harness.Build(t)
	key, line := harness.APIKey(t, "--scope", "storefront")
	node := func(checkoutTTL string) string {
		return start(t, cartd, "serve", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--data-dir", t.TempDir(),
			"--api-keys-file", filetest.New(t, line), "--rate-limit", "0", "--ledger-timeout", "10s", "--checkout-ttl", checkoutTTL)
	}
	runPythonTests(t, ownPayments, "CARTD_URL="+node("1h"), "EXPIRING_URL="+node("3s"), "CARTD_API_KEY="+key)
}

// runPythonTests runs the tests in dir. A module that its back end lacks comes from examples/static.
func runPythonTests(t *testing.T, dir string, env ...string) {
	t.Helper()
	readSources(t)
	modules := "backend" + string(os.PathListSeparator) + testutil.Path("examples", "static", "backend")
	tests := exec.CommandContext(t.Context(), testutil.Tool(t, "python3"), "-B", "-m", "unittest", "discover", "tests")
	tests.Dir = dir
	tests.Env = append(os.Environ(), "PYTHONPATH="+modules, "CARTD_WEBHOOK_SECRET=", "SHOP_DATABASE="+filepath.Join(t.TempDir(), "shop.db"))
	tests.Env = append(tests.Env, env...)
	out, err := tests.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Error(err)
	}
}
