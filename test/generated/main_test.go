//go:build release

// Package generated generates clients with the commands of docs/own-client.md. Each client runs the page's example, and
// then a program from testdata that continues it through a login to a completed checkout.
package generated

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/handbook"
	"cartd/test/internal/harness"
)

const (
	guide           = "docs/own-client.md"
	downloadSection = "Generate a client"
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestGeneratedClients(t *testing.T) {
	scenarios := []handbook.Scenario{
		{Name: "HeyAPI", Sections: []string{downloadSection, "TypeScript"}, Run: buyInTypeScript},
		{Name: "NSwag", Sections: []string{downloadSection, "C#"}, Run: buyInCSharp},
	}
	handbook.Read(t, testutil.Path(guide)).Covered(t, scenarios...)

	for _, s := range scenarios {
		t.Run(s.Name, func(t *testing.T) { follow(t, s) })
	}
}

// follow runs a scenario against a new node, and checks the sale that it made.
func follow(t *testing.T, s handbook.Scenario) {
	key, keyLine := harness.APIKey(t, "--scope", "storefront")
	supportKey, supportLine := harness.APIKey(t, "--scope", "support")
	jwks, login := harness.NewLogin(t)
	node := harness.Start(t, t.TempDir(), append(harness.TokenFlags("--jwks", filetest.New(t, jwks)),
		"--dev=false", "--ledger-timeout", "10s",
		"--api-keys-file", filetest.New(t, keyLine+supportLine),
		"--products", testutil.Path("examples", "products.csv"))...)

	buy := s.Run
	s.Run = func(t *testing.T, o *handbook.Operator) {
		o.Set("API_KEY", key)
		o.Set("LOGIN", login)
		o.Section(downloadSection).Run("curl")
		buy(t, o)
	}
	page := strings.ReplaceAll(testutil.ReadFile(t, guide), "http://localhost:8080", node.API)
	handbook.Read(t, filetest.New(t, page)).Follow(t, s)

	listed := harness.Expect(t, http.StatusOK, node, "GET", "/v1/checkouts?state=completed&customer_id=anna", "", "Authorization", "Bearer "+supportKey)
	sales := harness.Decode[client.CheckoutList](t, listed).Checkouts
	const want = 3*1400 + 3800
	if len(sales) != 1 || sales[0].Subtotal.Amount != want {
		t.Errorf("want one sale of three mugs and a teapot, got %s", listed.Body)
	}
}

// install provides the locked packages in place of the section's npm install, which must name the same versions.
func install(t *testing.T, o *handbook.Operator, section handbook.Section, packages ...string) {
	t.Helper()
	var manifest struct{ DevDependencies map[string]string }
	harness.NoError(t, json.Unmarshal([]byte(testutil.ReadFile(t, "test/generated/package.json")), &manifest))
	command := "npm install --save-dev"
	for _, name := range packages {
		command += " " + name + "@" + manifest.DevDependencies[name]
	}
	section.Says("`" + command + "`")

	modules := testutil.Path("test/generated/node_modules")
	if _, err := os.Stat(modules); err != nil {
		testutil.Missing(t, err)
	}
	harness.NoError(t, os.Symlink(modules, filepath.Join(o.Dir, "node_modules")))
	o.Set("npm_config_offline", "true")
	o.Set("npm_config_update_notifier", "false")
}

func save(t *testing.T, o *handbook.Operator, name, text string) {
	t.Helper()
	harness.NoError(t, os.WriteFile(filepath.Join(o.Dir, name), []byte(text), 0o600))
}
