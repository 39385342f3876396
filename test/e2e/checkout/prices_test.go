//go:build e2e

package checkout

import (
	"net/http"
	"testing"

	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

func TestPriceSettings(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	start := func(price string, args ...string) *harness.Process {
		return harness.Start(t, dir, append(args, "--products", filetest.New(t, "sku,price,currency\nMUG,"+price+",EUR\n"))...)
	}
	want := func(a harness.Response, status int, subtotal int64) {
		t.Helper()
		got := a.Cart.Subtotal
		if a.Problem.Cart != nil {
			got = a.Problem.Cart.Subtotal
		}
		if a.Status != status || got.Amount != subtotal {
			t.Errorf("got %d %s, want %d with a subtotal of %d", a.Status, a.Body, status, subtotal)
		}
	}
	p := start("14.00")
	c := p.Guest("EUR")
	p.Operate(c, "add", "MUG", 1)
	p.Terminate()

	p = start("15.00", "--keep-prices")
	want(p.OfferAll(c.Path()), http.StatusCreated, 1400)
	want(p.Operate(c, "set", "MUG", 1), http.StatusOK, 1400)
	p.Terminate()

	p = start("16.00")
	want(p.Operate(c, "set", "MUG", 1), http.StatusOK, 1400)
	want(p.OfferAll(c.Path()), http.StatusConflict, 1600)
	want(p.OfferAll(c.Path()), http.StatusCreated, 1600)
}
