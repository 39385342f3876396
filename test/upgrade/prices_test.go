//go:build release

package upgrade

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeRepricing checks that a 0.2.0 node shows and sells a cart that a current node repriced.
func TestUpgradeRepricing(t *testing.T) {
	t.Parallel()
	selling := func(price string) []string {
		return []string{"--replicas", "3", "--products", filetest.New(t, "sku,price,currency\nMUG,"+price+",EUR\n")}
	}
	r := oddRegion(t, currentProgram(t), selling("15.00"), released.Second.Program(t), selling("14.00"))
	current, old := r.Node(0), r.Node(2)
	c := old.Guest("EUR")
	before := old.Operate(c, "add", "MUG", 1).Cart
	r.Everywhere(c.Path(), time.Now().Add(time.Minute))

	var opened harness.Response
	harness.Await(t, "checkouts are served", func() bool {
		opened = current.OfferAll(c.Path())
		return opened.Status != http.StatusServiceUnavailable
	})
	after := r.Everywhere(c.Path(), time.Now().Add(time.Minute)).Cart
	subtotals := []int64{before.Subtotal.Amount, after.Subtotal.Amount}
	if opened.Status != http.StatusConflict || !slices.Equal(subtotals, []int64{1400, 1500}) || !after.ExpiresAt.Equal(before.ExpiresAt) {
		t.Fatalf("opening returned %d, and the cart went from %+v to %+v", opened.Status, before, after)
	}
	if sold := old.MustDo("GET", old.SellAll(c.Path()), ""); sold.Cart.Subtotal.Amount != 1500 {
		t.Errorf("the old node sold %s", sold.Body)
	}
	r.wantNoRejectedPayloads()
}
