//go:build e2e

package platform

import (
	"net/http"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

// The proxy rule of the deployment reference sends a shopper's requests to one installation, and never to another.
func TestDataResidencyRule(t *testing.T) {
	t.Parallel()
	harness.NeedNginx(t)
	eu, us := harness.Start(t, t.TempDir()), harness.Start(t, t.TempDir())
	_, rule, _ := strings.Cut(testutil.ReadFile(t, "docs", "reference", "deployment.md"), "```nginx\n")
	rule, _, _ = strings.Cut(rule, "```")
	rule = strings.NewReplacer("http://10.1.0.7:8080", eu.API, "http://10.2.0.7:8080", us.API).Replace(rule)
	proxy := harness.StartBalancer(t, []string{eu.API})
	proxy.Serve("server { listen " + proxy.Address + "; " + rule + " }")

	get := func(status int, jurisdiction, path string) {
		t.Helper()
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+proxy.Address+path, nil)
		harness.NoError(t, err)
		request.Header.Set("Cookie", "jurisdiction="+jurisdiction)
		response, err := http.DefaultClient.Do(request)
		harness.NoError(t, err)
		defer response.Body.Close()
		if response.StatusCode != status {
			t.Fatalf("%s in %q: got %d, want %d", path, jurisdiction, response.StatusCode, status)
		}
	}
	inEU, inUS := eu.Create(1), us.Create(1)
	get(http.StatusOK, "eu", inEU)
	get(http.StatusNotFound, "us", inEU)
	get(http.StatusNotFound, "eu", inUS)
	get(http.StatusBadRequest, "", inEU)
	get(http.StatusBadRequest, "ch", inEU)
	get(http.StatusOK, "us", inUS)
}
