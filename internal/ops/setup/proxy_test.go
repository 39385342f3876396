package setup

import (
	"testing"

	"cartd/internal/testutil"
)

func TestHAProxyExampleIsCurrent(t *testing.T) {
	if exampleHAProxy != testutil.ReadFile(t, "deploy", "haproxy.cfg") {
		t.Error("haproxy.cfg differs from deploy/haproxy.cfg; run make generate")
	}
}
