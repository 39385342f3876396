package backend

import (
	"strings"
	"testing"
	"testing/synctest"

	"cartd/cart/rules"
)

func TestDoubtfulLimitsAreLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shop := newShop(t, nil)
		catalog := shop.catalog()
		for _, step := range []struct {
			item     rules.Item
			fields   string
			warnings int
		}{
			{item("MUG", "size", "L"), `"options":{"size":"L"}`, 0},
			{item("CUP"), `"sales_limit":null`, 0},
			{item("SHOE"), `"options":{},"sales_limit":2`, 0},
			{item("SHOE", "size", "42"), `"sales_limit":2`, 0},
			{item("SHOE", "size", "42"), `"options":{"size":"42"},"sales_limit":4`, 1},
			{item("SHOE", "size", "43"), `"options":{"size":"43"},"sales_limit":4`, 1},
		} {
			shop.use(respond(`{"items":[{"sku":"` + step.item.SKU + `","unit_price":1,` + step.fields + `}]}`))
			if _, err := catalog.Fetch(t.Context(), "EUR", []rules.Item{step.item}); err != nil {
				t.Fatal(err)
			}
			if strings.Count(shop.logged(), "may not work as intended") != step.warnings {
				t.Fatalf("%+v: got the log %s", step, shop.logged())
			}
		}
	})
}
