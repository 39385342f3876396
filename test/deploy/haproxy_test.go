package deploy

import (
	"regexp"
	"testing"

	"cartd/internal/testutil"
)

// Without this option, the kernel holds each event back for 200 ms. Only a timed test could observe that, so this one reads
// the file. test/e2e/rolling runs HAProxy for the other settings.
func TestHAProxyDoesNotDelayEvents(t *testing.T) {
	config := testutil.ReadFile(t, "deploy", "haproxy.cfg")
	if !regexp.MustCompile(`(?m)^\s*option http-no-delay\b`).MatchString(config) {
		t.Error("deploy/haproxy.cfg lacks option http-no-delay")
	}
}
