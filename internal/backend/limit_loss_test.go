package backend

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"cartd/cart/rules"
)

func TestLimitOfAnOmittedItem(t *testing.T) {
	for _, keep := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			shop := newShop(t, nil)
			catalog := shop.catalog()
			catalog.endpoint.opts.KeepLimits = keep
			two, five := new(int64(2)), new(int64(5))
			for i, step := range []struct {
				items       string
				limit, kept *int64 // without and with KeepLimits
				lost        bool
				warnings    int
			}{
				{},
				{items: `{"sku":"SHOE","unit_price":1,"sales_limit":2}`, limit: two, kept: two},
				{kept: two, lost: true, warnings: 1},
				{kept: two, lost: true, warnings: 1},
				{items: `{"sku":"SHOE","unit_price":1,"sales_limit":5}`, limit: five, kept: five, warnings: 1},
				{items: `{"sku":"SHOE","unit_price":1}`, lost: true, warnings: 2},
				{lost: true, warnings: 2},
			} {
				shop.use(respond(`{"items":[` + step.items + `]}`))
				fetched := catalog.StartLimits(t.Context(), "EUR", []rules.Item{item("SHOE")})()[0].Listing
				synctest.Sleep(2 * defaultTTL)
				expired, _ := catalog.Cached("EUR", item("SHOE"))
				want := step.limit
				if keep {
					want = step.kept
				}
				for _, got := range []rules.Listing{*fetched, expired} {
					if !sameLimit(got.Quantities.SalesLimit, want) || got.ForSale != (step.items != "") {
						t.Errorf("keep %t, step %d: got %+v", keep, i, got)
					}
				}
				lost := catalog.LostLimits()
				if slices.Contains(lost, "SHOE") != step.lost || strings.Count(shop.logged(), "no longer sends") != step.warnings {
					t.Errorf("keep %t, step %d: got the lost limits %q and the log %q", keep, i, lost, shop.logged())
				}
			}
		})
	}
}
