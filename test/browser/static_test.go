//go:build e2e

package browser

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

// ownPayments is the directory of the files that make examples/static run its own payment attempts.
const ownPayments = "testdata/own-payments"

// TestStaticShop tests examples/static, which has a payment endpoint.
func TestStaticShop(t *testing.T) {
	runStaticShop(t, nil, nil, "static", "script", "firefox")
}

// TestStaticShopWithOwnPayments tests the custom elements, and a back end that takes the checkout from checkout-url.
func TestStaticShopWithOwnPayments(t *testing.T) {
	changes := []string{
		" pay countries=", ` checkout-url="/pay" countries=`,
		"--payment-url $shop/cartd/payment ", "",
		"python3 backend/server.py", "python3 backend/own_server.py",
		// The random test sells downloads, which need no address.
		"    add_shipping(response,", "    if not cart[\"line_items\"][0][\"sku\"].startswith(\"EBOOK\"):\n        add_shipping(response,",
	}
	runStaticShop(t, []string{ownPayments}, changes, "own-payments", "elements", "availability", "cart", "checkout", "missing-total", "identity",
		"reminder", "firefox")
}

// runStaticShop starts a copy of examples/static with its own script, and runs the files <suite>.test.js. The copy also has
// the files in overlays. changes alternates texts and their replacements.
func runStaticShop(t *testing.T, overlays, changes []string, suites ...string) {
	cartd, _ := harness.Build(t)
	chromium := findChromium(t)
	firefox := testutil.Tool(t, "firefox-esr")
	testutil.Tool(t, "python3")
	testutil.Tool(t, "sqlite3")
	shop, node, dir := harness.FreeAddress(t), harness.FreeAddress(t), t.TempDir()
	replacer := strings.NewReplacer(append([]string{"127.0.0.1:8000", shop, "127.0.0.1:8080", node}, changes...)...)
	for _, source := range append([]string{testutil.Path("examples", "static")}, overlays...) {
		copyFiles(t, os.DirFS(source), dir, replacer)
	}
	addHoney(t, filepath.Join(dir, "products.csv"))

	t.Setenv("PATH", filepath.Dir(cartd)+string(os.PathListSeparator)+os.Getenv("PATH"))
	t.Setenv("CARTD_ADMIN_LISTEN", "127.0.0.1:0")
	t.Setenv("CARTD_JWT_ISSUER", "https://login.shop.example/")
	t.Setenv("CARTD_JWT_SECRET", "a secret that only these tests use")
	// Tests click faster than shoppers, and share the machine with other tests.
	t.Setenv("CARTD_RATE_LIMIT", "0")
	t.Setenv("CARTD_QUOTE_TIMEOUT", "10s")
	start(t, "bash", filepath.Join(dir, "start"))

	for _, name := range suites {
		t.Run(name, func(t *testing.T) {
			runTests(t, name, "CARTD_URL=http://"+shop, "NODE_URL=http://"+node, "SHOP_DIR="+dir, "CHROMIUM="+chromium, "FIREFOX="+firefox)
		})
	}
}

// addHoney adds a product with a quantity rule to a products file.
func addHoney(t *testing.T, path string) {
	t.Helper()
	text, err := os.ReadFile(path)
	harness.NoError(t, err)
	header, rows, _ := strings.Cut(string(text), "\n")
	products := header + ",min_quantity,quantity_step\n" + strings.ReplaceAll(rows, "\n", ",,\n") + "HONEY,Honey,1.00,EUR,,,,12,6\n"
	harness.NoError(t, os.WriteFile(path, []byte(products), 0o600))
}

// copyFiles copies a shop's files to dir with changes, and without the files of earlier runs.
func copyFiles(t *testing.T, source fs.FS, dir string, changes *strings.Replacer) {
	t.Helper()
	err := fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == "data" || entry.Name() == "__pycache__":
			return fs.SkipDir
		case entry.IsDir():
			return os.MkdirAll(filepath.Join(dir, name), 0o700)
		}
		text, err := fs.ReadFile(source, name)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, name), []byte(changes.Replace(string(text))), 0o600)
	})
	if err != nil {
		t.Fatal(err)
	}
}
