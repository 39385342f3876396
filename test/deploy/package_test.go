package deploy

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

func TestPackagedSettingsNeverChange(t *testing.T) {
	const released = "f83e1cf50c86d31f8b61f4a7dcdb6304959ff9ef583eaaab87479d6f31728479"
	settings := testutil.ReadFile(t, "deploy/package/cartd.env")
	if fmt.Sprintf("%x", sha256.Sum256([]byte(settings))) != released {
		t.Error("deploy/package/cartd.env differs from 0.6.0, so dpkg would stop each upgrade and offer to discard the shop's settings")
	}
}

func TestUnitStartsWithoutACheck(t *testing.T) {
	if strings.Contains(testutil.ReadFile(t, "deploy/package/cartd.service"), "\nExecStartPre=/usr/bin/cartd check") {
		t.Error("cartd check rejects a products file with which --products-fallback would start the node")
	}
}
