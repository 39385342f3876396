// Package smoke has the default tier's only test with a real process.
package smoke

import (
	"net/http"
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestAcknowledgedWriteSurvivesAKill(t *testing.T) {
	dir := t.TempDir()
	node := harness.Start(t, dir)
	cart := node.Create(1)
	add := func() harness.Response {
		return harness.Expect(t, http.StatusOK, node, "POST", cart+"/line-items", `{"sku":"TEE-RED","quantity":2}`, "Idempotency-Key", "add-1")
	}
	add()
	node.Kill()

	node = harness.Start(t, dir)
	if got := harness.Expect(t, http.StatusOK, node, "GET", cart, "").Cart.TotalQuantity; got != 3 {
		t.Errorf("after the restart the cart has %d units, want 3", got)
	}
	if got := add().Cart.TotalQuantity; got != 3 {
		t.Errorf("after a retry of the add the cart has %d units, want 3", got)
	}
	if code := node.Terminate(); code != 0 {
		t.Errorf("exit code %d after SIGTERM:\n%s", code, node.Output())
	}
}
