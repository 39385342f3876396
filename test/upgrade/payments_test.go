//go:build release

package upgrade

import (
	"net/http"
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradePaymentRoutes checks that pay and settle wait for the last node of 0.5.0.
func TestUpgradePaymentRoutes(t *testing.T) {
	t.Parallel()
	endpoint := harness.StartPaymentEndpoint(t)
	r := newMixedRegion(t, pgtest.New(t), released.Fifth.Program(t))
	r.Args = append(r.Args, endpoint.Args()...)
	r.install(0, currentProgram(t))
	r.awaitOutdated(1, 2)
	upgraded := r.processes()[0]
	const mug = `{"currency":"EUR","line_items":[{"sku":"SAMPLE-MUG"}]}`
	cart := "/v1/carts/" + harness.Expect(t, http.StatusCreated, upgraded, "POST", "/v1/carts", mug).Cart.ID
	var checkout string
	harness.Await(t, "a checkout opens", func() bool {
		checkout = upgraded.OfferAll(cart).Header.Get("Location")
		return checkout != ""
	})
	for _, path := range []string{checkout + "/pay", checkout + "/settle"} {
		if a := upgraded.Must("POST", path, ""); a.Status != http.StatusServiceUnavailable || !strings.HasSuffix(a.Problem.Type, "upgrade-pending") {
			t.Errorf("%s: got %d %s, want upgrade-pending", path, a.Status, a.Body)
		}
	}
	if n := endpoint.Calls("create"); n != 0 {
		t.Errorf("the mixed region created %d payments", n)
	}

	r.install(1, currentProgram(t))
	r.install(2, currentProgram(t))
	r.awaitOutdated()
	harness.Expect(t, http.StatusOK, upgraded, "POST", checkout+"/pay", "")
	endpoint.Report("status", "paid")
	if a := harness.Expect(t, http.StatusOK, r.processes()[2], "POST", checkout+"/settle", ""); !strings.Contains(string(a.Body), `"status":"completed"`) {
		t.Errorf("settling at another node: got %s", a.Body)
	}
}
