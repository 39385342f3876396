package quote_test

import (
	"slices"
	"testing"

	"cartd/cart/quote"
	"cartd/cart/rules"
)

func TestDiscountsAreCheckedByTheirSum(t *testing.T) {
	type list = []quote.Adjustment
	discount := func(amount int64) quote.Adjustment { return quote.Adjustment{Type: quote.Discount, Amount: amount} }
	fee := func(amount int64) quote.Adjustment { return quote.Adjustment{Type: quote.Fee, Amount: amount} }
	included := func(amount int64) quote.Adjustment {
		return quote.Adjustment{Type: quote.Discount, Amount: amount, Included: true}
	}
	for name, test := range map[string]struct {
		adjustments list
		valid       bool
	}{
		"cap":               {list{discount(-1400), discount(400)}, true},
		"cap comes first":   {list{discount(400), discount(-400)}, true},
		"positive included": {list{included(400)}, true},
		"positive sum":      {list{discount(-400), discount(401)}, false},
		"negative included": {list{included(-1400), discount(400)}, false},
		"negative fee":      {list{fee(-1400), discount(400)}, false},
		"overflow":          {slices.Repeat(list{discount(quote.MaxAmount), fee(-quote.MaxAmount)}, 1500), false},
	} {
		r := quote.Response{Adjustments: test.adjustments}
		if err := r.Check(&rules.View{Subtotal: 2800}); (err == nil) != test.valid {
			t.Errorf("%s: got %v, want valid = %t", name, err, test.valid)
		}
	}
}
