package replay

import (
	"encoding/json"
	"strings"
	"testing"

	api "cartd/api/client"
)

func TestCompareTotals(t *testing.T) {
	rows := []row{{sku: "A", quantity: -1, price: 1}, {sku: "A", quantity: 2, price: 1000}, {sku: "A", quantity: 1, price: 900, title: "Tee"}}
	products := catalog{}
	products.learn(rows)
	want := expect(products.priced(rows))
	const right = `{"currency":"GBP","total_quantity":3,"subtotal":{"amount":3000,"currency":"GBP"},"total":{"amount":3198,"currency":"GBP"},
		"line_items":[{"sku":"A","title":"Tee","quantity":3,"unit_price":{"amount":1000,"currency":"GBP"},"subtotal":{"amount":3000,"currency":"GBP"}}],
		"adjustments":[{"type":"discount","amount":{"amount":-300,"currency":"GBP"}},{"type":"shipping","amount":{"amount":498,"currency":"GBP"}},
			{"type":"tax","amount":{"amount":533,"currency":"GBP"},"included":true}]}`
	for _, test := range []struct{ old, new, mismatch string }{
		{"", "", ""},
		{"3198", "3731", "quote: total GBP 37.31, expected GBP 31.98"},
		{`{"amount":3198,"currency":"GBP"}`, "null", "quote: total missing"},
		{"1000", "900", "quote: line A: unit price GBP 9.00, expected GBP 10.00"},
		{"498", "497", "quote: adjustments"},
		{"true", "false", "quote: adjustments"},
	} {
		var shown struct {
			api.Cart
			totals
		}
		if err := json.Unmarshal([]byte(strings.Replace(right, test.old, test.new, 1)), &shown); err != nil {
			t.Fatal(err)
		}
		got := strings.Join(want.compareTotals("quote", &shown.Cart, &shown.totals), "\n")
		if !strings.HasPrefix(got, test.mismatch) || (got == "") != (test.mismatch == "") || shown.shopWasDown() {
			t.Errorf("with %s for %s: got %q, want %q", test.new, test.old, got, test.mismatch)
		}
	}
}
