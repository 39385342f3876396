//go:build release && linux

package distant

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	bank "cartd/api/shop"
	"cartd/test/internal/harness"
)

// auditOrders checks that the ledger, the webhooks, the provider and the carts show exactly the acknowledged orders.
func auditOrders(t *testing.T, shop *harness.DistantShop, orders []order) {
	t.Helper()
	var checkouts, payments []string
	for _, o := range orders {
		checkouts = append(checkouts, o.checkout)
		if o.payment != "" {
			payments = append(payments, o.payment)
		}
	}

	const salesQuery = "SELECT count(*)::TEXT FROM cartd_ledger_checkouts WHERE state = 'completed'"
	if sales := harness.Query(t, shop.Near.Server.URL, salesQuery); sales != fmt.Sprint(len(orders)) {
		t.Errorf("the ledger has %s sales, want the %d that were acknowledged", sales, len(orders))
	}

	harness.Eventually(t, func() error {
		charges, delivered := shop.Provider.Books()
		maps.DeleteFunc(charges, func(_ string, c harness.Charge) bool { return c.State != bank.PaymentPaid })
		return errors.Join(compareKeys("the provider's payments", charges, payments), compareKeys("the webhooks", delivered, checkouts))
	})

	for _, n := range slices.Concat(shop.Near.Nodes, shop.Far.Nodes) {
		for _, o := range orders {
			harness.Eventually(t, func() error {
				r := n.Must("GET", o.cart, "")
				if r.Status != http.StatusOK || r.Cart.TotalQuantity != o.unitsLeft {
					return fmt.Errorf("a sold cart: got %d %s, want %d units", r.Status, r.Body, o.unitsLeft)
				}
				return nil
			})
		}
	}
	t.Logf("audited %d orders, of which %d had a rival in the other region", len(orders), len(orders)-len(payments))
}

// compareKeys returns an error unless the keys of got are exactly want.
func compareKeys[V any](what string, got map[string]V, want []string) error {
	var missing []string
	for _, key := range want {
		if _, ok := got[key]; !ok {
			missing = append(missing, key)
		}
	}
	if len(missing) > 0 || len(got) != len(want) {
		return fmt.Errorf("%s: got %d, want %d; missing: %s", what, len(got), len(want), strings.Join(missing, ", "))
	}
	return nil
}
