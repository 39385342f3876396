package deploy

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"cartd/api"
	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

// TestSystemdUnit checks that cartd accepts every variable in the unit and every example in cartd.env, and that the
// unit allows enough time for shutdown.
func TestSystemdUnit(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "api.keys")
	scopes, _ := api.ParseScopes("admin")
	if err := os.WriteFile(keys, []byte(api.KeyLine(api.NewKey(), scopes, "")), 0o600); err != nil {
		t.Fatal(err)
	}
	unit := testutil.ReadFile(t, "deploy", "package", "cartd.service")
	suggested := strings.NewReplacer("/etc/cartd/cluster.keys", harness.NewKey(t), "/etc/cartd/api.keys", keys, "/etc/cartd/customer.key", harness.NewKey(t),
		"/etc/cartd/webhook.secret", filetest.New(t, "whsec_"+harness.Keygen(t)), "/etc/cartd", "../../examples").
		Replace(testutil.ReadFile(t, "deploy", "package", "cartd.env"))
	c := accepted(t, nil, regexp.MustCompile(`CARTD_\w+=.*`).FindAllString(unit+suggested, -1))
	if c.DatabaseURL == "" || !c.HasDataDir || c.DataDir != "/var/lib/cartd" {
		t.Errorf("got --data-dir %s, want a database URL and /var/lib/cartd for unsaved writes", c.DataDir)
	}
	seconds := regexp.MustCompile(`(?m)^TimeoutStopSec=(\d+)$`).FindStringSubmatch(unit)[1]
	if timeout, _ := time.ParseDuration(seconds + "s"); timeout < c.Cluster.LongestStop() {
		t.Errorf("got TimeoutStopSec %v, want at least %v", timeout, c.Cluster.LongestStop())
	}
}
