package strictjson

import (
	"strings"
	"testing"
)

func TestUnknownFieldsGetAHint(t *testing.T) {
	known := []string{"sku", "quantity", "unit_price", "line_items", "hold_price"}
	const all = "; the fields here are sku, quantity, unit_price, line_items, hold_price"
	for name, hint := range map[string]string{
		"qty":       `; did you mean "quantity"?`,
		"quanity":   `; did you mean "quantity"?`,
		"SKU":       `; did you mean "sku"?`,
		"items":     `; did you mean "line_items"?`,
		"lineItems": `; did you mean "line_items"?`,
		"price":     `; did you mean "unit_price"?`,
		"ant":       all,
		"q":         all,
		"":          all,
		"größe":     all,
	} {
		var d Decoder
		d.Reset([]byte(`{"`+name+`":1}`), nil)
		d.Fields(known, func(string) { d.Integer() })

		// Released clients match the text up to the hint.
		want := `unknown field "` + name + `"` + hint
		if err := d.End(); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want it to end in %s", err, want)
		}
	}
}
